# SPDX-License-Identifier: GPL-3.0-or-later
"""The database in a node's turn: the writer moves while new connections are held."""

from __future__ import annotations

import time
from collections.abc import Iterator

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import ClientCommands, NodeContext, ServiceHooks, Upgrade
from trivet.errors import ChangeHalted
from trivet.model.package_sources import DATABASE_SOURCE, missing_series
from trivet.node.services.proxy.facts import WRITER_BACKEND
from trivet.node.specs.database import SERIES

# With the time that the proxies wait for what is in flight below the limit of a hold.
APPLIED_SECONDS = 3.0
CLIENTS = ClientCommands("database")
NOTE_SECONDS = 8.0
MOVES = 3
LOOKS, LOOK_SECONDS = 6, 0.2
"""How often and for how long the proxies are looked at after a move."""


def hand_over(on: NodeContext) -> None:
    """Have another node be the writer, where this one is; refuse to cut whoever reads from it, too."""
    if on.every_agent("proxy", "states")[on.node.name]["writer"] == on.node.name:
        on.tell("handing over the database writer")
        _move(on)
    else:
        on.watched(CLIENTS)


def note_clients(on: NodeContext) -> None:
    """Have the other nodes note who is connected: in their own turn they need not watch them age."""
    on.nodes.at_once(lambda node: on.nodes.asked(node, CLIENTS.watch(0), NOTE_SECONDS), on.others)


def _move(on: NodeContext) -> None:
    """Move the writer until the proxies keep the new one.

    They tell one another whom connections stick to. What one of them said right before the move may reach another
    right after it, which tells it on: then all of them are back (seen with HAProxy 2.6, nearly without load).
    """
    for _ in range(MOVES):
        on.uncut(CLIENTS, lambda newest: on.held(WRITER_BACKEND, lambda: _applied(on), CLIENTS, newest))
        if not (back := _gone_back(on)):
            return
        on.tell(f"{back} went back to {on.node.name} as the writer; it is handed over again")
    raise ChangeHalted(
        f"the proxies went back to {on.node.name} as the writer {MOVES} times; nothing of it was touched",
        on.status_command,
    )


def _gone_back(on: NodeContext) -> str:
    """The nodes whose proxies write to this node again, in words; empty when none does for a while."""
    for _ in range(LOOKS):
        states = on.every_agent("proxy", "states")
        if back := [name for name, state in states.items() if state["writer"] == on.node.name]:
            return " and ".join(back)
        time.sleep(LOOK_SECONDS)
    return ""


def _applied(on: NodeContext) -> str:
    """Wait until every other node has applied all commits; the nodes that may be the writer then."""
    wanted = on.agent("database", "status")["last_committed"]
    arguments = ("database", "applied", str(wanted), "--wait", str(APPLIED_SECONDS))
    answers = on.nodes.agents(on.others, *arguments, timeout=APPLIED_SECONDS + 15)
    if late := [name for name, answer in answers.items() if not answer["applied"]]:
        raise ChangeHalted(
            f"{' and '.join(late)} did not apply what {on.node.name} committed within {APPLIED_SECONDS:.0f} s",
            on.status_command,
        )
    return ",".join(answers)


def use_everywhere(on: NodeContext) -> None:
    """Have every proxy take any node as the writer again."""
    everyone = ",".join(node.name for node in on.environment.nodes)
    on.answering_agents("proxy", "release", WRITER_BACKEND, "--ready", everyone)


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
            f"MariaDB {new} joins a cluster of {old} by the changes that it has missed, and not by a whole copy: what "
            f"is written while a node is away has to fit into database_gcache_mib"
        )


HOOKS = ServiceHooks(
    sessions=("database",),
    hand_over=hand_over,
    drained_in=(WRITER_BACKEND, "db_reader"),
    let_go=lambda on: on.let_go(CLIENTS),
    used_in=("db_reader",),
    used=use_everywhere,
    look_ahead=note_clients,
    judge_upgrade=judge_upgrade,
)
