# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether requests wait in a deploy, why, and for how long. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from trivet.changes.deploy.plan import DEPLOY, DeployStep
from trivet.node.services.proxy.hold import REQUEST_SECONDS

NAMED = 5
"""Modules or changes that a message names."""
HELD_STEPS = (DeployStep.HOOK, DeployStep.TAKE, DeployStep.WARM, DeployStep.RECORD, DeployStep.SWITCH)


class Decision(NamedTuple):
    """What a release needs.

    Attributes:
        held: requests wait for its hook.
        static: its static content can be had before the hook.
        extends: something is added to the database before the hook.
        table_seconds: that its changes of tables are expected to take.
    """

    held: bool
    why: str
    static: bool = False
    extends: bool = False
    table_seconds: float = 0.0


def decision_of(forecast: Mapping[str, Any], *, static: bool) -> Decision:
    """What follows from the forecast of a node's agent."""
    if forecast["reasons"]:
        why = listed(forecast["reasons"], "; ")
    elif forecast["additions"]:
        why = f"it runs without setup:upgrade, after a short hold in which {listed(forecast['additions'], '; ')}"
    else:
        why = "it runs without setup:upgrade, since the database is as the release wants it"
    return Decision(bool(forecast["reasons"]), why, static, bool(forecast["additions"]), forecast["seconds"])


def listed(items: Sequence[str], between: str = ", ") -> str:
    """The first ones, and how many more there are."""
    return between.join(items[:NAMED]) + (f" and {len(items) - NAMED} more" if len(items) > NAMED else "")


def expectation(journals: Iterable[Mapping[str, Any]], hold: str, table_seconds: float) -> str:
    """How long requests will wait for a hook, in words; nothing when there is nothing to go by.

    Args:
        journals: summaries, the newest first.
        hold: of the plan. With another one a hook has other work to do.
    """
    results = [
        item["result"]
        for item in journals
        if (item["change"].get("kind"), item["change"].get("hold")) == (DEPLOY, hold)
        and item["change"].get("before")
        and DeployStep.HOOK in (item.get("result") or {}).get("steps", {})
    ]
    held = [one for one in results if DeployStep.HOLD in one["steps"]]
    last: Mapping[str, Any] = next(iter(held or results), {"steps": {}})
    usual = sum(last["steps"].get(step, 0.0) for step in HELD_STEPS) - (last.get("table_seconds", 0.0) if held else 0.0)
    seconds = max(usual, 0.0) + table_seconds
    if seconds < 1:
        return ""
    tables = f", {table_seconds:.0f} s of them for tables" if table_seconds >= 1 else ""
    rest = "and what patches take" if held else "and what the hook does to the database beside that"
    text = f"expect them to wait about {seconds:.0f} s{tables}, {rest}"
    return f"W: {text}; a request gets 503 after {REQUEST_SECONDS:.0f} s" if seconds > REQUEST_SECONDS else text
