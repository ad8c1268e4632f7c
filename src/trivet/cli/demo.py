# SPDX-License-Identifier: GPL-3.0-or-later
"""``bin/demo``: from nothing to a production cluster that is made larger while customers keep buying."""

from __future__ import annotations

import os
import tempfile
import time
from pathlib import Path
from typing import Annotated

import typer

from trivet.api import load_environment
from trivet.api.changes import Change, Rotations, measured
from trivet.api.deploy import PATIENCE_SECONDS, Deploys, Source, ready
from trivet.api.labs import CACHE_DIRECTORY, Lab
from trivet.api.probes import ProbeReport, ResultKind, at_entrances, customers, leave_result
from trivet.api.shop import shop_for
from trivet.api.verdict import State, looking
from trivet.cli import demo_integration
from trivet.cli.change import show_times, stoppable
from trivet.cli.converge import converge_environment
from trivet.cli.deploy import show_times as show_deploy_times
from trivet.cli.main import report_errors
from trivet.cli.output import Output, output_for
from trivet.cli.probe import run_probe, show_figures
from trivet.cli.status import shown
from trivet.cli.tell import tell
from trivet.errors import ChangeHalted, InputError
from trivet.model import Environment
from trivet.paths import inventories_directory

HEALTHY_SECONDS = 300
TRIALS = (1.0, 1.0, 0.5, 0.25, 0.125)
"""Shares of the rate that is wanted."""
TRIAL_SECONDS, TRIAL_P95_MS = 9.0, 500.0
FAILED = 1
BEGAN_VARIABLE = "TRIVET_DEMO_BEGAN"
"""When bin/demo began, in epoch seconds: the Python environment is made before this program runs."""

app = typer.Typer(pretty_exceptions_enable=False, add_completion=False)


@app.command()
def demo(
    down: Annotated[bool, typer.Option("--down", help="Remove the demo's lab and nothing else.")] = False,
    name: Annotated[str, typer.Option(help="Name of the lab.")] = "demo",
    release: Annotated[str | None, typer.Option(help="Debian of the nodes: trixie, the default, or bookworm.")] = None,
    size: Annotated[str, typer.Option(help="Size to go to from 6.")] = "12",
    rate: Annotated[float, typer.Option(help="Requests per second of the probe.")] = 35.0,
    integration: Annotated[
        bool, typer.Option("--integration", help="Show how a change goes from a branch to production instead.")
    ] = False,
    json: Annotated[bool, typer.Option("--json", help="JSON lines instead of text.")] = False,
) -> None:
    """Make a lab like production from nothing, put the shop on it, make it larger and deploy under load.

    With --integration: one node and a grid machine; push, branch, change, merge to staging, and to production.
    Exit code 0 only with zero failed requests and zero lost orders.
    """
    if integration and release:
        raise InputError("--release is for the demo of a production cluster, without --integration")
    output = output_for(json)
    warm = CACHE_DIRECTORY.exists()
    began = float(os.environ.get(BEGAN_VARIABLE) or time.time())
    with output.task("lab") as progress:
        Lab(name).down(progress)
        if down:
            return
    if integration:
        raise typer.Exit(0 if demo_integration.tell(name, rate, output).ok else FAILED)
    with output.task("lab") as progress:
        like = load_environment(str(inventories_directory() / "production"))
        release = Lab(name).up(like, release=release, progress=progress).release
    lab_made = time.time()
    environment = load_environment(name)
    converge_environment(environment, output)
    # With the secrets that the first converge has generated.
    environment = load_environment(name)
    wait_healthy(environment, output)
    rate = bearable_rate(environment, rate, output)
    wait_healthy(environment, output, show=False)
    converged = time.time()
    change = Change.resize(environment, size)
    with stoppable(output) as stop:
        report, rotation = measured(
            environment,
            rate,
            lambda listener: Rotations(environment, listener, stop).apply(change),
            listener=lambda event: tell(output, event),
            partial=lambda figures: show_figures(output, figures),
        )
    upscaled = time.time()
    show_times(output, rotation)
    show_figures(output, report)
    with tempfile.TemporaryDirectory() as folder:
        deployed = deploy_shop(environment, shop_for(release, Path(folder) / "shop"), output, rate)
    figures = {
        "seconds": round(time.time() - began),
        "lab_seconds": round(lab_made - began),
        "converge_seconds": round(converged - lab_made),
        "upscale_seconds": round(upscaled - converged),
        "deploy_seconds": round(time.time() - upscaled),
        "deploy_requests": deployed.total.requests,
        "deploy_failed": deployed.total.failures,
        "warm": warm,
    }
    leave_result(ResultKind.DEMO, {**figures, **customers(report)})
    if not json:
        output.print("the shop: " + "  ".join(Lab(name).status().urls))
        output.print(f"look around: bin/trivet status {name}    remove it: bin/demo --down")
    raise typer.Exit(0 if report.ok and deployed.ok else FAILED)


