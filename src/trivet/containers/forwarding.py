# SPDX-License-Identifier: GPL-3.0-or-later
"""The traffic of a bridge passes a firewall of this machine that forwards nothing by default: Docker's, or ufw's.

Docker has bridges call the firewall (br_netfilter), so that even the nodes of one bridge would not hear each other.
Source: https://linuxcontainers.org/incus/docs/main/howto/network_bridge_firewalld/
"""

from __future__ import annotations

import shutil

from trivet.containers.shell import attempt, run

CLOSED = "-P FORWARD DROP"


def let_pass(bridge: str, asking: str = "") -> None:
    """Have what comes from a bridge forwarded, and the answers to it. Nothing where that is so.

    Args:
        asking: address of another machine that asks what is on the bridge; empty for none.
    """
    # Who closes the chain has the program.
    if shutil.which("iptables") is None or CLOSED not in _tables("--list-rules", "FORWARD").splitlines():
        return
    for rule in _rules(bridge, asking):
        if not _is_there(rule):
            _tables("--insert", "FORWARD", *rule)


def forget(bridge: str, asking: str = "") -> None:
    """Take back what :func:`let_pass` did for a bridge that goes."""
    if shutil.which("iptables") is None:
        return
    for rule in _rules(bridge, asking):
        if _is_there(rule):
            _tables("--delete", "FORWARD", *rule)


def _rules(bridge: str, asking: str) -> tuple[tuple[str, ...], ...]:
    answers = ("--match", "conntrack", "--ctstate", "RELATED,ESTABLISHED")
    asked = [("--source", f"{asking}/32", "--out-interface", bridge, "--jump", "ACCEPT")] if asking else []
    return (
        ("--in-interface", bridge, "--jump", "ACCEPT"),
        ("--out-interface", bridge, *answers, "--jump", "ACCEPT"),
        *asked,
    )


def _is_there(rule: tuple[str, ...]) -> bool:
    return attempt(["iptables", "--wait", "--check", "FORWARD", *rule]).returncode == 0


def _tables(*words: str) -> str:
    return run(["iptables", "--wait", *words])
