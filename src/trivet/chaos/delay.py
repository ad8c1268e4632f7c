# SPDX-License-Identifier: GPL-3.0-or-later
"""Delay a node's outgoing packets with :mod:`trivet.chaos.relay`, which needs no kernel packet scheduler."""

from __future__ import annotations

import sys

from trivet.chaos import relay
from trivet.chaos.scenario import FaultInjector
from trivet.machines.lab import chaos_device

MAX_SECONDS = 300
"""The relay exits after this time even if the test run was killed."""


def start_delay(injector: FaultInjector, node: str, milliseconds: int) -> None:
    """Delay everything that a node sends, including to clients. Replaces an existing delay."""
    stop_delay(injector, node)
    port, address = injector.port(node), injector.hardware_address(node)
    program = [sys.executable, "-I", "-S", relay.__file__]
    arguments = [
        injector.bridge,
        port,
        address,
        chaos_device(injector.bridge),
        injector.table,
        str(milliseconds),
        str(MAX_SECONDS),
    ]
    injector.host([*program, *arguments])


def stop_delay(injector: FaultInjector, node: str) -> None:
    """Remove the delay. Safe to call if there is none, or if the node is stopped."""
    injector.allowed(["nft", "delete", "table", "netdev", injector.table])
    # Deleting the device also ends the relay process.
    if injector.allowed(["ip", "link", "delete", chaos_device(injector.bridge)]):
        address = injector.hardware_address(node)
        injector.allowed(["bridge", "fdb", "delete", address, "dev", injector.port(node), "master"])


def delay_skip_reason(injector: FaultInjector) -> str | None:
    """Return why this machine cannot delay packets, or None."""
    if injector.allowed(["test", "-c", "/dev/net/tun"]):
        return None
    return "this machine has no /dev/net/tun, which is needed to delay packets"
