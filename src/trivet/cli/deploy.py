# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet deploy``, ``redeploy``, ``rollback`` and ``release list``."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api._cli import DEPLOY_STEPS, DEPLOY_TIMEOUT_SECONDS, raise_if_refused
from trivet.api.types import DeployPlan, DeployReport, PreparedDeploy
from trivet.cli.arguments import DefaultEnv, Env, Json, Yes
from trivet.cli.change import REFUSED, PlanOnly, show_refusals, stop_on_signals
from trivet.cli.output import Output, output_for
from trivet.cli.probe import ProbeOptions, ProbeRate, ProbeWorkload, run_with_probe
from trivet.cli.progress import log_listener, print_event
from trivet.errors import InputError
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
    the database. A failure before the switch is rolled back.

    Example: trivet deploy production ~/shop --probe 20 --workload pages
    """
    environment = Environment.load(env)
    output = output_for(json)
    probe_options = ProbeOptions(probe, contract, DEPLOY_TIMEOUT_SECONDS)
    if json and not (plan or yes or resume):
        raise InputError("--json disables prompts: add --yes, or --plan to preview")
    if resume:
        environment.check_interrupted_deploy()
        _run(environment, output, environment.resume_deploy, probe_options)
        return
    with environment.prepare_deploy(
        what,
        application=application,
        release=release,
        full=full,
        leave_data=leave_data,
        listener=log_listener(output, "log"),
    ) as prepared:
        _confirm_and_apply(environment, output, prepared, probe_options, plan=plan, yes=yes)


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
    output = output_for(json)
    probe_options = ProbeOptions(probe, contract, DEPLOY_TIMEOUT_SECONDS)
    if json and not (plan or yes):
        raise InputError("--json disables prompts: add --yes, or --plan to preview")
    with environment.prepare_deploy(None, full=full, listener=log_listener(output, "log")) as prepared:
        _confirm_and_apply(environment, output, prepared, probe_options, plan=plan, yes=yes)


def _confirm_and_apply(
    environment: Environment,
    output: Output,
    prepared: PreparedDeploy,
    probe_options: ProbeOptions,
    *,
    plan: bool,
    yes: bool,
) -> None:
    if plan or not yes:
        show_plan(output, prepared.plan)
    if plan:
        raise typer.Exit(REFUSED if prepared.plan.refusals else 0)
    # Fail before the probe places orders.
    raise_if_refused(prepared.plan)
    if not yes:
        typer.confirm(probe_options.with_order_warning(environment, "Proceed?"), abort=True)
    _run(environment, output, prepared.apply, probe_options)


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
    output = output_for(json)
    probe_options = ProbeOptions(probe, contract, DEPLOY_TIMEOUT_SECONDS)
    if json and not yes:
        raise InputError("--json disables prompts: add --yes")
    if not yes:
        question = f"Roll {environment.name} back to {instance or 'the previous release'}?"
        typer.confirm(probe_options.with_order_warning(environment, question), abort=True)
    _run(environment, output, partial(environment.rollback, instance), probe_options)


def list_releases(env: DefaultEnv, json: Json = False) -> None:
    """List the releases on each node.

    Example: trivet release list production
    """
    environment = Environment.load(env)
    output = output_for(json)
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


def _run(
    environment: Environment, output: Output, work: Callable[..., DeployReport], probe_options: ProbeOptions
) -> None:
    with stop_on_signals(output, after_step=True) as stop:
        run_with_probe(
            environment,
            output,
            probe_options,
            lambda listener: work(listener=listener, stop=stop),
            listener=lambda event: print_event(output, event),
            show=show_times,
        )


def show_plan(output: Output, plan: DeployPlan) -> None:
    if output.json:
        output.data(plan.to_dict())
        return
    output.print(f"{plan.environment}: {plan.purpose} on {', '.join(plan.nodes)}, hooks on {plan.hook_node}:")
    for step in plan.steps:
        output.print(f"  {label(step):<17} {DEPLOY_STEPS[step]}")
    for warning in plan.warnings:
        output.print(f"note: {warning}")
    show_refusals(output, plan.refusals)


def show_times(output: Output, report: DeployReport) -> None:
    if output.json:
        output.data({"event": "done", **report.to_dict()})
        return
    table = Table("step", "seconds", title=f"{report.plan.purpose} ({report.seconds:.0f} s)")
    for step, seconds in report.steps.items():
        table.add_row(label(step), f"{seconds:.1f}")
    output.print(table)
    held = "no requests were held" if report.held_seconds is None else f"held requests for {report.held_seconds:.1f} s"
    output.print(f"{report.plan.instance} is active; {held}")
    for node, reason in report.lost.items():
        output.print(f"note: {node} became unreachable ({reason}); it will activate the release when it is back")
