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
RECORD_CLIENTS_SECONDS = 8.0
MAX_SWITCHOVERS = 3
POLLS, POLL_SECONDS = 6, 0.2
"""Number and interval of the proxy checks after a switchover."""


def switch_over(context: NodeContext) -> None:
    """Switch the writer over if it is on this node. Otherwise check that no reader would be disrupted."""
    if context.every_agent("proxy", "states")[context.node.name]["writer"] == context.node.name:
        context.tell("switching over the database writer")
        _move_writer(context)
    else:
        context.wait_for_idle_clients(CLIENTS)


def record_clients(context: NodeContext) -> None:
    """Have the other nodes record their clients now, which shortens the watch when they are updated."""
    context.nodes.in_parallel(
        lambda node: context.nodes.run_agent(node, CLIENTS.watch(0), RECORD_CLIENTS_SECONDS), context.others
    )


def _move_writer(context: NodeContext) -> None:
    """Repeat the switchover until the proxies keep the new writer.

    The proxies share a stick table, and a late update can revert them to the old writer. With the HAProxy configuration
    of an earlier release, every held connection sends such an update.
    """
    for _ in range(MAX_SWITCHOVERS):
        context.switch_over_safely(
            CLIENTS, lambda newest: context.held(WRITER_BACKEND, lambda: _wait_until_applied(context), CLIENTS, newest)
        )
        if not (reverted := _reverted_proxies(context)):
            return
        context.tell(f"{reverted} reverted to {context.node.name} as the writer; repeating the switchover")
    raise ChangeHalted(
        f"the proxies reverted to {context.node.name} as the writer {MAX_SWITCHOVERS} times; the node is unchanged",
        context.status_command,
    )


def _reverted_proxies(context: NodeContext) -> str:
    """Poll briefly and return the names of the nodes whose proxy writes to this node again, if any."""
    for _ in range(POLLS):
        states = context.every_agent("proxy", "states")
        if reverted := [name for name, state in states.items() if state["writer"] == context.node.name]:
            return " and ".join(reverted)
        time.sleep(POLL_SECONDS)
    return ""


def _wait_until_applied(context: NodeContext) -> str:
    """Wait until all other nodes have applied this node's commits, and return them as writer candidates."""
    last_commit = context.agent("database", "status")["last_committed"]
    arguments = ("database", "applied", str(last_commit), "--wait", str(APPLIED_SECONDS))
    responses = context.nodes.agents(context.others, *arguments, timeout=APPLIED_SECONDS + 15)
    if lagging := [name for name, response in responses.items() if not response["applied"]]:
        raise ChangeHalted(
            f"{' and '.join(lagging)} did not apply the commits of {context.node.name} within {APPLIED_SECONDS:.0f} s",
            context.status_command,
        )
    return ",".join(responses)


def allow_all_writers(context: NodeContext) -> None:
    """Make every node eligible as the writer again on all proxies."""
    all_nodes = ",".join(node.name for node in context.environment.nodes)
    context.reachable_agents("proxy", "release", WRITER_BACKEND, "--ready", all_nodes)


def check_upgrade(upgrade: Upgrade) -> Iterator[Refusal | str]:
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
    hand_over=switch_over,
    drained_in=(WRITER_BACKEND, "db_reader"),
    let_go=lambda context: context.let_go(CLIENTS),
    used_in=("db_reader",),
    used=allow_all_writers,
    look_ahead=record_clients,
    judge_upgrade=check_upgrade,
)
