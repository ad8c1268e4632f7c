# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet sync``: copy data from one environment to another."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api._cli import RULES_FILE
from trivet.api.types import PreparedSync
from trivet.cli.arguments import Json, Yes
from trivet.cli.change import PlanOnly
from trivet.cli.output import Output, output_for
from trivet.cli.progress import log_listener
from trivet.errors import InputError
from trivet.signals import interrupt_on_termination

MIB = 1024 * 1024


def synchronize(
    target: Annotated[str, typer.Argument(metavar="TARGET", help="Environment to copy to.")],
    source: Annotated[str, typer.Option("--from", metavar="SOURCE", help="Environment to copy from.")],
    database: Annotated[bool, typer.Option("--database", help="Copy the database (default).")] = False,
    media: Annotated[bool, typer.Option("--media", help="Copy the media files.")] = False,
    project: Annotated[Path, typer.Option("--project", metavar="DIR", help=f"Repository with {RULES_FILE}.")] = Path(),
    uncleaned: Annotated[bool, typer.Option("--no-sanitize", help="Keep personal data.")] = False,
    relationship: Annotated[
        str, typer.Option("--relationship", "-r", metavar="NAME", help="Database relationship.")
    ] = "database",
    backup: Annotated[
        str,
        typer.Option(metavar="ID", help="Copy the database from this backup, or `latest`."),
    ] = "",
    plan: PlanOnly = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Copy sanitized data from one environment to another.

    The data is sanitized by the project's rules and scanned for email addresses in a local container, which requires
    root and Incus. The target's database is then replaced atomically.

    Example: trivet sync staging --from production --database --media --project ~/shop
    """
    output = output_for(json)
    if json and not (plan or yes):
        raise InputError("--json disables prompts: add --yes, or --plan to preview")
    origin, environment = Environment.load(source), Environment.load(target)
    prepared = environment.plan_sync(
        origin,
        project=project,
        database=database or not media,
        media=media,
        sanitize=not uncleaned,
        relationship=relationship,
        backup=backup,
    )
    if plan or not yes:
        _show_plan(output, environment.name, prepared)
    if plan:
        return
    if not yes:
        typer.confirm(f"Replace the data of {environment.name}?", abort=True)
    with interrupt_on_termination():
        result = prepared.apply(listener=log_listener(output, "progress"))
    if json:
        output.data(result)
    else:
        output.print(f"synced {environment.name} in {result['seconds']:.0f} s")


def _show_plan(output: Output, target: str, plan: PreparedSync) -> None:
    if output.json:
        output.data(plan.to_dict())
        return
    output.print(f"{target}: {plan.summary}")
    if plan.database_bytes is not None:
        output.print(f"  the database, {plan.database_bytes / MIB:.0f} MiB, replaces the existing one")
    for table, rule in plan.sanitized_tables:
        output.print(f"    {table}: {rule}")
    if plan.suspicious_columns:
        output.print(
            f"  no rule covers these columns, which may hold personal data: {', '.join(plan.suspicious_columns)}"
        )
    for mount in plan.mounts:
        output.print(f"  the files of {mount} are copied, overwriting files of the same name")
    for command in plan.commands:
        output.print(f"  then: {command}")
