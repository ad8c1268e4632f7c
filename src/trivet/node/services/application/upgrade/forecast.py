# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether a release needs ``setup:upgrade``, and apply its schema changes directly if they are all additive."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health.formats import ADDITIONS, LaterFormat, known_keys
from trivet.node.services.application import schema, sql
from trivet.node.services.application.instance import Instance, platform_variable
from trivet.node.services.application.shell import relationships
from trivet.node.services.application.upgrade import pending, stamp
from trivet.node.services.application.upgrade.pending import Pending, Statement
from trivet.node.services.application.upgrade.rehearsal import Rehearsed, rehearse
from trivet.node.specs.application import LOCAL

MAX_ADDITION_SECONDS = 10.0
"""Slower additions are left to the hook. Requests are held either way, and the hook has no time limit."""
REHEARSAL = LOCAL.default / ".rehearsal"
PLAN_FILE = "additions.json"
"""File with the statements still to run in place of ``setup:upgrade``. Exists only if the instance can skip it."""


@dataclass(frozen=True)
class Forecast:
    """The database changes that a release needs.

    Attributes:
        reasons: Why ``setup:upgrade`` must run; empty if it can be skipped.
        additions: Descriptions of the additive changes applied instead.
        seconds: Estimated duration of the table changes.
    """

    reasons: tuple[str, ...] = ()
    additions: tuple[str, ...] = ()
    seconds: float = 0.0


def build_forecast(reasons: Sequence[str], missing: Pending, changes: Sequence[Rehearsed]) -> Forecast:
    seconds = round(sum(change.seconds for change in changes), 2)
    all_reasons = [
        change.effect.words for change in changes if not change.effect.only_adds or seconds > MAX_ADDITION_SECONDS
    ]
    all_reasons += [*missing.reasons, *reasons]
    if missing.triggers:
        all_reasons.append(f"the triggers of {missing.triggers[0].table} do not match the indexers")
    return Forecast(
        tuple(all_reasons), () if all_reasons else tuple(change.effect.words for change in changes), seconds
    )


def predict(instance: Instance, active: Instance) -> Forecast:
    """Predict a release's database changes. Any uncertainty is a reason to run ``setup:upgrade``."""
    (instance.directory / PLAN_FILE).unlink(missing_ok=True)
    reasons = []
    if relationships(instance).keys() != relationships(active).keys() or _queues(instance) != _queues(active):
        reasons.append("the application's services have changed")
    try:
        live = sql.database_of(instance)
        if not stamp.matches(instance, live):
            changed = [
                f"the setup files of {name} have changed"
                for name in schema.modules_with_changed_setup(active.code, instance.code)
            ]
            reasons += changed or ["the database was last set up elsewhere, or for another release"]
        missing = pending.query(instance, pending.SCHEMA, *([] if reasons else [pending.TRIGGERS]))
        changes = rehearse(missing.statements, live, REHEARSAL)
    except AgentError as error:
        return Forecast((*reasons, f"the database changes could not be determined ({error})"))
    forecast = build_forecast(reasons, missing, changes)
    if not forecast.reasons:
        _write_plan(instance, live, [change.statement for change in changes])
    return forecast


def _queues(instance: Instance) -> object:
    """Return the queue configuration, which selects the broker on which ``setup:upgrade`` creates the queues."""
    return platform_variable(instance, "VARIABLES").get("QUEUE_CONFIGURATION")


def is_upgraded(instance: Instance) -> bool:
    """Return whether the database is known to be up to date for a release."""
    return (instance.directory / PLAN_FILE).is_file() and not _read_plan(instance)[1]


def apply_plan(instance: Instance) -> int:
    """Run the planned statements and return their count.

    Requests must be held meanwhile: Galera aborts transactions that have the affected tables open.
    """
    live, statements = _read_plan(instance)
    live.ask(sql.script([item.text for item in statements]))
    _write_plan(instance, live, [])
    return len(statements)


def plan_triggers(instance: Instance) -> int:
    triggers = pending.query(instance, pending.TRIGGERS).triggers
    _write_plan(instance, _read_plan(instance)[0], triggers)
    return len(triggers)


def _write_plan(instance: Instance, live: sql.Database, statements: Sequence[Statement]) -> None:
    replace_file(
        instance.directory / PLAN_FILE,
        json.dumps({"database": asdict(live), "statements": list(map(asdict, statements))}),
        PRIVATE,
    )


def _read_plan(instance: Instance) -> tuple[sql.Database, list[Statement]]:
    try:
        plan = ADDITIONS.checked(json.loads((instance.directory / PLAN_FILE).read_text(encoding="utf-8")))
    except FileNotFoundError as error:
        raise AgentError(f"no database changes were planned for {instance.name} on this node") from error
    except LaterFormat as error:
        raise AgentError(f"{instance.directory / PLAN_FILE}: {error}") from error
    statements = [Statement(**known_keys(Statement, item)) for item in plan["statements"]]
    return sql.Database(**known_keys(sql.Database, plan["database"])), statements
