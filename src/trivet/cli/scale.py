# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet web``: add and remove web nodes, on request or to match the load."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api._cli import SCALING_STEPS, machine_of
from trivet.api.types import ScalePlan, ScaleReport, StopRequest
from trivet.cli.arguments import DefaultEnv, Json, PlanOnly, Yes
from trivet.cli.change import ChangeCommand, format_refusals, steps_table, stop_on_signals
from trivet.cli.output import Output, Parts
from trivet.cli.probe import ProbeOptions, ProbeRate, ProbeWorkload
from trivet.cli.progress import event_listener
from trivet.errors import InputError, TrivetError
from trivet.model.labels import label

INTERVAL_SECONDS = 30


def scale_out(
    env: DefaultEnv,
    web: Annotated[int, typer.Option(help="Number of web nodes to add.")],
    size: Annotated[
        str | None,
        typer.Option(help="6, 12, 24, 48 or 96. Default: the environment's size."),
    ] = None,
    host: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME=ADDRESS",
            help="Use an existing Debian machine instead of the provider. Repeatable.",
        ),
    ] = None,
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Add web nodes (nginx and PHP-FPM) without downtime.

    A node gets traffic only after it has served a real page. Web nodes are recorded in web-nodes.yml: keep that file
    with the inventory. To resume an unfinished run, repeat the command; to undo it, use scale-in.

    Example: trivet web scale-out production --web 2 --plan
    """
    hosts = _parse_hosts(host or [])
    environment = Environment.load(env)
    make_plan = partial(environment.plan_scale_out, web, size=size, hosts=hosts)
    apply = partial(environment.scale_out, web, size=size, hosts=hosts)
    _run(ChangeCommand(environment, Output(json), ProbeOptions(probe, contract), plan, yes), make_plan, apply)


def scale_in(
    env: DefaultEnv,
    web: Annotated[int, typer.Option(help="Number of web nodes to remove, newest first.")],
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Drain and remove web nodes without downtime.

    Nodes of an unfinished scale-out are removed first. A machine added with --host is kept, with its services stopped.
    To resume an unfinished run, repeat the command.

    Example: trivet web scale-in production --web 1 --plan
    """
    environment = Environment.load(env)
    make_plan, apply = partial(environment.plan_scale_in, web), partial(environment.scale_in, web)
    _run(ChangeCommand(environment, Output(json), ProbeOptions(probe, contract), plan, yes), make_plan, apply)


def _parse_hosts(hosts: list[str]) -> dict[str, str]:
    addresses: dict[str, str] = {}
    for text in hosts:
        name, equals, address = text.partition("=")
        if not (name and equals and address):
            raise InputError(f"--host {text}: must be NAME=ADDRESS, such as shop-web-1=192.0.2.31")
        if name in addresses:
            raise InputError(f"--host {text}: {name} is given twice")
        addresses[name] = address
    return addresses


def _run(command: ChangeCommand, make_plan: Callable[..., ScalePlan], apply: Callable[..., ScaleReport]) -> None:
    command.check_prompt()
    plan = make_plan(listener=event_listener(command.output))
    command.confirm(plan, _format_plan(plan))
    command.run(partial(apply, plan=plan), show_report)


def _format_plan(plan: ScalePlan) -> Parts:
    resuming = ", resuming an earlier run" if plan.continued else ""
    yield f"{plan.environment}: {plan.kind} of {len(plan.nodes)} web nodes{resuming}:"
    for node in plan.nodes:
        yield f"  {node.name}{f' at {node.address}' if node.address else ''} ({machine_of(node, plan.size)})"
    for step in plan.steps:
        yield f"  {label(step):<20} {SCALING_STEPS[step]}"
    yield from format_refusals(plan.refusals)


def show_report(output: Output, report: ScaleReport) -> None:
    if output.json:
        output.data({"event": "done", "seconds": round(report.seconds, 1), "journal": str(report.journal),
                     "nodes": report.plan.names, "steps": report.steps})  # fmt: skip
        return
    table = steps_table(report.steps, f"{report.plan.kind} of {', '.join(report.plan.names)}")
    table.add_row("total", f"{report.seconds:.1f}")
    output.print(table)


def autoscale(
    env: DefaultEnv,
    plan: Annotated[bool, typer.Option("--plan", help="Only show the decision.")] = False,
    watch: Annotated[bool, typer.Option("--watch", help=f"Repeat every {INTERVAL_SECONDS} s.")] = False,
    json: Json = False,
) -> None:
    """Scale the web nodes to the load, without prompting.

    Uses the PHP worker and CPU load, now and at this time in the last two weeks, within the limits of
    trivet_autoscale. Skips scaling during another change. Run it with --watch as a service on a machine that has the
    provider's credentials.

    Example: trivet web autoscale production --plan
    """
    output = Output(json)
    if not watch:
        with stop_on_signals(output, after_step=True) as stop:
            _scale_once(env, output, stop, plan=plan)
        return
    Environment.load(env).check_autoscale()
    with stop_on_signals(output, after_step=True) as stop:
        while not stop.by:
            try:
                _scale_once(env, output, stop, plan=plan)
            except TrivetError as error:
                if stop.by:
                    raise
                output.event("failed", style="red", text=error.message, next_command=error.next_command)
            next_check = time.monotonic() + INTERVAL_SECONDS
            while not stop.by and time.monotonic() < next_check:
                time.sleep(0.2)


def _scale_once(env: str, output: Output, stop: StopRequest, *, plan: bool) -> None:
    environment = Environment.load(env)
    decision = environment.plan_autoscale()
    if output.json:
        output.event("decided", **decision.to_dict())
    else:
        change = "keep" if decision.wanted == decision.web_nodes else "scale to"
        output.print(
            f"{environment.label}: {'would' if plan else 'will'} {change} {decision.wanted} web nodes "
            f"(now {decision.web_nodes}): {decision.reason}"
        )
    if not plan:
        environment.autoscale(decision, listener=event_listener(output), stop=stop)
