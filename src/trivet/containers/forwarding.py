# SPDX-License-Identifier: GPL-3.0-or-later
"""Allow a bridge's traffic through a host firewall that drops forwarded packets by default, such as Docker's or ufw's.

Docker enables br_netfilter, so even traffic between nodes on the same bridge would be dropped.
Source: https://linuxcontainers.org/incus/docs/main/howto/network_bridge_firewalld/
"""

from __future__ import annotations

import shutil

from trivet.containers.shell import attempt, run

CLOSED = "-P FORWARD DROP"


def let_pass(bridge: str, asking: str = "") -> None:
    """Accept forwarded traffic from a bridge and its replies, if the default policy drops it.

    Args:
        source_address: Another machine that may also open connections to the bridge; empty for none.
    """
    # A firewall that sets this policy also installs iptables.
    if shutil.which("iptables") is None or CLOSED not in _tables("--list-rules", "FORWARD").splitlines():
        return
    for rule in _rules(bridge, asking):
        if not _is_there(rule):
            _tables("--insert", "FORWARD", *rule)


def forget(bridge: str, asking: str = "") -> None:
    """Remove the rules added by :func:`allow_bridge`."""
    if shutil.which("iptables") is None:
        return
    for rule in _rules(bridge, asking):
        if _is_there(rule):
            _tables("--delete", "FORWARD", *rule)


def _rules(bridge: str, asking: str) -> tuple[tuple[str, ...], ...]:
    replies = ("--match", "conntrack", "--ctstate", "RELATED,ESTABLISHED")
    inbound = [("--source", f"{asking}/32", "--out-interface", bridge, "--jump", "ACCEPT")] if asking else []
    return (
        ("--in-interface", bridge, "--jump", "ACCEPT"),
        ("--out-interface", bridge, *replies, "--jump", "ACCEPT"),
        *inbound,
    )


def _is_there(rule: tuple[str, ...]) -> bool:
    return attempt(["iptables", "--wait", "--check", "FORWARD", *rule]).returncode == 0


def _tables(*words: str) -> str:
    return run(["iptables", "--wait", *words])
