# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet guard``: the commands that only read, and the text of all results."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Annotated

import typer
from rich.table import Column

from trivet.api import Environment
from trivet.api.types import Advisory, GuardChange, GuardDecision, GuardPreview, GuardRule, GuardRules, GuardTraffic
from trivet.cli.arguments import DefaultEnv, Env, Json, Limit
from trivet.cli.output import FAILED, Output, Parts, format_journal_time, table_of
from trivet.user_input import parse_duration


def list_rules(env: DefaultEnv, json: Json = False) -> None:
    """List the rules, and how many requests each has matched.

    Exits with 1 if a node or an edge does not apply them.

    Example: trivet guard list production
    """
    state = Environment.load(env).guard.rules()
    Output(json).data(state.to_dict(), _format_rules(state))
    if state.problems:
        raise typer.Exit(FAILED)


def _format_rules(state: GuardRules) -> Parts:
    rows = (
        (rule.id, _mode(rule), _with_reason(rule), str(rule.watched), str(rule.refused), _expiry(rule), rule.author)
        for rule in state.rules
    )
    columns = (Column("rule", no_wrap=True), "mode", "effect", "counted", "refused", "expires (UTC)", "added by")
    yield table_of(columns, rows, box=None, title=f"version {state.version}")
    yield from _warnings(state.problems)


def _mode(rule: GuardRule) -> str:
    return "enforce" if rule.enforce else "watch"


def _with_reason(rule: GuardRule) -> str:
    return f"{rule.description} ({rule.reason})" if rule.reason else rule.description


def _expiry(rule: GuardRule) -> str:
    return format_journal_time(rule.expires) if rule.expires else ""


def _warnings(problems: Mapping[str, str]) -> Parts:
    return (f"warning: {problem}" for problem in problems.values())


def top(
    env: DefaultEnv,
    since: Annotated[str, typer.Option(metavar="DURATION", help="How far back to look.")] = "1h",
    limit: Limit = 10,
    json: Json = False,
) -> None:
    """Show who sends the most requests, and what was refused.

    Example: trivet guard top production --since 10m
    """
    traffic = Environment.load(env).guard.top(parse_duration(since), limit=limit)
    Output(json).data(traffic.to_dict(), _format_traffic(traffic))


def _format_traffic(traffic: GuardTraffic) -> Parts:
    yield f"{traffic.requests:,} requests in the last {_period(traffic.seconds)}; {traffic.refused:,} refused"
    tables = {"client": traffic.clients, "user agent": traffic.agents, "path": traffic.paths, "rule": traffic.rules}
    for title, counts in tables.items():
        if counts:
            columns = (Column("requests", justify="right"), Column("refused", justify="right"), title)
            yield ""
            yield table_of(
                columns, ((f"{item.requests:,}", f"{item.refused:,}", item.name) for item in counts), box=None
            )
    yield from _warnings(traffic.problems)


def _period(seconds: float) -> str:
    return "hour" if seconds == 3600 else f"{seconds / 60:.0f} min" if seconds >= 120 else f"{seconds:.0f} s"


def why(
    env: Env,
    request_id: Annotated[str, typer.Argument(metavar="REQUEST_ID", help="The refusal's reference or X-Request-Id.")],
    json: Json = False,
) -> None:
    """Explain why a request was refused.

    Example: trivet guard why production 0b5e7a52-6f0c-4c51-9d0e-3f1f6f3f6f0a
    """
    decisions = Environment.load(env).guard.explain(request_id)
    Output(json).data([item.to_dict() for item in decisions], _format_decisions(decisions))


def _format_decisions(decisions: Sequence[GuardDecision]) -> Parts:
    for item in decisions:
        yield f"{format_journal_time(item.at)} UTC on {item.machine}: {item.method} {item.path} got {item.status}"
        yield f"from {item.client}, user agent {item.agent or 'none'}"
        rule = f"{item.rule}: {item.description or 'it no longer exists'}"
        yield f"{'refused' if item.refused else 'only counted'} by {rule}" if item.rule else "no rule matched"


def format_advisories(advisories: Sequence[Advisory]) -> Parts:
    for item in advisories:
        yield f"{item.id}: {item.summary}"
        yield f"  its rule disables {item.disables}" if item.routes else "  no path rule helps"
        yield f"  fix: {item.remedy}"


def format_preview(preview: GuardPreview) -> Parts:
    yield from map(_with_reason, preview.rules)
    share = f"{preview.refused:,} of {preview.requests:,} requests"
    yield f"This would have refused {share} in the last {_period(preview.seconds)}."
    yield from (f"warning: {warning}" for warning in preview.warnings)


def format_change(change: GuardChange, env: str) -> Parts:
    for rule in change.added:
        until = f", until {_expiry(rule)} UTC" if rule.expires else ""
        yield f"{rule.id} ({_mode(rule)}{until}): {_with_reason(rule)}"
    yield from (f"removed {rule.id}: {rule.description}" for rule in change.removed)
    yield from (f"warning: not applied on {name} yet: {problem}" for name, problem in change.problems.items())
    yield f"The rules of {env} have version {change.version}. To revert: trivet guard undo {env}"
