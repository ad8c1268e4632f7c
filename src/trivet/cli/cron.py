# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet cron``: the application's crons."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from trivet.api import Environment
from trivet.cli.arguments import DefaultEnvOrBranch, EnvOrBranch, Json
from trivet.cli.output import FAILED, Output, Parts, table_of
from trivet.text import format_time
from trivet.user_input import parse_duration

app = typer.Typer(no_args_is_help=True, help="List, run, pause and resume the application's crons.")


@app.command("list")
def list_crons(env: DefaultEnvOrBranch, json: Json = False) -> None:
    """List the crons, their next run and the node that runs them.

    Example: trivet cron list production
    """
    environment = Environment.locate(env)
    status = environment.crons.list()
    Output(json).data(status, _format_crons(environment.name, status))


def _format_crons(name: str, status: dict[str, Any]) -> Parts:
    rows = ((item["name"], _format_time(item["next"]), item["command"]) for item in status["crons"])
    yield table_of(("cron", "next", "command"), rows, title=f"crons of {name}")
    yield f"run by {status['node'] or 'no node yet'}" + (f"; paused by {status['paused']}" if status["paused"] else "")


def _format_time(at: float | None) -> str:
    return format_time(at) if at else "in more than a week"


@app.command("run")
def run(
    env: EnvOrBranch,
    name: Annotated[str, typer.Argument(metavar="CRON", help="Cron name.")],
    json: Json = False,
) -> None:
    """Run a cron now and print its output.

    It may overlap with a scheduled run.

    Example: trivet cron run production NAME
    """
    environment = Environment.locate(env)
    output = Output(json)
    code = environment.crons.run(
        name, listener=lambda line: output.event("line", text=f"{line['node']}: {line['text']}")
    )
    output.data({"event": "done", "cron": name, "code": code})
    if code != 0:
        if not json:
            output.event("failed", text=f"{name} exited with code {code}")
        raise typer.Exit(FAILED)


@app.command("pause")
def pause(
    env: DefaultEnvOrBranch,
    length: Annotated[str, typer.Option("--for", help="Duration: 30m, 2h, 1w.")] = "1d",
    stop: Annotated[bool, typer.Option("--stop", help="Also stop running crons and their consumers.")] = False,
    json: Json = False,
) -> None:
    """Pause the crons.

    The pause survives deploys and reboots. Workers keep running.

    Example: trivet cron pause production --for 2h
    """
    output, seconds = Output(json), parse_duration(length)
    result = Environment.locate(env).crons.pause(seconds, stop=stop)
    if json:
        output.data(result)
        return
    output.print(f"crons are paused until {_format_time(result['until'])}")
    output.print(f"stopped runs: {len(result['stopped'])}" if stop else "runs in progress continue; --stop ends them")


@app.command("resume")
def resume(env: DefaultEnvOrBranch, json: Json = False) -> None:
    """Resume the crons.

    Each cron that was due in the last day of the pause runs once, within a minute.

    Example: trivet cron resume production
    """
    was_paused = Environment.locate(env).crons.resume()
    Output(json).data({"resumed": was_paused}, "crons are resumed" if was_paused else "crons were not paused")
