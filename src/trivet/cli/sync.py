# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet sync``: an environment gets the data of another one."""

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
from trivet.cli.progress import lines
from trivet.errors import InputError
from trivet.signals import ended_by_signals

MIB = 1024 * 1024


def synchronize(
    target: Annotated[str, typer.Argument(metavar="TARGET", help="The environment that gets the data.")],
    source: Annotated[str, typer.Option("--from", metavar="SOURCE", help="The environment that has them.")],
    database: Annotated[bool, typer.Option("--database", help="Its database; the default.")] = False,
    media: Annotated[bool, typer.Option("--media", help="The files of its media.")] = False,
    project: Annotated[
        Path, typer.Option("--project", metavar="DIR", help=f"Your repository, which has {RULES_FILE}.")
    ] = Path(),
    uncleaned: Annotated[bool, typer.Option("--uncleaned", help="Leave personal data in.")] = False,
    relationship: Annotated[
        str, typer.Option("--relationship", "-r", metavar="NAME", help="Which database, by its name in the file.")
    ] = "database",
    backup: Annotated[
        str,
        typer.Option(metavar="ID", help="The database as it was in a backup of the source; `latest` for the newest."),
    ] = "",
    plan: PlanOnly = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Bring the data of an environment to another one, cleaned of personal data.

    They are cleaned on this machine, by the rules of your project, and searched for e-mail addresses that are left.
    Only then do they reach the target, whose database is replaced in one moment. What fails leaves it as it was.
    Needs root and Incus on this machine, for the container in which that happens.

    Example: trivet sync staging --from production --database --media --project ~/shop
    """
    output = output_for(json)
    if json and not (plan or yes):
        raise InputError("with --json nobody can be asked: add --yes, or --plan to look only")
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
        _show(output, environment.name, prepared)
    if plan:
        return
    if not yes:
        typer.confirm(f"Replace the data of {environment.name}?", abort=True)
    with ended_by_signals():
        result = prepared.apply(listener=lines(output, "progress"))
    if json:
        output.data(result)
    else:
        output.print(f"{environment.name} has the data, after {result['seconds']:.0f} s")


def _show(output: Output, target: str, plan: PreparedSync) -> None:
    if output.json:
        output.data(plan.to_dict())
        return
    output.print(f"{target}: {plan.summary}")
    if plan.database_bytes is not None:
        output.print(f"  the database, {plan.database_bytes / MIB:.0f} MiB, replaces the one that is there")
    for table, what in plan.sanitized_tables:
        output.print(f"    {table}: {what}")
    if plan.suspicious_columns:
        output.print(f"  no rule has these columns, whose names sound personal: {', '.join(plan.suspicious_columns)}")
    for mount in plan.mounts:
        output.print(f"  the files of {mount} are added; those of the same name are replaced")
    for command in plan.commands:
        output.print(f"  then: {command}")
