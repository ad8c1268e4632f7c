# SPDX-License-Identifier: GPL-3.0-or-later
"""What a container of an environment reaches: the containers of its own network, names, and the world when it may."""

from __future__ import annotations

from collections.abc import Sequence

from trivet.branches.state import MOST, SUBNET_PREFIX, bridge
from trivet.containers.egress import CLOUD_METADATA, names_only
from trivet.containers.network import GUARD_METRIC
from trivet.containers.shell import run
from trivet.containers.state import SUBNET_PREFIX as GRID_PREFIX
from trivet.node.specs.web import NGINX_PORT

PACKAGES = ("nftables",)
TABLE = "trivet_integration"
WHOLE = f"{SUBNET_PREFIX}.0.0/16"
BRIDGES = "trivet-e*"
WITHIN = ", ".join(f'"{bridge(number)}" . "{bridge(number)}"' for number in range(1, MOST))
"""Pairs of a network and itself: where bridges call the firewall (br_netfilter), their own traffic passes it, too."""


def rules(router: str = "", others: Sequence[str] = ()) -> str:
    """What nftables keeps to: no port of this machine but that for names, no other environment, no node of a lab, no
    other machine of the grid, and no metadata address of a cloud.

    Args:
        router: address of the machine whose router asks the applications here; empty where that is this one.
        others: addresses of the other machines of the grid.
    """
    asked = f"""\
    ip saddr {router} oifname "{BRIDGES}" tcp dport {NGINX_PORT.default} accept
    iifname "{BRIDGES}" ip daddr {router} ct state established ct direction reply accept
"""
    # A build, whose address becomes this machine's on the way out, would be taken for the router elsewhere.
    elsewhere = f"""\
    iifname "{BRIDGES}" ip daddr {{ {", ".join(others)} }} reject
    ip daddr {WHOLE} reject
"""
    return f"""\
table inet {TABLE}
delete table inet {TABLE}
table inet {TABLE} {{
{names_only(BRIDGES)}  chain forward {{
    type filter hook forward priority -10;
    iifname . oifname {{ {WITHIN} }} accept
{asked if router else ""}    iifname "{BRIDGES}" ip daddr {{ {WHOLE}, {GRID_PREFIX}.0.0/16, {CLOUD_METADATA} }} reject
    oifname "{BRIDGES}" ct state established,related accept
    oifname "{BRIDGES}" reject
{elsewhere if others else ""}  }}
}}
"""


def ensure_rules(router: str = "", others: Sequence[str] = ()) -> None:
    """Have the rules for what comes from the networks of environments, and for what goes there.

    A route keeps what is meant for an environment that is gone on this machine.

    Args:
        router: as for :func:`rules`, and ``others`` too.
    """
    run(["nft", "-f", "-"], stdin=rules(router, others))
    run(["ip", "route", "replace", "unreachable", WHOLE, "metric", GUARD_METRIC])
