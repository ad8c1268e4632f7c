# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet sync``: copy data from one environment to another."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api._cli import RULES_FILE
from trivet.api.types import PreparedSync
from trivet.cli.arguments import Json, PlanOnly, Relationship, Yes
from trivet.cli.output import MIB, Output, Parts
from trivet.cli.progress import log_listener
from trivet.signals import interrupt_on_termination


def synchronize(
    target: Annotated[str, typer.Argument(metavar="TARGET", help="Environment to copy to.")],
    source: Annotated[str, typer.Option("--from", metavar="SOURCE", help="Environment to copy from.")],
    database: Annotated[bool, typer.Option("--database", help="Copy the database (default).")] = False,
    media: Annotated[bool, typer.Option("--media", help="Copy the media files.")] = False,
    project: Annotated[Path, typer.Option(metavar="DIR", help=f"Repository with {RULES_FILE}.")] = Path(),
    uncleaned: Annotated[bool, typer.Option("--no-sanitize", help="Keep personal data.")] = False,
    relationship: Relationship = "database",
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
    output = Output(json)
    output.check_prompt(plan or yes, "--plan")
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
        output.data(prepared.to_dict(), _format_plan(environment.name, prepared))
    if plan:
        return
    output.confirm(f"Replace the data of {environment.name}?", yes)
    with interrupt_on_termination():
        result = prepared.apply(listener=log_listener(output, "progress"))
    output.data(result, f"synced {environment.name} in {result['seconds']:.0f} s")


def _format_plan(target: str, plan: PreparedSync) -> Parts:
    yield f"{target}: {plan.summary}"
    if plan.database_bytes is not None:
        yield f"  the database, {plan.database_bytes / MIB:.0f} MiB, replaces the existing one"
    for table, rule in plan.sanitized_tables:
        yield f"    {table}: {rule}"
    if plan.suspicious_columns:
        yield f"  no rule covers these columns, which may hold personal data: {', '.join(plan.suspicious_columns)}"
    for mount in plan.mounts:
        yield f"  the files of {mount} are copied, overwriting files of the same name"
    for command in plan.commands:
        yield f"  then: {command}"
