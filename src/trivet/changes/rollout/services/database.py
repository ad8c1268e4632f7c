# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for the database: the writer switchover."""

from __future__ import annotations

import time
from collections.abc import Iterator

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import ClientCommands, NodeContext, ServiceHooks, Upgrade
from trivet.errors import ChangeHalted
from trivet.model.package_sources import DATABASE_SOURCE, missing_series
from trivet.node.services.proxy.facts import WRITER_BACKEND
from trivet.node.specs.database import SERIES

# This plus IN_FLIGHT_SECONDS must stay below the time limit of a hold.
APPLIED_SECONDS = 3.0
CLIENTS = ClientCommands("database")
NOTE_SECONDS = 8.0
MOVES = 3
LOOKS, LOOK_SECONDS = 6, 0.2
"""Number and interval of the proxy checks after a switchover."""


def hand_over(on: NodeContext) -> None:
    """Switch the writer over if it is on this node. Otherwise check that no reader would be disrupted."""
    if on.every_agent("proxy", "states")[on.node.name]["writer"] == on.node.name:
        on.tell("switching over the database writer")
        _move(on)
    else:
        on.watched(CLIENTS)


def note_clients(on: NodeContext) -> None:
    """Have the other nodes record their clients now, which shortens the watch when they are updated."""
    on.nodes.at_once(lambda node: on.nodes.asked(node, CLIENTS.watch(0), NOTE_SECONDS), on.others)


def _move(on: NodeContext) -> None:
    """Repeat the switchover until the proxies keep the new writer.

    The proxies share a stick table. An update sent just before the switchover can arrive just after it and revert all
    of them to the old writer. This happens with HAProxy 2.6 under very low load.
    """
    for _ in range(MOVES):
        on.uncut(CLIENTS, lambda newest: on.held(WRITER_BACKEND, lambda: _applied(on), CLIENTS, newest))
        if not (reverted := _gone_back(on)):
            return
        on.tell(f"{reverted} reverted to {on.node.name} as the writer; repeating the switchover")
    raise ChangeHalted(
        f"the proxies reverted to {on.node.name} as the writer {MOVES} times; the node is unchanged",
        on.status_command,
    )


def _gone_back(on: NodeContext) -> str:
    """Poll briefly and return the names of the nodes whose proxy writes to this node again, if any."""
    for _ in range(LOOKS):
        states = on.every_agent("proxy", "states")
        if reverted := [name for name, state in states.items() if state["writer"] == on.node.name]:
            return " and ".join(reverted)
        time.sleep(LOOK_SECONDS)
    return ""


def _applied(on: NodeContext) -> str:
    """Wait until all other nodes have applied this node's commits, and return them as writer candidates."""
    last_commit = on.agent("database", "status")["last_committed"]
    arguments = ("database", "applied", str(last_commit), "--wait", str(APPLIED_SECONDS))
    responses = on.nodes.agents(on.others, *arguments, timeout=APPLIED_SECONDS + 15)
    if lagging := [name for name, response in responses.items() if not response["applied"]]:
        raise ChangeHalted(
            f"{' and '.join(lagging)} did not apply the commits of {on.node.name} within {APPLIED_SECONDS:.0f} s",
            on.status_command,
        )
    return ",".join(responses)


def use_everywhere(on: NodeContext) -> None:
    """Make every node eligible as the writer again on all proxies."""
    all_nodes = ",".join(node.name for node in on.environment.nodes)
    on.answering_agents("proxy", "release", WRITER_BACKEND, "--ready", all_nodes)


def judge_upgrade(upgrade: Upgrade) -> Iterator[Refusal | str]:
    """Refuse a series that the new release cannot install, and explain how a newer server joins older ones.

    Source: MariaDB's documentation, "Upgrading Galera Cluster".
    """
    environment = upgrade.environment
    old, new = (environment.terms_on(release.name)[SERIES] for release in (upgrade.before, upgrade.after))
    if missing := missing_series(environment.variables, upgrade.after):
        remedy = f"to keep {old}, {missing.remedy}"
        if old == upgrade.before.mariadb:
            remedy += f"; to upgrade to {upgrade.after.mariadb}, remove {SERIES.name} and {DATABASE_SOURCE}"
        yield Refusal(missing.problem, remedy)
    elif old != new:
        yield (
            f"MariaDB {new} can join a {old} cluster only by incremental state transfer: all writes made while a "
            "node is down must fit into database_gcache_mib"
        )


HOOKS = ServiceHooks(
    sessions=("database",),
    hand_over=hand_over,
    drained_in=(WRITER_BACKEND, "db_reader"),
    let_go=lambda context: context.let_go(CLIENTS),
    used_in=("db_reader",),
    used=use_everywhere,
    look_ahead=note_clients,
    judge_upgrade=judge_upgrade,
)
