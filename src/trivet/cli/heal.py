# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet agent``, ``trivet activity events`` and ``trivet recover``: control and inspect automatic repairs."""

from __future__ import annotations

import time
from typing import Annotated

import typer
from rich.table import Table
from rich.text import Text

from trivet.api import Environment
from trivet.api._cli import RECOVERABLE_SERVICES, run_owner
from trivet.api.types import AgentsResult, Recovery, RecoveryPlan, Timeline
from trivet.cli.arguments import DefaultEnv, Env, Json
from trivet.cli.output import Output, Parts, format_short_time
from trivet.errors import TrivetError
from trivet.model.labels import label
from trivet.user_input import parse_duration

REPAIRS_PENDING = 1

app = typer.Typer(no_args_is_help=True, help="Pause and resume automatic repairs.")


@app.command()
def pause(
    env: DefaultEnv,
    length: Annotated[str, typer.Option("--for", help="Duration: 90s, 15m, 2h, 1d.")] = "1h",
    owner: Annotated[str | None, typer.Option(help="Default: your user and host.")] = None,
    json: Json = False,
) -> None:
    """Pause automatic repairs before manual work on the nodes.

    Health checks continue.

    Example: trivet agent pause production --for 30m
    """
    result = Environment.load(env).pause_agents(owner or run_owner(), parse_duration(length))
    _show_agent_results(Output(json), result, "paused")


@app.command()
def resume(env: DefaultEnv, json: Json = False) -> None:
    """Resume automatic repairs.

    Example: trivet agent resume production
    """
    _show_agent_results(Output(json), Environment.load(env).resume_agents(run_owner()), "resumed")


def _show_agent_results(output: Output, result: AgentsResult, outcome: str) -> None:
    """Print each agent's result, and fail if any of them failed."""
    ends = {name: f" until {format_short_time(until)} UTC" if until else "" for name, until in result.done.items()}
    output.data(result.to_dict(), (f"{name}: {outcome}{end}" for name, end in ends.items()))
    if result.problems:
        raise TrivetError("; ".join(result.problems.values()))


def events(
    env: DefaultEnv,
    since: Annotated[str, typer.Option(help="Period: 90s, 15m, 2h, 7d.")] = "1d",
    json: Json = False,
) -> None:
    """Show a timeline of failures, repairs and rollout steps.

    Example: trivet activity events production --since 2h
    """
    timeline = Environment.load(env).events(time.time() - parse_duration(since))
    text = _format_timeline(timeline) if timeline.events else f"no events in the last {since}"
    Output(json).data(timeline.to_dict(), text)
    if timeline.silent:
        raise TrivetError("events are missing: " + "; ".join(timeline.silent.values()))


def _format_timeline(timeline: Timeline) -> Parts:
    table = Table("time (UTC)", "node", "event", "")
    for event in timeline.events:
        text = str(event["text"])
        if "journal" in event:
            step, colon, message = text.partition(": ")
            text = f"{label(step)}{colon}{message}"
        cells = (format_short_time(float(event["at"])), str(event["node"]), str(event["kind"]), text)
        table.add_row(*map(Text, cells))
    yield table


def recover(
    env: Env,
    service: Annotated[
        str | None, typer.Argument(metavar="|".join(RECOVERABLE_SERVICES), help="Default: all services.")
    ] = None,
    plan: Annotated[bool, typer.Option("--plan", help="Only show the plan and its evidence.")] = False,
    json: Json = False,
) -> None:
    """Run the agents' repair rules now, under the lease.

    Example: trivet recover production database --plan
    """
    output = Output(json)
    environment = Environment.load(env)
    if plan:
        recovery_plan = environment.plan_recovery(service)
        output.data(recovery_plan.to_dict(), _format_plan(recovery_plan))
        if recovery_plan.silent:
            raise TrivetError("; ".join(f"{name}: {reason}" for name, reason in recovery_plan.silent.items()))
        raise typer.Exit(REPAIRS_PENDING if recovery_plan.steps else 0)
    recovery = environment.recover(service, tell=lambda text: output.event("progress", text=text))
    _show_recovery(output, recovery)
    if recovery.left:
        first = next((step for step in recovery.left if step.next_command), recovery.left[0])
        raise TrivetError(f"{first.node}: {first.reason}", first.next_command or f"trivet status {env}")


def _format_plan(plan: RecoveryPlan) -> Parts:
    if not plan.steps:
        yield f"{plan.environment}: nothing to recover"
    for step in plan.steps:
        action = (
            " ".join(("trivet-agent", *step.order)) if step.order else "waiting" if step.waits else "needs an operator"
        )
        yield Text(f"{step.node}: {step.reason.splitlines()[0]}: {action}")
        if step.next_command and not step.order:
            yield Text(f"  next: {step.next_command}")
    if plan.election:
        yield Text(f"\nGalera: {plan.election['outcome']}: {plan.election['reason']}")
        yield Text(str(plan.election["evidence"]))


def _show_recovery(output: Output, recovery: Recovery) -> None:
    if output.json:
        output.event("recovered", **recovery.to_dict())
        return
    for line in recovery.done or ("nothing to repair",):
        output.print(Text(line))
    output.print(", ".join(f"{service}: {state}" for service, state in recovery.states.items()))
