# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet deploy``, ``rollback`` and ``releases``: an application goes live while customers go on."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api._cli import DEPLOY_STEPS, DEPLOY_TIMEOUT_SECONDS, refuse
from trivet.api.types import DeployPlan, DeployReport, PreparedDeploy
from trivet.cli.arguments import Env, Json, OnlyEnv, Yes
from trivet.cli.change import REFUSED, PlanOnly, show_refusals, stoppable
from trivet.cli.output import Output, output_for
from trivet.cli.probe import ProbeContract, ProbeOptions, ProbeRate, beside_probe
from trivet.cli.progress import lines, tell
from trivet.errors import InputError

Full = Annotated[
    bool,
    typer.Option(
        "--full", help="Have ece-tools run setup:upgrade and make static content in any case. Requests wait meanwhile."
    ),
]


def deploy(
    env: Env,
    what: Annotated[
        str, typer.Argument(metavar="[DIR|REF]", help="Folder of the project, or a commit of the repository here.")
    ] = ".",
    application: Annotated[
        str, typer.Option(help="One application of the project alone. By default all of them go live together.")
    ] = "",
    release: Annotated[
        str, typer.Option(metavar="ID", help="Deploy this release of `trivet release build`; nothing is built.")
    ] = "",
    leave_data: Annotated[
        bool,
        typer.Option(
            "--leave-data", help="Deploy although databases or mounts of the release that serves stay behind."
        ),
    ] = False,
    resume: Annotated[bool, typer.Option("--resume", help="Go on with the deploy that was broken off.")] = False,
    full: Full = False,
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeContract = None,
    json: Json = False,
) -> None:
    """Build a release of your project and bring it live on every node without a failed request.

    Your four files stay as they are; `trivet project check` tells what is wrong with them. The build runs once for a
    tree. The new release starts and is warmed beside the old one. Requests wait only when the new release says that its
    deploy hook changes the database. Until the switch, whatever fails is undone and the old release goes on serving.

    Example: trivet deploy production ~/shop --probe 20 --contract pages
    """
    environment = Environment.load(env)
    output = output_for(json)
    beside = ProbeOptions(probe, contract, DEPLOY_TIMEOUT_SECONDS)
    if json and not (plan or yes or resume):
        raise InputError("with --json nobody can be asked: add --yes, or --plan to look only")
    if resume:
        environment.check_interrupted_deploy()
        _run(environment, output, environment.resume_deploy, beside)
        return
    with environment.prepare_deploy(
        what, application=application, release=release, full=full, leave_data=leave_data, listener=lines(output, "log")
    ) as prepared:
        _confirm_and_apply(environment, output, prepared, beside, plan=plan, yes=yes)


def redeploy(
    env: OnlyEnv,
    full: Full = False,
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeContract = None,
    json: Json = False,
) -> None:
    """Deploy the release that serves once more: its hooks run again, with the variables as they are now.

    Nothing is built. The release comes from this machine, or from the grid machine if a push built it.

    Example: trivet variable set production env:LOG_LEVEL debug; trivet redeploy production
    """
    environment = Environment.load(env)
    output = output_for(json)
    beside = ProbeOptions(probe, contract, DEPLOY_TIMEOUT_SECONDS)
    if json and not (plan or yes):
        raise InputError("with --json nobody can be asked: add --yes, or --plan to look only")
    with environment.prepare_deploy(None, full=full, listener=lines(output, "log")) as prepared:
        _confirm_and_apply(environment, output, prepared, beside, plan=plan, yes=yes)


def _confirm_and_apply(
    environment: Environment, output: Output, prepared: PreparedDeploy, beside: ProbeOptions, *, plan: bool, yes: bool
) -> None:
    if plan or not yes:
        show_plan(output, prepared.plan)
    if plan:
        raise typer.Exit(REFUSED if prepared.plan.refusals else 0)
    # Before a probe places orders.
    refuse(prepared.plan)
    if not yes:
        typer.confirm(beside.question(environment, "Do this?"), abort=True)
    _run(environment, output, prepared.apply, beside)


def rollback(
    env: Env,
    instance: Annotated[str, typer.Argument(metavar="[INSTANCE]", help="One that `trivet release list` lists.")] = "",
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeContract = None,
    json: Json = False,
) -> None:
    """Go back to the release that served before. A deploy that was broken off is taken back.

    No hook runs: the database stays as it is. The switch is the same as that of a deploy.

    Example: trivet rollback production --probe 20 --contract pages
    """
    environment = Environment.load(env)
    output = output_for(json)
    beside = ProbeOptions(probe, contract, DEPLOY_TIMEOUT_SECONDS)
    if json and not yes:
        raise InputError("with --json nobody can be asked: add --yes")
    if not yes:
        question = f"Have {environment.name} serve {instance or 'the release before'}?"
        typer.confirm(beside.question(environment, question), abort=True)
    _run(environment, output, partial(environment.rollback, instance), beside)


def list_releases(env: OnlyEnv, json: Json = False) -> None:
    """Show the releases of each node, and which one serves.

    Example: trivet release list production
    """
    environment = Environment.load(env)
    output = output_for(json)
    found = environment.releases()
    if json:
        output.data({"nodes": found})
        return
    table = Table("node", "instance", "state", title=f"releases of {environment.name}")
    for node, item in found.items():
        for name, runs in sorted(item["instances"].items()):
            serves = name == item["current"]
            table.add_row(node, name, "serves" if serves else "runs" if runs else "kept")
        if not item["instances"]:
            table.add_row(node, "-", "none yet")
    output.print(table)


def _run(environment: Environment, output: Output, work: Callable[..., DeployReport], beside: ProbeOptions) -> None:
    with stoppable(output, after_step=True) as stop:
        beside_probe(
            environment,
            output,
            beside,
            lambda listener: work(listener=listener, stop=stop),
            listener=lambda event: tell(output, event),
            show=show_times,
        )


def show_plan(output: Output, plan: DeployPlan) -> None:
    """The plan as text or JSON."""
    if output.json:
        output.data(plan.to_dict())
        return
    output.print(f"{plan.environment}: {plan.purpose} on {', '.join(plan.nodes)}, hooks on {plan.hook_node}:")
    for step in plan.steps:
        output.print(f"  {step.value:<12} {DEPLOY_STEPS[step]}")
    for warning in plan.warnings:
        output.print(f"note: {warning}")
    show_refusals(output, plan.refusals)


def show_times(output: Output, report: DeployReport) -> None:
    """What was done, and how long each step took."""
    if output.json:
        output.data({"event": "done", **report.to_dict()})
        return
    table = Table("step", "seconds", title=f"{report.plan.purpose} ({report.seconds:.0f} s)")
    for step, seconds in report.steps.items():
        table.add_row(step, f"{seconds:.1f}")
    output.print(table)
    waited = "no request had to wait" if report.held_seconds is None else f"requests waited {report.held_seconds:.1f} s"
    output.print(f"{report.plan.instance} serves; {waited}")
    for node, why in report.lost.items():
        output.print(f"note: {node} was lost meanwhile ({why}): it takes the release when it is back")
