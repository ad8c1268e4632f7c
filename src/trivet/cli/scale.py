# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet web scale-out`` and ``scale-in``: add and remove web nodes."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api._cli import SCALING_STEPS, machine_of, raise_if_refused
from trivet.api.types import ScalePlan, ScaleReport
from trivet.cli.arguments import DefaultEnv, Json, Yes
from trivet.cli.change import REFUSED, PlanOnly, show_refusals, stop_on_signals
from trivet.cli.output import Output, output_for
from trivet.cli.probe import ProbeOptions, ProbeRate, ProbeWorkload, run_with_probe
from trivet.cli.progress import print_event
from trivet.errors import InputError
from trivet.model.labels import label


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
    output = output_for(json)
    environment = Environment.load(env)
    make_plan = partial(environment.plan_scale_out, web, size=size, hosts=hosts)
    apply = partial(environment.scale_out, web, size=size, hosts=hosts)
    _run(environment, output, make_plan, apply, plan=plan, yes=yes, probe=ProbeOptions(probe, contract))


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
    output = output_for(json)
    environment = Environment.load(env)
    make_plan, apply = partial(environment.plan_scale_in, web), partial(environment.scale_in, web)
    _run(environment, output, make_plan, apply, plan=plan, yes=yes, probe=ProbeOptions(probe, contract))


def _parse_hosts(hosts: list[str]) -> dict[str, str]:
    """Parse ``NAME=ADDRESS`` values into addresses by name."""
    addresses: dict[str, str] = {}
    for text in hosts:
        name, equals, address = text.partition("=")
        if not (name and equals and address):
            raise InputError(f"--host {text}: must be NAME=ADDRESS, such as shop-web-1=192.0.2.31")
        if name in addresses:
            raise InputError(f"--host {text}: {name} is given twice")
        addresses[name] = address
    return addresses


def _run(
    environment: Environment,
    output: Output,
    make_plan: Callable[..., ScalePlan],
    apply: Callable[..., ScaleReport],
    *,
    plan: bool,
    yes: bool,
    probe: ProbeOptions,
) -> None:
    """Show the plan, prompt, scale, and print the result."""
    if output.json and not (plan or yes):
        raise InputError("--json disables prompts: add --yes, or --plan to preview")
    scale_plan = make_plan(listener=lambda event: print_event(output, event))
    if plan or not yes:
        show_plan(output, scale_plan)
    if plan:
        raise typer.Exit(REFUSED if scale_plan.refusals else 0)
    # Fail before the probe places orders.
    raise_if_refused(scale_plan)
    if not yes:
        typer.confirm(probe.with_order_warning(environment, "Proceed?"), abort=True)
    with stop_on_signals(output, after_step=True) as stop:
        run_with_probe(
            environment,
            output,
            probe,
            lambda listener: apply(listener=listener, plan=scale_plan, stop=stop),
            listener=lambda event: print_event(output, event),
            show=show_report,
        )


def show_plan(output: Output, plan: ScalePlan) -> None:
    if output.json:
        output.data(plan.to_dict())
        return
    resuming = ", resuming an earlier run" if plan.continued else ""
    output.print(f"{plan.environment}: {plan.kind} of {len(plan.nodes)} web nodes{resuming}:")
    for node in plan.nodes:
        output.print(f"  {node.name}{f' at {node.address}' if node.address else ''} ({machine_of(node, plan.size)})")
    for step in plan.steps:
        output.print(f"  {label(step):<20} {SCALING_STEPS[step]}")
    show_refusals(output, plan.refusals)


def show_report(output: Output, report: ScaleReport) -> None:
    """Print the duration of each step."""
    if output.json:
        output.data({"event": "done", "seconds": round(report.seconds, 1), "journal": str(report.journal),
                     "nodes": report.plan.names, "steps": report.steps})  # fmt: skip
        return
    table = Table("step", "seconds", title=f"{report.plan.kind} of {', '.join(report.plan.names)}")
    for step, seconds in report.steps.items():
        table.add_row(label(step), f"{seconds:.1f}")
    table.add_row("total", f"{report.seconds:.1f}")
    output.print(table)
