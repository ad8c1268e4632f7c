# SPDX-License-Identifier: GPL-3.0-or-later
"""A grid's bridge and the route that keeps its traffic on this machine."""

from __future__ import annotations

import json

from trivet.containers import forwarding
from trivet.containers.shell import run, succeeds

# Larger than any metric in use, so that the bridge's own route wins while the bridge is up.
GUARD_METRIC = "4294967290"


def ensure_network(bridge: str, host_address: str, subnet: str) -> None:
    """Create the guard route and then the bridge, so that traffic for the grid never leaves this machine."""
    if not has_guard_route(subnet):
        run(["ip", "route", "add", "unreachable", subnet, "metric", GUARD_METRIC])
    forwarding.allow_bridge(bridge)
    if not succeeds(["incus", "network", "show", bridge]):
        # No NAT and no DHCP: addresses are static, and packages come from the cache on the bridge.
        options = ("ipv4.nat=false", "ipv4.dhcp=false", "ipv4.firewall=false", "ipv6.address=none", "dns.mode=none")
        run(["incus", "network", "create", bridge, f"ipv4.address={host_address}/24", *options])


def has_guard_route(subnet: str) -> bool:
    routes = json.loads(run(["ip", "-j", "route", "show", "type", "unreachable"]) or "[]")
    return any(route.get("dst") == subnet for route in routes)


def remove_network(bridge: str, subnet: str) -> None:
    """Remove the bridge, then the guard route."""
    if succeeds(["incus", "network", "show", bridge]):
        run(["incus", "network", "delete", bridge])
    forwarding.remove_rules(bridge)
    if has_guard_route(subnet):
        run(["ip", "route", "del", "unreachable", subnet, "metric", GUARD_METRIC])
