# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet rollout``: inspect, resume, abort and roll back rollouts."""

from __future__ import annotations

from typing import Annotated, Any

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api.types import Rotations
from trivet.cli.arguments import DefaultEnv, Json, Yes
from trivet.cli.change import ChangeCommand
from trivet.cli.output import Output, Parts, format_journal_time
from trivet.cli.probe import ProbeOptions, ProbeRate, ProbeWorkload
from trivet.errors import LeaseHeld
from trivet.model.labels import label

app = typer.Typer(
    no_args_is_help=True,
    help="Inspect, resume, abort or roll back a rollout.\n\n"
    "The journal is stored on the nodes, so any operator can resume a rollout.",
)

UNFINISHED = 1


@app.command()
def status(env: DefaultEnv, json: Json = False) -> None:
    """Show the unfinished rollout, or the last one.

    Exits with 1 if it is unfinished.

    Example: trivet rollout status production
    """
    rollout = Environment.load(env).rotations().status()
    Output(json).data(rollout, _format_status(env, rollout) if rollout else "no rollouts yet")
    raise typer.Exit(UNFINISHED if rollout.get("state") in ("running", "halted") else 0)


@app.command()
def history(env: DefaultEnv, json: Json = False) -> None:
    """List past rollouts, newest first.

    Example: trivet rollout history production
    """
    output = Output(json)
    rollouts = Environment.load(env).rotations().history()
    if json:
        output.data(rollouts)
        return
    table = Table("started (UTC)", "change", "state", "seconds", "owner", "journal")
    for item in rollouts:
        seconds = f"{item['last'] - item['began']:.0f}" if item["began"] else ""
        table.add_row(
            format_journal_time(item["began"]),
            item["change"].get("summary", "?"),
            label(item["state"]),
            seconds,
            item["owner"],
            item["id"],
        )
    output.print(table)


@app.command()
def report(
    env: DefaultEnv,
    journal: Annotated[str, typer.Option(help="Journal ID. Default: the last rollout.")] = "",
    json: Json = False,
) -> None:
    """Write a rollout's HTML and JSON report from its journal.

    Use it if the rollout ran on another machine or was killed. The report has no probe results.

    Example: trivet rollout report production
    """
    files = Environment.load(env).rotations().report(journal)
    Output(json).data({"html": str(files.html), "json": str(files.json)}, f"report: {files.html}")


@app.command()
def resume(
    env: DefaultEnv,
    _yes: Annotated[bool, typer.Option("--yes", "-y", help="Ignored: resume never prompts.")] = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Resume the unfinished rollout.

    Waits up to 90 s for the lease of a dead process to expire.

    Example: trivet rollout resume production --probe 25 --workload pages
    """
    output = Output(json)
    environment = Environment.load(env)
    with environment.rotations() as rotations:
        # Fail before the probe places orders.
        rotations.check_open()
        ChangeCommand(environment, output, ProbeOptions(probe, contract)).run_rollout(rotations, Rotations.resume)


@app.command()
def abort(env: DefaultEnv, yes: Yes = False, json: Json = False) -> None:
    """Abort the rollout and return the current node to service as it is.

    If the rollout is still running, this asks it to stop and exits with 1. Run it again once it has stopped.

    Example: trivet rollout abort production
    """
    output = Output(json)
    environment = Environment.load(env)
    with environment.rotations() as rotations:
        rotations.check_open()
        output.confirm("Abort the rollout, and return the current node to service as it is?", yes)
        _abort(environment, output, rotations)


def _abort(environment: Environment, output: Output, rotations: Rotations) -> None:
    rollout = rotations.status()
    holder = str(rollout.get("held_by"))
    held_by_rollout = holder.startswith(f"{rollout['owner']} since ")
    if held_by_rollout:
        name = rotations.request_stop()
        output.event("stopping", text=f"asked {holder} to stop {name} at the next safe point")
    try:
        ChangeCommand(environment, output).run_rollout(rotations, Rotations.abort)
    except LeaseHeld:
        if not held_by_rollout:
            raise
        output.event("stopping", text="the rollout is still running: run abort again once it has stopped")
        raise typer.Exit(UNFINISHED) from None


@app.command()
def rollback(
    env: DefaultEnv, yes: Yes = False, probe: ProbeRate = 0.0, contract: ProbeWorkload = None, json: Json = False
) -> None:
    """Roll back the unfinished rollout on every node that it changed.

    Restarts and package updates cannot be rolled back: resume or abort them.

    Example: trivet rollout rollback production
    """
    output = Output(json)
    environment = Environment.load(env)
    with environment.rotations() as rotations:
        rotations.check_open()
        command = ChangeCommand(environment, output, ProbeOptions(probe, contract), yes=yes)
        command.ask("Roll back every node that the rollout changed?")
        command.run_rollout(rotations, Rotations.rollback)


def _format_status(env: str, rollout: dict[str, Any]) -> Parts:
    yield f"{rollout['change'].get('summary', '?')}: {label(rollout['state'])}"
    started = format_journal_time(rollout["began"])
    yield f"  journal {rollout['id']}, started {started} UTC, last run by {rollout['owner']}"
    yield f"  finished: {', '.join(rollout['finished']) or 'no node'}"
    if rollout["current"]:
        yield f"  current:  {rollout['current']}, step {label(rollout['step'])}"
    if rollout["remaining"]:
        yield f"  pending:  {', '.join(rollout['remaining'])}"
    errors = [line["error"] for line in rollout["lines"] if line["kind"] in ("failed", "halted")]
    if rollout["state"] == "halted" and errors:
        yield f"  halted:   {errors[-1]}"
    if rollout["held_by"]:
        yield f"  lease:    {rollout['held_by']}"
    elif rollout["state"] in ("running", "halted"):
        if rollout["state"] == "running":
            yield "  the lease is not held: the process that ran the rollout has exited"
        # Scaling is resumed with its own command.
        resume_command = rollout["change"].get("command")
        yield f"  next:     {resume_command or f'trivet rollout resume {env}   (or rollback, or abort)'}"
