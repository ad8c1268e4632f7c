# SPDX-License-Identifier: GPL-3.0-or-later
"""Firewall rules that limit a branch container to its own network, DNS and, if allowed, the internet."""

from __future__ import annotations

from collections.abc import Sequence

from trivet.branches.state import MAX_SUBNETS, SUBNET_PREFIX, bridge
from trivet.containers import forwarding
from trivet.containers.egress import CLOUD_METADATA, dns_only_chain
from trivet.containers.network import GUARD_METRIC
from trivet.containers.shell import run
from trivet.containers.state import SUBNET_PREFIX as GRID_PREFIX
from trivet.node.specs.web import NGINX_PORT

PACKAGES = ("nftables",)
TABLE = "trivet_integration"
ALL_SUBNETS = f"{SUBNET_PREFIX}.0.0/16"
BRIDGES = "trivet-e*"
SAME_BRIDGE_PAIRS = ", ".join(f'"{bridge(number)}" . "{bridge(number)}"' for number in range(1, MAX_SUBNETS))
"""Each bridge paired with itself. With br_netfilter, traffic within a bridge also passes through the firewall."""


def rules(router: str = "", others: Sequence[str] = ()) -> str:
    """Return the nftables rules for branch environments.

    They block access to this machine (except DNS), other environments, lab nodes, other grid machines, and the cloud
    metadata address.

    Args:
        router: Address of the machine that runs the router; empty if it is this one.
        others: Addresses of the other grid machines.
    """
    router_rules = f"""\
    ip saddr {router} oifname "{BRIDGES}" tcp dport {NGINX_PORT.default} accept
    iifname "{BRIDGES}" ip daddr {router} ct state established ct direction reply accept
"""
    # Build containers are masqueraded behind this machine's address, so other machines would trust them as the router.
    other_machine_rules = f"""\
    iifname "{BRIDGES}" ip daddr {{ {", ".join(others)} }} reject
    ip daddr {ALL_SUBNETS} reject
"""
    blocked = f"{ALL_SUBNETS}, {GRID_PREFIX}.0.0/16, {CLOUD_METADATA}"
    return f"""\
table inet {TABLE}
delete table inet {TABLE}
table inet {TABLE} {{
{dns_only_chain(BRIDGES)}  chain forward {{
    type filter hook forward priority -10;
    iifname . oifname {{ {SAME_BRIDGE_PAIRS} }} accept
{router_rules if router else ""}    iifname "{BRIDGES}" ip daddr {{ {blocked} }} reject
    oifname "{BRIDGES}" ct state established,related accept
    oifname "{BRIDGES}" reject
{other_machine_rules if others else ""}  }}
}}
"""


def isolate_network(name: str, router: str, others: Sequence[str]) -> None:
    """Load :func:`rules`, and allow the bridge ``name`` through this machine's firewall."""
    run(["nft", "-f", "-"], stdin=rules(router, others))
    # Keep traffic for deleted environments from leaving this machine.
    run(["ip", "route", "replace", "unreachable", ALL_SUBNETS, "metric", GUARD_METRIC])
    forwarding.allow_bridge(name, router)
