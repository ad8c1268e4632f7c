# SPDX-License-Identifier: GPL-3.0-or-later
"""Cut and restore the power of Incus instances."""

from __future__ import annotations

import json
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from trivet.containers import instances
from trivet.containers.shell import run

INTERFACE = "eth0"
START_SECONDS = 120.0


def interface(name: str) -> dict[str, Any]:
    """Return the state of an instance's network interface. It is empty if the instance is stopped."""
    state = json.loads(run(["incus", "query", f"/1.0/instances/{name}/state"]))
    return dict(state["network"][INTERFACE]) if state["status"] == "Running" else {}


def power_off(*names: str) -> None:
    """Stop the instances simultaneously, without closing their connections."""
    # The kernel closes the connections of a killed container. A machine without power tells its peers nothing.
    _set_links(names, "down")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda name: instances.stop(name, force=True), names))


def power_on(*names: str) -> None:
    """Start the instances simultaneously, without waiting for their services."""
    # An instance still runs if `power_off` was interrupted.
    running = _set_links(names, "up")
    stopped = [name for name in names if name not in running]
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda name: run(["incus", "start", name], timeout=START_SECONDS), stopped))


def _set_links(names: Sequence[str], state: str) -> list[str]:
    """Set the bridge ports of the running instances up or down, and return those instances."""
    ports = {name: network["host_name"] for name in names if (network := interface(name))}
    for port in ports.values():
        run(["ip", "link", "set", port, state], timeout=30, own_session=True)
    return list(ports)
