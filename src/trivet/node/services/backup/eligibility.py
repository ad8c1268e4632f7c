# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether a node may make a backup now: neither the writer nor one that somebody works on."""

from __future__ import annotations

from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.health.facts import HostFacts, LeaseMode
from trivet.node.services.database import collect as database
from trivet.node.services.database.facts import DatabaseFacts
from trivet.node.services.database.roles import proxy_writer
from trivet.node.services.host import collect as host
from trivet.node.services.proxy import collect as proxy
from trivet.node.services.proxy.facts import ProxiesFacts

LOOK_SECONDS = 10.0
WRITER = "has the database writer"
SERVING = ("Synced", "Donor")
"""How the state of a member begins that has everything."""


def why_not(config: NodeConfig, *, in_changes: bool = False) -> str | None:
    """Why this node makes no backup now; None when it may.

    Args:
        in_changes: also while somebody changes the environment, if this node is not drained for it.
    """
    if config.web_only:
        return "is a web node"
    deadline = Deadline(LOOK_SECONDS)
    try:
        return judged(
            config,
            host.collect(config, deadline),
            database.collect(config, deadline),
            proxy.collect(config, deadline),
            in_changes=in_changes,
        )
    except NoAnswer as problem:
        return str(problem)


def has_writer(config: NodeConfig) -> bool:
    """Whether this node is known to have the database writer, whatever else keeps it from a backup."""
    try:
        return not config.web_only and proxy_writer(proxy.collect(config, Deadline(LOOK_SECONDS))) == config.name
    except NoAnswer:
        return False


def judged(
    config: NodeConfig, machine: HostFacts, member: DatabaseFacts, proxies: ProxiesFacts, *, in_changes: bool = False
) -> str | None:
    """Why not, from the node's facts. Pure."""
    if not in_changes and machine.vote is not None and machine.vote.mode == LeaseMode.HANDS_OFF:
        return f"{machine.vote.owner} holds the lease for: {machine.vote.purpose}"
    if machine.drains:
        return f"is drained by {next(iter(machine.drains.values())).owner}"
    if member.error is not None:
        return f"its database does not answer: {member.error}"
    if len(config.members) > 1 and not (member.cluster_status == "Primary" and member.state.startswith(SERVING)):
        return f"its database is {member.state or 'in no state'}"
    # Last: who may pass over it knows that nothing else is in the way.
    if len(config.members) > 1 and proxy_writer(proxies) == config.name:
        return WRITER
    return None
