# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides whether a release needs ``setup:upgrade``, and adds what it needs when that is all."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health.formats import ADDITIONS, LaterFormat, known_keys
from trivet.node.services.application import hooks, schema, sql
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.shell import relationships
from trivet.node.services.application.upgrade import pending, stamp
from trivet.node.services.application.upgrade.pending import Pending, Statement
from trivet.node.services.application.upgrade.rehearsal import Rehearsed, rehearse
from trivet.node.specs.application import LOCAL

QUICK_SECONDS = 10.0
"""Additions that take longer are left to the hook. Requests wait for them either way, and the hook has no limit."""
REHEARSAL = LOCAL.default / ".rehearsal"
DUE = "additions.json"
"""In the folder of an instance that needs no ``setup:upgrade``: the statements that are yet to be run instead."""


@dataclass(frozen=True)
class Forecast:
    """What a release needs of the database.

    Attributes:
        reasons: why ``setup:upgrade`` must run, in words; none when it need not.
        additions: what is added instead, in words.
        seconds: that the changes of tables are expected to take.
    """

    reasons: tuple[str, ...] = ()
    additions: tuple[str, ...] = ()
    seconds: float = 0.0


def judge(reasons: Sequence[str], lacks: Pending, changes: Sequence[Rehearsed]) -> Forecast:
    """What follows from what was found out. Pure."""
    seconds = round(sum(one.seconds for one in changes), 2)
    found = [one.effect.words for one in changes if not one.effect.only_adds or seconds > QUICK_SECONDS]
    found += [*lacks.reasons, *reasons]
    if lacks.triggers:
        found.append(f"triggers of {lacks.triggers[0].table} are not those of the indexers")
    return Forecast(tuple(found), () if found else tuple(one.effect.words for one in changes), seconds)


def foresee(found: Instance, serving: Instance) -> Forecast:
    """Find out what a release needs. Whatever is not known for sure is a reason for ``setup:upgrade``."""
    forget(found)
    reasons = []
    if relationships(found).keys() != relationships(serving).keys() or _queues(found) != _queues(serving):
        reasons.append("the application has other services")
    try:
        live = sql.database_in(sql.settings_of(found), found.user)
        if not stamp.fits(found, live):
            named = [f"{name} has another setup" for name in schema.set_up_otherwise(serving.code, found.code)]
            reasons += named or ["the database was last set up elsewhere, or for another release"]
        lacks = pending.ask(found, pending.SCHEMA, *([] if reasons else [pending.TRIGGERS]))
        changes = rehearse(lacks.statements, live, REHEARSAL)
    except AgentError as problem:
        return Forecast((*reasons, f"what it changes could not be found out ({problem})"))
    forecast = judge(reasons, lacks, changes)
    if not forecast.reasons:
        _keep(found, live, [one.statement for one in changes])
    return forecast


def _queues(found: Instance) -> object:
    """``setup:upgrade`` makes the queues on whichever broker this names."""
    return hooks.variables_of(found).get("QUEUE_CONFIGURATION")


def forget(found: Instance) -> None:
    """Have the hook of an instance run ``setup:upgrade``."""
    (found.directory / DUE).unlink(missing_ok=True)


def is_upgraded(found: Instance) -> bool:
    """Whether the database is known to be as a release wants it."""
    return (found.directory / DUE).is_file() and not _due(found)[1]


def extend(found: Instance) -> int:
    """Run the statements that are due; how many. Requests wait meanwhile: Galera aborts what has their tables open.

    Raises:
        AgentError: one fails.
    """
    live, statements = _due(found)
    live.ask(sql.script([item.text for item in statements]))
    _keep(found, live, [])
    return len(statements)


def follow_up(found: Instance) -> int:
    """Have the triggers due that must know of new columns; how many.

    Raises:
        AgentError: the release does not say.
    """
    triggers = pending.ask(found, pending.TRIGGERS).triggers
    _keep(found, _due(found)[0], triggers)
    return len(triggers)


def _keep(found: Instance, live: sql.Database, statements: Sequence[Statement]) -> None:
    replace_file(
        found.directory / DUE,
        json.dumps({"database": asdict(live), "statements": list(map(asdict, statements))}),
        PRIVATE,
    )


def _due(found: Instance) -> tuple[sql.Database, list[Statement]]:
    try:
        kept = ADDITIONS.checked(json.loads((found.directory / DUE).read_text(encoding="utf-8")))
    except FileNotFoundError as problem:
        raise AgentError(f"nothing was foreseen for {found.name} on this node") from problem
    except LaterFormat as problem:
        raise AgentError(f"{found.directory / DUE}: {problem}") from problem
    statements = [Statement(**known_keys(Statement, item)) for item in kept["statements"]]
    return sql.Database(**known_keys(sql.Database, kept["database"])), statements
