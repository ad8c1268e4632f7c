# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet restore``: restore data from a backup or to a point in time."""

from __future__ import annotations

from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api._cli import raise_if_refused
from trivet.api.types import RestorePlan, RestoreReport, RestoreRequest
from trivet.cli.arguments import DefaultEnv, Json, PlanOnly, Yes
from trivet.cli.change import format_refusals, steps_table
from trivet.cli.output import Output, Parts
from trivet.cli.progress import event_listener
from trivet.errors import TrivetError
from trivet.model.labels import label


def restore(
    env: DefaultEnv,
    backup: Annotated[str, typer.Option(metavar="ID", help="Default: the newest.")] = "",
    to: Annotated[
        str,
        typer.Option(
            metavar="TIME",
            help="Point in time (UTC), or `latest`, the default with --everything.",
        ),
    ] = "",
    database: Annotated[str, typer.Option(metavar="NAME", help="Database to restore.")] = "",
    table: Annotated[
        list[str] | None, typer.Option(metavar="NAME", help="Only this table. Repeatable. Requires --into.")
    ] = None,
    files: Annotated[str, typer.Option(metavar="PATH", help="Path in the shared directory.")] = "",
    into: Annotated[str, typer.Option(metavar="NAME", help="Restore to a new database or path.")] = "",
    everything: Annotated[bool, typer.Option("--everything", help="Database and shared files.")] = False,
    plan_only: PlanOnly = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Restore a database, tables or files from a backup.

    The backup is read before live data is changed. Replaced data is kept.

    Examples:

    trivet restore production --database shop --into shop_yesterday --to '2026-11-30 14:03:20'

    trivet restore production --everything --plan
    """
    environment = Environment.load(env)
    output = Output(json)
    plan = environment.plan_restore(
        RestoreRequest(
            backup=backup, to=to, database=database, tables=table or (), files=files, into=into, everything=everything
        )
    )
    output.check_prompt(plan_only or yes, "--plan")
    if plan_only or not yes:
        output.data(plan.to_dict(), _format_plan(plan))
    if plan_only:
        return
    raise_if_refused(plan)
    output.confirm("Proceed?", yes)
    report = environment.restore(plan, listener=event_listener(output))
    output.data({"event": "done", **report.to_dict()}, _format_report(report))
    # Ignore views: they may already have been broken in the backup.
    if lost := [item for item in report.result.get("missing", ()) if not item.startswith("view ")]:
        raise TrivetError(
            f"the tables were restored, but these objects were not: {', '.join(lost)}", "create them with trivet db sql"
        )


def _format_plan(plan: RestorePlan) -> Parts:
    verification = "verified" if plan.backup.proven else "not verified: see `trivet backup verify`"
    yield f"{plan.environment}: {plan.purpose}, from backup {plan.backup.id} ({verification}):"
    for name, description in plan.steps.items():
        yield f"  {label(name):<15} {description}"
    yield f"customer impact: {plan.customers}"
    if plan.kept:
        yield f"replaced data will be kept: {plan.kept}"
    yield from format_refusals(plan.refusals)


def _format_report(report: RestoreReport) -> Parts:
    yield f"{report.plan.purpose}: done in {report.seconds:.0f} s"
    yield steps_table(report.steps)
    if kept := report.result.get("kept") or report.plan.kept:
        yield f"replaced data is kept: {kept}"
    if missing := report.result.get("missing"):
        yield f"the database rejected these objects from the backup: {', '.join(missing)}"
