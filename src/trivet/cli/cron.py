# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet cron``: the application's crons."""

from __future__ import annotations

import time
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.cli.arguments import Inner, Json, OnlyInner
from trivet.cli.output import output_for
from trivet.user_input import duration

FAILED = 1

app = typer.Typer(no_args_is_help=True, help="List, run, pause and resume the application's crons.")


@app.command("list")
def list_crons(env: OnlyInner, json: Json = False) -> None:
    """Show the crons, the node that runs them, and what runs now.

    Example: trivet cron list production
    """
    environment = Environment.locate(env)
    output = output_for(json)
    found = environment.crons.list()
    if json:
        output.data(found)
        return
    table = Table("cron", "next", "command", title=f"crons of {environment.name}")
    for item in found["crons"]:
        table.add_row(item["name"], _moment(item["next"]), item["command"])
    output.print(table)
    output.print(
        f"run by {found['node'] or 'no node yet'}" + (f"; paused by {found['paused']}" if found["paused"] else "")
    )


def _moment(at: float | None) -> str:
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(at)) if at else "in more than a week"


@app.command("run")
def run(
    env: Inner,
    name: Annotated[str, typer.Argument(metavar="CRON", help="One that `trivet cron list` shows.")],
    json: Json = False,
) -> None:
    """Run a cron now, beside its schedule, and show what it says. Exit code 1 when it fails.

    It runs on the node that runs all crons. It is not kept from running beside a run of the schedule.

    Example: trivet cron run production NAME
    """
    environment = Environment.locate(env)
    output = output_for(json)
    code = environment.crons.run(
        name, listener=lambda line: output.event("line", text=f"{line['node']}: {line['text']}")
    )
    if json:
        output.data({"event": "done", "cron": name, "code": code})
    if code != 0:
        if not json:
            output.event("failed", text=f"{name} ended with status code {code}")
        raise typer.Exit(FAILED)


@app.command("pause")
def pause(
    env: OnlyInner,
    length: Annotated[str, typer.Option("--for", help="Until they resume by themselves: 30m, 2h, 1w.")] = "1d",
    stop: Annotated[
        bool, typer.Option("--stop", help="Also stop running crons, and the consumers they started.")
    ] = False,
    json: Json = False,
) -> None:
    """Start no cron for a time. The pause outlasts deploys and reboots. Workers keep running.

    Example: trivet cron pause production --for 2h
    """
    output, seconds = output_for(json), duration(length)
    result = Environment.locate(env).crons.pause(seconds, stop=stop)
    if json:
        output.data(result)
        return
    output.print(f"crons are paused until {_moment(result['until'])}")
    output.print(f"stopped runs: {len(result['stopped'])}" if stop else "runs in progress continue; --stop ends them")


@app.command("resume")
def resume(env: OnlyInner, json: Json = False) -> None:
    """End a pause. Each cron that became due during its last day runs once, within a minute.

    Example: trivet cron resume production
    """
    output = output_for(json)
    was_paused = Environment.locate(env).crons.resume()
    if json:
        output.data({"resumed": was_paused})
    else:
        output.print("crons are resumed" if was_paused else "crons were not paused")
