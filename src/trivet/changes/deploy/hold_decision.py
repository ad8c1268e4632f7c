# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether a deploy holds requests, and estimate for how long."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from trivet.changes.deploy.plan import DEPLOY, DeployStep
from trivet.node.services.proxy.hold import REQUEST_SECONDS
from trivet.text import abbreviate

HELD_STEPS = (DeployStep.HOOK, DeployStep.TAKE, DeployStep.WARM, DeployStep.RECORD, DeployStep.SWITCH)


class Decision(NamedTuple):
    """What a release needs during its deploy.

    Attributes:
        held: whether requests are held during its hook.
        static: whether static content can be prepared before the hook.
        extends: whether additive schema changes are applied before the hook.
        table_seconds: the estimated duration of its table changes.
    """

    held: bool
    why: str
    static: bool = False
    extends: bool = False
    table_seconds: float = 0.0


def decision_from_forecast(forecast: Mapping[str, Any], *, static: bool) -> Decision:
    if forecast["reasons"]:
        reason = abbreviate(forecast["reasons"], "; ")
    elif forecast["additions"]:
        reason = (
            f"setup:upgrade is skipped; a short hold applies these changes: {abbreviate(forecast['additions'], '; ')}"
        )
    else:
        reason = "setup:upgrade is skipped because the database is up to date"
    return Decision(bool(forecast["reasons"]), reason, static, bool(forecast["additions"]), forecast["seconds"])


def describe_expected_hold(journals: Iterable[Mapping[str, Any]], hold: str, table_seconds: float) -> str:
    """Describe the expected duration of the hold, or return an empty string if there is no estimate.

    Args:
        journals: summaries, newest first.
        hold: the plan's setting. Only deploys with the same setting are comparable.
    """
    results = [
        item["result"]
        for item in journals
        if (item["change"].get("kind"), item["change"].get("hold")) == (DEPLOY, hold)
        and item["change"].get("before")
        and DeployStep.HOOK in (item.get("result") or {}).get("steps", {})
    ]
    held = [result for result in results if DeployStep.HOLD in result["steps"]]
    last: Mapping[str, Any] = next(iter(held or results), {"steps": {}})
    usual = sum(last["steps"].get(step, 0.0) for step in HELD_STEPS) - (last.get("table_seconds", 0.0) if held else 0.0)
    seconds = max(usual, 0.0) + table_seconds
    if seconds < 1:
        return ""
    tables = f" ({table_seconds:.0f} s for table changes)" if table_seconds >= 1 else ""
    caveat = "plus the time for patches" if held else "plus the hook's other database changes"
    text = f"expect requests to be held for about {seconds:.0f} s{tables}, {caveat}"
    return f"W: {text}; a request gets 503 after {REQUEST_SECONDS:.0f} s" if seconds > REQUEST_SECONDS else text
