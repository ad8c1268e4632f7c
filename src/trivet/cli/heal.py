# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet agent``, ``trivet activity events``, ``trivet recover``: the environment that repairs itself, and its operator."""

from __future__ import annotations

import time
from typing import Annotated

import typer
from rich.table import Table
from rich.text import Text

from trivet.api import Environment
from trivet.api._cli import RECOVERABLE_SERVICES, run_owner
from trivet.api.types import AgentsResult, Recovery, RecoveryPlan, Timeline
from trivet.cli.arguments import Env, OnlyEnv
from trivet.cli.output import Output, output_for
from trivet.errors import TrivetError
from trivet.user_input import duration

Json = Annotated[bool, typer.Option("--json", help="JSON instead of text.")]
LEFT_EXIT_CODE = 1

app = typer.Typer(no_args_is_help=True, help="The agents that repair an environment: pause and resume them.")


@app.command()
def pause(
    env: OnlyEnv,
    length: Annotated[str, typer.Option("--for", help="Until they resume by themselves: 90s, 15m, 2h, 1d.")] = "1h",
    owner: Annotated[str | None, typer.Option(help="Who pauses; by default you and this machine.")] = None,
    json: Json = False,
) -> None:
    """Have the agents repair nothing for a time, before you work on the nodes by hand. They go on to watch.

    Example: trivet agent pause production --for 30m
    """
    output = output_for(json)
    answer = Environment.load(env).pause_agents(owner or run_owner(), duration(length))
    _show_answer(output, answer, "paused")


@app.command()
def resume(env: OnlyEnv, json: Json = False) -> None:
    """Have the agents repair again.

    Example: trivet agent resume production
    """
    _show_answer(output_for(json), Environment.load(env).resume_agents(run_owner()), "repairs again")


def _show_answer(output: Output, answer: AgentsResult, word: str) -> None:
    """What the agents said.

    Raises:
        TrivetError: not all did it.
    """
    if output.json:
        output.data(answer.to_dict())
    for name, until in answer.done.items() if not output.json else ():
        output.print(f"{name}: {word}" + (f" until {_moment(until)} UTC" if until else ""))
    if answer.problems:
        raise TrivetError("; ".join(answer.problems.values()))


def events(
    env: OnlyEnv,
    since: Annotated[str, typer.Option(help="How far back: 90s, 15m, 2h, 7d.")] = "1d",
    json: Json = False,
) -> None:
    """Show one timeline of all nodes: failures, what the agents decided and did, and the steps of rolling changes.

    Exit code 0; 2 when a node did not answer: then its events are missing.

    Example: trivet activity events production --since 2h
    """
    output = output_for(json)
    timeline = Environment.load(env).events(time.time() - duration(since))
    if json:
        output.data(timeline.to_dict())
    else:
        output.print(_timeline(timeline) if timeline.events else f"nothing happened in the last {since}")
    if timeline.silent:
        raise TrivetError("events are missing: " + "; ".join(timeline.silent.values()))


def _timeline(timeline: Timeline) -> Table:
    table = Table("at (UTC)", "node", "what")
    table.add_column("", overflow="fold")
    for event in timeline.events:
        cells = (_moment(float(event["at"])), str(event["node"]), str(event["kind"]), str(event["text"]))
        table.add_row(*map(Text, cells))
    return table


def recover(
    env: Env,
    service: Annotated[
        str | None, typer.Argument(metavar="|".join(RECOVERABLE_SERVICES), help="One service; all by default.")
    ] = None,
    plan: Annotated[bool, typer.Option("--plan", help="Only show what would be done, with the evidence.")] = False,
    json: Json = False,
) -> None:
    """Repair now what the agents would repair, by their rules, under the environment's lease.

    Exit code 0: nothing is left to repair; 1: with --plan, there is something; 2: a human has to decide, or it failed.

    Example: trivet recover production database --plan
    """
    output = output_for(json)
    environment = Environment.load(env)
    if plan:
        found = environment.plan_recovery(service)
        _show_plan(output, found)
        if found.silent:
            raise TrivetError("; ".join(f"{name}: {why}" for name, why in found.silent.items()))
        raise typer.Exit(LEFT_EXIT_CODE if found.steps else 0)
    done = environment.recover(service, tell=lambda text: output.event("progress", text=text))
    _show_done(output, done)
    if done.left:
        first = next((step for step in done.left if step.next_command), done.left[0])
        raise TrivetError(f"{first.node}: {first.reason}", first.next_command or f"trivet status {env}")


def _show_plan(output: Output, found: RecoveryPlan) -> None:
    if output.json:
        output.data(found.to_dict())
        return
    if not found.steps:
        output.print(f"{found.environment}: nothing to recover")
    for step in found.steps:
        does = " ".join(("trivet-agent", *step.order)) if step.order else "waits" if step.waits else "a human decides"
        output.print(Text(f"{step.node}: {step.reason.splitlines()[0]}: {does}"))
        if step.next_command and not step.order:
            output.print(Text(f"  next: {step.next_command}"))
    if found.election:
        output.print(Text(f"\nGalera: {found.election['outcome']}: {found.election['reason']}"))
        output.print(Text(str(found.election["evidence"])))


def _show_done(output: Output, done: Recovery) -> None:
    if output.json:
        output.event("recovered", **done.to_dict())
        return
    for line in done.done or ("nothing was to be done",):
        output.print(Text(line))
    output.print(", ".join(f"{service}: {state}" for service, state in done.states.items()))


def _moment(seconds: float) -> str:
    return time.strftime("%m-%d %H:%M:%S", time.gmtime(seconds))
