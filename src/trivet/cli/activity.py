# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet activity list`` and ``log``: the activities that the grid machine records."""

from __future__ import annotations

from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Grid
from trivet.cli.arguments import Json, Limit
from trivet.cli.output import Output
from trivet.model.labels import label
from trivet.text import escape_controls, format_time

app = typer.Typer(no_args_is_help=True, help="Show activities, runs and events of an environment.")


@app.command("list")
def list_activities(
    environment: Annotated[
        str,
        typer.Argument(metavar="[ENV]", help="ENV or PROJECT:BRANCH. Optional on the grid machine."),
    ] = "",
    limit: Limit = 20,
    json: Json = False,
) -> None:
    """List pushes, merges and other activities on the grid machine.

    Example: trivet activity list production
    """
    output = Output(json)
    activities = Grid().activities(environment, limit=limit)
    if json:
        output.data({"activities": activities})
        return
    table = Table("activity", "type", "environment", "commit", "user", "started", "state")
    for item in activities:
        started = format_time(item["began"])
        table.add_row(
            item["id"], item["kind"], item["environment"], item["new"][:7], item["by"], started, label(item["state"])
        )
    output.print(table)


@app.command("log")
def log(
    environment: Annotated[str, typer.Argument(metavar="ENV", help="ENV or PROJECT:BRANCH.")],
    name: Annotated[str, typer.Argument(metavar="[ACTIVITY]", help="Activity ID. Default: the newest.")] = "",
    json: Json = False,
) -> None:
    """Print the log of an activity.

    Example: trivet activity log production
    """
    text = Grid().activity_log(environment, name)
    if json:
        Output(json).data({"activity": name, "log": text.removesuffix("\n").split("\n")})
        return
    typer.echo(escape_controls(text), nl=False)
