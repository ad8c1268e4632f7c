# SPDX-License-Identifier: GPL-3.0-or-later
"""Allow a bridge's traffic through a host firewall that drops forwarded packets by default, such as Docker's or ufw's.

Docker enables br_netfilter, so even traffic between nodes on the same bridge would be dropped.
Source: https://linuxcontainers.org/incus/docs/main/howto/network_bridge_firewalld/
"""

from __future__ import annotations

import shutil

from trivet.containers.shell import run, succeeds

DROP_POLICY = "-P FORWARD DROP"


def allow_bridge(bridge: str, source_address: str = "") -> None:
    """Accept forwarded traffic from a bridge and its replies, if the default policy drops it.

    Args:
        source_address: Another machine that may also open connections to the bridge; empty for none.
    """
    # A firewall that sets this policy also installs iptables.
    if shutil.which("iptables") is None or DROP_POLICY not in _iptables("--list-rules", "FORWARD").splitlines():
        return
    for rule in _rules(bridge, source_address):
        if not _rule_exists(rule):
            _iptables("--insert", "FORWARD", *rule)


def remove_rules(bridge: str, source_address: str = "") -> None:
    if shutil.which("iptables") is None:
        return
    for rule in _rules(bridge, source_address):
        if _rule_exists(rule):
            _iptables("--delete", "FORWARD", *rule)


def _rules(bridge: str, source_address: str) -> list[tuple[str, ...]]:
    replies = ("--match", "conntrack", "--ctstate", "RELATED,ESTABLISHED")
    matches: list[tuple[str, ...]] = [("--in-interface", bridge), ("--out-interface", bridge, *replies)]
    if source_address:
        matches.append(("--source", f"{source_address}/32", "--out-interface", bridge))
    return [(*match, "--jump", "ACCEPT") for match in matches]


def _rule_exists(rule: tuple[str, ...]) -> bool:
    return succeeds(["iptables", "--wait", "--check", "FORWARD", *rule])


def _iptables(*words: str) -> str:
    return run(["iptables", "--wait", *words])
