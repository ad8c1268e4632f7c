# SPDX-License-Identifier: GPL-3.0-or-later
"""Delay a node's outgoing packets with :mod:`trivet.chaos.relay`, which needs no kernel packet scheduler."""

from __future__ import annotations

import sys

from trivet.chaos import relay
from trivet.chaos.scenario import FaultInjector
from trivet.machines.lab import chaos_device

LONGEST_SECONDS = 300
"""The relay exits after this time even if the test run was killed."""


def delay_begins(ground: FaultInjector, node: str, milliseconds: int) -> None:
    """Delay everything that a node sends, including to clients. Replaces an existing delay."""
    delay_ends(ground, node)
    port, address = ground.port(node), ground.hardware_address(node)
    program = [sys.executable, "-I", "-S", relay.__file__]
    arguments = [
        ground.bridge,
        port,
        address,
        chaos_device(ground.bridge),
        ground.table,
        str(milliseconds),
        str(LONGEST_SECONDS),
    ]
    ground.host([*program, *arguments])


def delay_ends(ground: FaultInjector, node: str) -> None:
    """Remove the delay. Safe to call if there is none, or if the node is stopped."""
    ground.allowed(["nft", "delete", "table", "netdev", ground.table])
    # Deleting the device also ends the relay process.
    if ground.allowed(["ip", "link", "delete", chaos_device(ground.bridge)]):
        address = ground.hardware_address(node)
        ground.allowed(["bridge", "fdb", "delete", address, "dev", ground.port(node), "master"])


def delay_obstacle(ground: FaultInjector) -> str | None:
    """Return why this machine cannot delay packets, or None."""
    if ground.allowed(["test", "-c", "/dev/net/tun"]):
        return None
    return "this machine has no /dev/net/tun, which is needed to delay packets"
