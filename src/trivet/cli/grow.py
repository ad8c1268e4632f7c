# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet grow``: from one node to three."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api.types import GrowPlan, GrowReport, GrowRequest
from trivet.cli.arguments import DefaultEnv, Json, PlanOnly, Yes
from trivet.cli.change import ChangeCommand, format_refusals, steps_table
from trivet.cli.output import Output, Parts
from trivet.cli.probe import ProbeOptions, ProbeRate, ProbeWorkload
from trivet.errors import InputError


def grow(
    env: DefaultEnv,
    node: Annotated[
        list[str] | None,
        typer.Option(metavar="HOST[=PRIVATE]", help="SSH host, and private IPv4 address if different. Twice."),
    ] = None,
    gateway: Annotated[
        list[str] | None, typer.Option(metavar="ADDRESS", help="Unused address in the nodes' network. Three times.")
    ] = None,
    balancer: Annotated[
        list[str] | None, typer.Option(metavar="ADDRESS", help="Your load balancer's address, instead of --gateway.")
    ] = None,
    balancer_network: Annotated[
        list[str] | None, typer.Option(metavar="CIDR", help="Source network of that load balancer.")
    ] = None,
    skip_backup: Annotated[bool, typer.Option("--skip-backup", help="Do not create and verify a backup.")] = False,
    resume: Annotated[bool, typer.Option("--resume", help="Finish an interrupted run.")] = False,
    abort: Annotated[bool, typer.Option("--abort", help="Return to one node after an interrupted run.")] = False,
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Grow from one node to three, without downtime.

    The new machines need plain Debian and the first node's SSH login; at Hetzner, omit all addresses. The inventory is
    updated. The former address keeps serving; change your DNS records afterwards.

    Example: trivet grow shop --node 10.0.0.12 --node 10.0.0.13
    --gateway 10.0.0.21 --gateway 10.0.0.22 --gateway 10.0.0.23
    """
    request = GrowRequest(node or (), gateway or (), balancer or (), balancer_network or (), skip_backup)
    if (resume or abort) and ((resume and abort) or request != GrowRequest() or plan or probe):
        raise InputError("--resume and --abort take no other option than --yes and --json", "trivet grow --help")
    environment = Environment.load(env)
    command = ChangeCommand(environment, Output(json), ProbeOptions(probe, contract), plan, yes)
    show = partial(_show_report, environment)
    command.check_prompt()
    if resume or abort:
        command.ask(f"{'Resume' if resume else 'Abort'} the growth of {environment.name}?")
        command.run(environment.resume_grow if resume else environment.abort_grow, show)
        return
    planned = environment.plan_grow(request)
    command.confirm(planned, _format_plan(planned))
    command.run(partial(environment.grow, request, plan=planned), show)


def _format_plan(plan: GrowPlan) -> Parts:
    yield f"{plan.environment}: grow to three nodes, at {', '.join(plan.addresses)}:"
    for node in plan.nodes:
        yield f"  {node.name} at {node.address}"
    if plan.backup:
        yield f"  {'backup':<14} create and verify a backup"
    for step in plan.steps:
        yield f"  {step:<14} {plan.what_happens(step)}"
    for warning in plan.warnings:
        yield f"note: {warning}"
    yield from format_refusals(plan.refusals)


def _show_report(environment: Environment, output: Output, report: GrowReport) -> None:
    plan = report.plan
    if output.json:
        result = {"nodes": plan.names, "addresses": [] if report.aborted else plan.addresses, "steps": report.steps}
        summary = {"seconds": round(report.seconds, 1), "journal": str(report.journal), "aborted": report.aborted}
        output.data({"event": "done", **summary, **result})
        return
    table = steps_table(report.steps, plan.purpose)
    table.add_row("total", f"{report.seconds:.1f}")
    output.print(table)
    if report.aborted:
        if environment.description.provider != "hetzner":
            output.print(f"{' and '.join(plan.names)} may hold copies of the shop's data: reinstall or delete them")
        return
    restart = f"trivet node restart {environment.label}"
    if plan.variables:
        output.print(f"next: point {', '.join(environment.description.domains)} to {', '.join(plan.addresses)}")
    output.print(f"then, once the former address gets no requests: {restart}" if plan.variables else f"next: {restart}")
