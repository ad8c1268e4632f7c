# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet restore``: have data back, from a backup or any moment after it."""

from __future__ import annotations

from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api._cli import refuse
from trivet.api.types import RestorePlan, RestoreReport, RestoreRequest
from trivet.cli.arguments import Json, OnlyEnv, Yes
from trivet.cli.change import PlanOnly, show_refusals
from trivet.cli.output import Output, output_for
from trivet.cli.progress import tell
from trivet.errors import InputError, TrivetError


def restore(
    env: OnlyEnv,
    backup: Annotated[str, typer.Option(metavar="ID", help="One of `trivet backup list`; else the last.")] = "",
    to: Annotated[
        str,
        typer.Option(
            metavar="MOMENT",
            help="Any moment after a backup, such as '2026-11-30 14:03:20' in UTC, or `latest`: the last change "
            "that there is. --everything takes that unless you say otherwise.",
        ),
    ] = "",
    database: Annotated[str, typer.Option(metavar="NAME", help="A database.")] = "",
    table: Annotated[
        list[str] | None, typer.Option(metavar="NAME", help="A table of it; may be given again. Needs --into.")
    ] = None,
    files: Annotated[str, typer.Option(metavar="PATH", help="Shared files: a path below the shared folder.")] = "",
    into: Annotated[
        str, typer.Option(metavar="NAME", help="Beside what is live: a new database, or another path.")
    ] = "",
    everything: Annotated[
        bool, typer.Option("--everything", help="Database and shared files, after a total loss.")
    ] = False,
    plan_only: PlanOnly = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Restore a database, some tables, a folder, or everything.

    The store is read before anything live is touched, and what is replaced is kept beside. Look at the plan first.

    Examples:

    trivet restore production --database shop --into shop_yesterday --to '2026-11-30 14:03:20'

    trivet restore production --everything --plan
    """
    environment = Environment.load(env)
    output = output_for(json)
    made = environment.plan_restore(
        RestoreRequest(
            backup=backup, to=to, database=database, tables=table or (), files=files, into=into, everything=everything
        )
    )
    if json and not (plan_only or yes):
        raise InputError("with --json nobody can be asked: add --yes, or --plan to look only")
    if plan_only or not yes:
        _show_plan(output, made)
    if plan_only:
        return
    refuse(made)
    if not yes:
        typer.confirm("Do this?", abort=True)
    _show(output, environment.restore(made, listener=lambda event: tell(output, event)))


def _show_plan(output: Output, made: RestorePlan) -> None:
    if output.json:
        output.data(made.to_dict())
        return
    proven = "proven" if made.backup.proven else "never proven: `trivet backup verify` tries it"
    output.print(f"{made.environment}: {made.purpose}, by backup {made.backup.id} ({proven}):")
    for name, what in made.steps.items():
        output.print(f"  {name:<10} {what}")
    output.print(f"customers notice: {made.customers}")
    if made.kept:
        output.print(f"what is replaced stays: {made.kept}")
    show_refusals(output, made.refusals)


def _show(output: Output, report: RestoreReport) -> None:
    if output.json:
        output.data({"event": "done", **report.to_dict()})
    else:
        _print_report(output, report)
    # A view may have been broken in the backup too.
    if lost := [item for item in report.result.get("missing", ()) if not item.startswith("view ")]:
        raise TrivetError(f"the tables are restored, but not: {', '.join(lost)}", "create them with trivet db sql")


def _print_report(output: Output, report: RestoreReport) -> None:
    output.print(f"{report.plan.purpose}: done in {report.seconds:.0f} s")
    table = Table("step", "seconds")
    for step, seconds in report.steps.items():
        table.add_row(step, f"{seconds:.1f}")
    output.print(table)
    if kept := report.result.get("kept") or report.plan.kept:
        output.print(f"what was replaced is kept: {kept}")
    if missing := report.result.get("missing"):
        output.print(f"the database refuses these of the backup: {', '.join(missing)}")
