# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet restore``: restore data from a backup or to a point in time."""

from __future__ import annotations

from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api._cli import raise_if_refused
from trivet.api.types import RestorePlan, RestoreReport, RestoreRequest
from trivet.cli.arguments import DefaultEnv, Json, Yes
from trivet.cli.change import PlanOnly, show_refusals
from trivet.cli.output import Output, output_for
from trivet.cli.progress import print_event
from trivet.errors import InputError, TrivetError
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
    output = output_for(json)
    plan = environment.plan_restore(
        RestoreRequest(
            backup=backup, to=to, database=database, tables=table or (), files=files, into=into, everything=everything
        )
    )
    if json and not (plan_only or yes):
        raise InputError("--json disables prompts: add --yes, or --plan to preview")
    if plan_only or not yes:
        _show_plan(output, plan)
    if plan_only:
        return
    raise_if_refused(plan)
    if not yes:
        typer.confirm("Proceed?", abort=True)
    _show_result(output, environment.restore(plan, listener=lambda event: print_event(output, event)))


def _show_plan(output: Output, plan: RestorePlan) -> None:
    if output.json:
        output.data(plan.to_dict())
        return
    verification = "verified" if plan.backup.proven else "not verified: see `trivet backup verify`"
    output.print(f"{plan.environment}: {plan.purpose}, from backup {plan.backup.id} ({verification}):")
    for name, description in plan.steps.items():
        output.print(f"  {label(name):<15} {description}")
    output.print(f"customer impact: {plan.customers}")
    if plan.kept:
        output.print(f"replaced data will be kept: {plan.kept}")
    show_refusals(output, plan.refusals)


def _show_result(output: Output, report: RestoreReport) -> None:
    if output.json:
        output.data({"event": "done", **report.to_dict()})
    else:
        _print_report(output, report)
    # Ignore views: they may already have been broken in the backup.
    if lost := [item for item in report.result.get("missing", ()) if not item.startswith("view ")]:
        raise TrivetError(
            f"the tables were restored, but these objects were not: {', '.join(lost)}", "create them with trivet db sql"
        )


def _print_report(output: Output, report: RestoreReport) -> None:
    output.print(f"{report.plan.purpose}: done in {report.seconds:.0f} s")
    table = Table("step", "seconds")
    for step, seconds in report.steps.items():
        table.add_row(label(step), f"{seconds:.1f}")
    output.print(table)
    if kept := report.result.get("kept") or report.plan.kept:
        output.print(f"replaced data is kept: {kept}")
    if missing := report.result.get("missing"):
        output.print(f"the database rejected these objects from the backup: {', '.join(missing)}")
