# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet deploy``, ``redeploy``, ``rollback`` and ``release list``."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api._cli import DEPLOY_STEPS, DEPLOY_TIMEOUT_SECONDS
from trivet.api.types import DeployPlan, DeployReport
from trivet.cli.arguments import DefaultEnv, Env, Json, PlanOnly, Yes
from trivet.cli.change import ChangeCommand, format_refusals, steps_table
from trivet.cli.output import Output, Parts
from trivet.cli.probe import ProbeOptions, ProbeRate, ProbeWorkload
from trivet.cli.progress import log_listener
from trivet.model.labels import label

Full = Annotated[
    bool,
    typer.Option("--full", help="Make ece-tools run setup:upgrade and deploy static content. Holds requests."),
]


def deploy(
    env: Env,
    what: Annotated[
        str, typer.Argument(metavar="[DIR|REF]", help="Project directory, or commit of this repository.")
    ] = ".",
    application: Annotated[str, typer.Option(help="Only this application.")] = "",
    release: Annotated[str, typer.Option(metavar="ID", help="Deploy this existing release.")] = "",
    leave_data: Annotated[
        bool,
        typer.Option("--leave-data", help="Deploy even if databases or mounts of the active release become unused."),
    ] = False,
    resume: Annotated[bool, typer.Option("--resume", help="Resume an interrupted deploy.")] = False,
    full: Full = False,
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Build a release and deploy it without downtime.

    The new release is started and warmed up alongside the active one. Requests are held only if the deploy hook changes
    the database. A failure before the switch is rolled back. An unchanged project is skipped.

    Example: trivet deploy production ~/shop --probe 20 --workload pages
    """
    environment = Environment.load(env)
    output = Output(json)
    command = ChangeCommand(environment, output, ProbeOptions(probe, contract, DEPLOY_TIMEOUT_SECONDS), plan, yes)
    if resume:
        environment.check_interrupted_deploy()
        command.run(environment.resume_deploy, show_times)
        return
    command.check_prompt()
    with environment.prepare_deploy(
        what,
        application=application,
        release=release,
        full=full,
        leave_data=leave_data,
        listener=log_listener(output, "log"),
    ) as prepared:
        if plan or probe or not prepared.plan.unchanged:
            command.confirm(prepared.plan, _format_plan(prepared.plan))
        command.run(prepared.apply, show_times)


def redeploy(
    env: DefaultEnv,
    full: Full = False,
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Deploy the active release again, with the current variables.

    Runs the hooks, but no build.

    Example: trivet redeploy production
    """
    environment = Environment.load(env)
    output = Output(json)
    command = ChangeCommand(environment, output, ProbeOptions(probe, contract, DEPLOY_TIMEOUT_SECONDS), plan, yes)
    command.check_prompt()
    with environment.prepare_deploy(None, full=full, listener=log_listener(output, "log")) as prepared:
        command.confirm(prepared.plan, _format_plan(prepared.plan))
        command.run(prepared.apply, show_times)


def rollback(
    env: Env,
    instance: Annotated[str, typer.Argument(metavar="[INSTANCE]", help="Instance from `trivet release list`.")] = "",
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Activate the previous release, or undo an interrupted deploy.

    No hook runs, and the database is not changed.

    Example: trivet rollback production --probe 20 --workload pages
    """
    environment = Environment.load(env)
    command = ChangeCommand(environment, Output(json), ProbeOptions(probe, contract, DEPLOY_TIMEOUT_SECONDS), yes=yes)
    command.ask(f"Roll {environment.name} back to {instance or 'the previous release'}?")
    command.run(partial(environment.rollback, instance), show_times)


def list_releases(env: DefaultEnv, json: Json = False) -> None:
    """List the releases on each node.

    Example: trivet release list production
    """
    environment = Environment.load(env)
    output = Output(json)
    releases = environment.releases()
    if json:
        output.data({"nodes": releases})
        return
    table = Table("node", "instance", "state", title=f"releases of {environment.name}")
    for node, item in releases.items():
        for name, is_running in sorted(item["instances"].items()):
            is_active = name == item["current"]
            table.add_row(node, name, "active" if is_active else "running" if is_running else "stopped")
        if not item["instances"]:
            table.add_row(node, "-", "none yet")
    output.print(table)


def _describe_unchanged(plan: DeployPlan) -> str:
    return (
        f"nothing to deploy: {plan.instance} is active, with the same code, variables and settings\n"
        f"to run the hooks again: trivet redeploy {plan.label}"
    )


def _format_plan(plan: DeployPlan) -> Parts:
    if plan.unchanged:
        yield _describe_unchanged(plan)
        return
    yield f"{plan.environment}: {plan.purpose} on {', '.join(plan.nodes)}, hooks on {plan.hook_node}:"
    for step in plan.steps:
        yield f"  {label(step):<17} {DEPLOY_STEPS[step]}"
    for warning in plan.warnings:
        yield f"note: {warning}"
    yield from format_refusals(plan.refusals)


def show_times(output: Output, report: DeployReport) -> None:
    if output.json:
        output.data({"event": "done", **report.to_dict()})
        return
    if report.plan.unchanged:
        output.print(_describe_unchanged(report.plan))
        return
    output.print(steps_table(report.steps, f"{report.plan.purpose} ({report.seconds:.0f} s)"))
    held = "no requests were held" if report.held_seconds is None else f"held requests for {report.held_seconds:.1f} s"
    output.print(f"{report.plan.instance} is active; {held}")
    for node, reason in report.lost.items():
        output.print(f"note: {node} became unreachable ({reason}); it will activate the release when it is back")
