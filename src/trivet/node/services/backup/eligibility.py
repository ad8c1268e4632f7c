# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether a node may create a backup. The writer's node and nodes under maintenance may not."""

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

CHECK_SECONDS = 10.0
WRITER = "has the database writer"
"""The controller compares this text, so it must not change."""
SYNCED_STATES = ("Synced", "Donor")
"""Prefixes of the Galera states in which a member has all the data."""


def ineligibility_reason(config: NodeConfig, *, during_changes: bool = False) -> str | None:
    """Return why this node cannot create a backup now, or None if it can.

    Args:
        during_changes: Allow it while a change holds the lease, unless this node is drained.
    """
    if config.web_only:
        return "is a web node"
    deadline = Deadline(CHECK_SECONDS)
    try:
        return reason_from_facts(
            config,
            host.collect(config, deadline),
            database.collect(config, deadline),
            proxy.collect(config, deadline),
            during_changes=during_changes,
        )
    except NoAnswer as error:
        return str(error)


def has_writer(config: NodeConfig) -> bool:
    try:
        return not config.web_only and proxy_writer(proxy.collect(config, Deadline(CHECK_SECONDS))) == config.name
    except NoAnswer:
        return False


def reason_from_facts(
    config: NodeConfig,
    machine: HostFacts,
    member: DatabaseFacts,
    proxies: ProxiesFacts,
    *,
    during_changes: bool = False,
) -> str | None:
    if not during_changes and machine.vote is not None and machine.vote.mode == LeaseMode.HANDS_OFF:
        return f"{machine.vote.owner} holds the lease for: {machine.vote.purpose}"
    if machine.drains:
        return f"is drained by {next(iter(machine.drains.values())).owner}"
    if member.error is not None:
        return f"has a database that is not responding: {member.error}"
    if len(config.members) > 1 and not (member.cluster_status == "Primary" and member.state.startswith(SYNCED_STATES)):
        return f"has a database in state {member.state or 'unknown'}"
    # Checked last, so that a caller who overrides this reason knows that there is no other.
    if len(config.members) > 1 and proxy_writer(proxies) == config.name:
        return WRITER
    return None
