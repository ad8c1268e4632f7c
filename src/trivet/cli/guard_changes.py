# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet guard changes`` and ``accept``."""

from __future__ import annotations

from typing import Annotated

import typer
from rich.table import Column

from trivet.api import Environment
from trivet.api.types import IntegrityReport
from trivet.cli.arguments import DefaultEnv, Env, Json
from trivet.cli.output import FAILED, Output, Parts, format_journal_time, table_of
from trivet.errors import InputError


def changes(env: DefaultEnv, json: Json = False) -> None:
    """List new administrators, integrations, triggers and scripts.

    Exits with 1 if there are any, or if the last check was incomplete.

    Example: trivet guard changes production
    """
    environment = Environment.load(env)
    report = environment.integrity.changes()
    Output(json).data(report.to_dict(), _format_report(report, environment.label))
    if report.changes or report.problems:
        raise typer.Exit(FAILED)


def _format_report(report: IntegrityReport, env: str) -> Parts:
    if report.changes:
        columns = (Column("ID", no_wrap=True), Column("noticed (UTC)", no_wrap=True), "change")
        rows = ((item.id, format_journal_time(item.at), item.description) for item in report.changes)
        yield table_of(columns, rows, box=None)
        yield f"After you have reviewed a change: trivet guard accept {env} ID"
    elif not report.problems:
        yield f"No changes. The last check was at {format_journal_time(report.checked)} UTC."
    yield from (f"warning: {problem}" for problem in report.problems)


def accept(
    env: Env,
    ids: Annotated[list[str] | None, typer.Argument(metavar="[ID]...", help="IDs in `trivet guard changes`.")] = None,
    everything: Annotated[bool, typer.Option("--all", help="Accept every change.")] = False,
    json: Json = False,
) -> None:
    """Remove changes that you have reviewed from the list.

    Example: trivet guard accept production 3f9c2a71b0de
    """
    if bool(ids) == everything:
        raise InputError("give either IDs or --all")
    integrity = Environment.load(env).integrity
    accepted = integrity.accept(*ids) if ids else integrity.accept_all()
    lines = [f"accepted {item.id}: {item.description}" for item in accepted] or ["There are no changes to accept."]
    Output(json).data({"accepted": [item.to_dict() for item in accepted]}, iter(lines))
