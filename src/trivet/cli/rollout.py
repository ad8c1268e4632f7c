# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet rollout``: inspect, resume, abort and roll back rollouts."""

from __future__ import annotations

from typing import Annotated, Any

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api.types import Rotations
from trivet.cli.arguments import DefaultEnv, Json, Yes
from trivet.cli.change import run_rollout, stop_on_signals
from trivet.cli.output import Output, format_journal_time, output_for
from trivet.cli.probe import ProbeOptions, ProbeRate, ProbeWorkload
from trivet.errors import InputError, LeaseHeld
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
    output = output_for(json)
    rollout = Environment.load(env).rotations().status()
    if json:
        output.data(rollout)
    elif not rollout:
        output.print("no rollouts yet")
    else:
        _show_status(output, env, rollout)
    raise typer.Exit(UNFINISHED if rollout.get("state") in ("running", "halted") else 0)


@app.command()
def history(env: DefaultEnv, json: Json = False) -> None:
    """List past rollouts, newest first.

    Example: trivet rollout history production
    """
    output = output_for(json)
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
    output = output_for(json)
    files = Environment.load(env).rotations().report(journal)
    if json:
        output.data({"html": str(files.html), "json": str(files.json)})
    else:
        output.print(f"report: {files.html}")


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
    output = output_for(json)
    environment = Environment.load(env)
    with environment.rotations() as rotations:
        # Fail before the probe places orders.
        rotations.check_open()
        with stop_on_signals(output) as stop:
            run_rollout(environment, output, rotations, Rotations.resume, stop, ProbeOptions(probe, contract))


@app.command()
def abort(env: DefaultEnv, yes: Yes = False, json: Json = False) -> None:
    """Abort the rollout and return the current node to service as it is.

    If the rollout is still running, this asks it to stop and exits with 1. Run it again once it has stopped.

    Example: trivet rollout abort production
    """
    output = output_for(json)
    environment = Environment.load(env)
    with environment.rotations() as rotations:
        rotations.check_open()
        _confirm(output, yes, "Abort the rollout, and return the current node to service as it is?")
        _abort(environment, output, rotations)


def _abort(environment: Environment, output: Output, rotations: Rotations) -> None:
    rollout = rotations.status()
    holder = str(rollout.get("held_by"))
    held_by_rollout = holder.startswith(f"{rollout['owner']} since ")
    if held_by_rollout:
        name = rotations.request_stop()
        output.event("stopping", text=f"asked {holder} to stop {name} at the next safe point")
    try:
        with stop_on_signals(output) as stop:
            run_rollout(environment, output, rotations, Rotations.abort, stop)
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
    output = output_for(json)
    environment = Environment.load(env)
    with environment.rotations() as rotations:
        rotations.check_open()
        probe_options = ProbeOptions(probe, contract)
        _confirm(
            output, yes, probe_options.with_order_warning(environment, "Roll back every node that the rollout changed?")
        )
        with stop_on_signals(output) as stop:
            run_rollout(environment, output, rotations, Rotations.rollback, stop, probe_options)


def _confirm(output: Output, yes: bool, question: str) -> None:
    if yes:
        return
    if output.json:
        raise InputError("--json disables prompts: add --yes")
    typer.confirm(question, abort=True)


def _show_status(output: Output, env: str, rollout: dict[str, Any]) -> None:
    output.print(f"{rollout['change'].get('summary', '?')}: {label(rollout['state'])}")
    started = format_journal_time(rollout["began"])
    output.print(f"  journal {rollout['id']}, started {started} UTC, last run by {rollout['owner']}")
    output.print(f"  finished: {', '.join(rollout['finished']) or 'no node'}")
    if rollout["current"]:
        output.print(f"  current:  {rollout['current']}, step {label(rollout['step'])}")
    if rollout["remaining"]:
        output.print(f"  pending:  {', '.join(rollout['remaining'])}")
    errors = [line["error"] for line in rollout["lines"] if line["kind"] in ("failed", "halted")]
    if rollout["state"] == "halted" and errors:
        output.print(f"  halted:   {errors[-1]}")
    if rollout["held_by"]:
        output.print(f"  lease:    {rollout['held_by']}")
    elif rollout["state"] in ("running", "halted"):
        if rollout["state"] == "running":
            output.print("  the lease is not held: the process that ran the rollout has exited")
        # Scaling is resumed with its own command.
        resume_command = rollout["change"].get("command")
        output.print(f"  next:     {resume_command or f'trivet rollout resume {env}   (or rollback, or abort)'}")