def deploy_shop(environment: Environment, project: Path, output: Output, rate: float) -> ProbeReport:
    """Bring the shop live as a release, from the folder of its project, while customers go on; what they saw."""
    with (
        Deploys(environment) as deploys,
        ready(environment, deploys, Source.named(str(project)), lambda line: output.event("log", text=line)) as made,
        stoppable(output, after_step=True) as stop,
    ):
        report, deployed = measured(
            environment,
            rate,
            lambda listener: deploys.bound(listener, stop).apply(made.plan, made.composed, made.release),
            patience=PATIENCE_SECONDS,
            listener=lambda event: tell(output, event),
            partial=lambda figures: show_figures(output, figures),
        )
    show_deploy_times(output, deployed)
    show_figures(output, report)
    return report


def bearable_rate(environment: Environment, rate: float, output: Output) -> float:
    """The rate at which the unchanged shop answers well. A cold one gets a second trial, a busy machine half the rate.

    Raises:
        ChangeHalted: there is none.
    """
    for number, share in enumerate(TRIALS):
        if share < 1:
            busy = f"this machine is busy (load {os.getloadavg()[0]:.0f} on {os.cpu_count()} cores)"
            output.event("waiting", text=f"{busy}: trying {rate * share:.1f} requests/s")
        report, is_whole = run_probe(at_entrances(environment, rate * share, TRIAL_SECONDS), output)
        if not is_whole:
            raise KeyboardInterrupt
        if report.ok and report.total.latency_ms.p95 <= TRIAL_P95_MS:
            return rate * share
        if number == len(TRIALS) - 1:
            show_figures(output, report)
    raise ChangeHalted(
        f"the shop does not answer well even at {rate * TRIALS[-1]:.1f} requests/s; nothing was changed yet",
        f"end what else runs on this machine, or see trivet status {environment.label}",
    )


def wait_healthy(environment: Environment, output: Output, *, show: bool = True) -> None:
    """Wait until the verdict is healthy, and show it.

    Raises:
        ChangeHalted: when it is not in time.
    """
    deadline = time.monotonic() + HEALTHY_SECONDS
    with looking(environment) as look:
        while True:
            verdict = look()
            if verdict.state == State.HEALTHY or time.monotonic() > deadline:
                break
            finding = next(f for f in verdict.findings if f.state != State.HEALTHY)
            output.event("waiting", text=f"waiting: {finding.node or 'cluster'}: {finding.service}: {finding.reason}")
            time.sleep(3)
    if not output.json and (show or verdict.state != State.HEALTHY):
        output.print(shown(environment, verdict))
    if verdict.state != State.HEALTHY:
        raise ChangeHalted(
            f"{environment.name} is not healthy {HEALTHY_SECONDS} s after it was converged",
            f"trivet status {environment.label}",
        )


def main() -> None:
    """Entry point of bin/demo."""
    with report_errors():
        app(prog_name="bin/demo")


if __name__ == "__main__":
    main()
