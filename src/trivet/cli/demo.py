# SPDX-License-Identifier: GPL-3.0-or-later
"""``bin/demo``: create a production-like lab, then resize it and deploy to it under load."""

from __future__ import annotations

import os
import tempfile
import time
from pathlib import Path
from typing import Annotated

import typer

from trivet.api import Environment, load_environment
from trivet.changes.report.summary import summarize_probe
from trivet.cli import demo_integration, demo_project
from trivet.cli.arguments import Json
from trivet.cli.converge import converge_environment
from trivet.cli.demo_steps import deploy_shop, find_sustainable_rate, resize, wait_healthy
from trivet.cli.main import report_errors
from trivet.cli.output import FAILED, Output
from trivet.containers.machine import CACHE_DIRECTORY
from trivet.errors import InputError
from trivet.machines.lab import Lab
from trivet.operations.demo_project import copy_demo_shop
from trivet.paths import inventories_directory
from trivet.results import ResultKind, save_results

RATE = 35.0
START_TIME_VARIABLE = "TRIVET_DEMO_BEGAN"
"""Start time of bin/demo in epoch seconds. The script sets up the Python environment before it runs this module."""

app = typer.Typer(pretty_exceptions_enable=False, add_completion=False)


@app.command()
def demo(
    context: typer.Context,
    down: Annotated[bool, typer.Option("--down", help="Only remove the demo's lab.")] = False,
    name: Annotated[str, typer.Option(help="Lab name.")] = "demo",
    release: Annotated[str | None, typer.Option(help="Debian release: trixie (default) or bookworm.")] = None,
    size: Annotated[str, typer.Option(help="Size to resize to, from 6.")] = "12",
    rate: Annotated[
        float, typer.Option(help=f"Probe requests per second. Default with --project: {demo_project.RATE:g}.")
    ] = RATE,
    integration: Annotated[
        bool, typer.Option("--integration", help="Demonstrate the branch workflow instead.")
    ] = False,
    json: Json = False,
    project: Annotated[
        Path | None, typer.Option(metavar="DIR", help="Install this Magento repository instead of the demo shop.")
    ] = None,
) -> None:
    """Create a lab, install the shop, then resize and deploy under load.

    With --project: install your own Magento, with sample products. COMPOSER_AUTH is passed to its build.
    With --integration: create one node and a grid machine, then push, branch and merge to staging and production.
    Exits with 0 only if no request failed and no order was lost.
    """
    if integration and release:
        raise InputError("--release and --integration are mutually exclusive")
    if integration and project:
        raise InputError("--project and --integration are mutually exclusive")
    if not rate > 0:
        raise InputError(f"--rate must be above 0, not {rate:g}")
    output = Output(json)
    if project and not down:
        source = context.get_parameter_source("rate")
        rate = demo_project.RATE if source is None or source.name == "DEFAULT" else rate
        raise typer.Exit(
            0 if demo_project.run(name, project, output, release=release, size=size, rate=rate) else FAILED
        )
    warm = CACHE_DIRECTORY.exists()
    started = float(os.environ.get(START_TIME_VARIABLE) or time.time())
    Lab(name).down(output.task("lab"))
    if down:
        return
    if integration:
        raise typer.Exit(0 if demo_integration.run(name, rate, output).ok else FAILED)
    like = load_environment(str(inventories_directory() / "production"))
    release = Lab(name).up(like, release=release, progress=output.task("lab")).release
    lab_created = time.time()
    environment = load_environment(name)
    converge_environment(Environment(environment), output)
    # Reload to get the secrets that the first converge generated.
    environment = load_environment(name)
    wait_healthy(environment, output)
    rate = find_sustainable_rate(environment, rate, output)
    wait_healthy(environment, output, show=False)
    converged = time.time()
    report = resize(environment, size, output, rate)
    upscaled = time.time()
    with tempfile.TemporaryDirectory() as directory:
        deployed = deploy_shop(environment, copy_demo_shop(release, Path(directory) / "shop"), output, rate)
    timings = {
        "seconds": round(time.time() - started),
        "lab_seconds": round(lab_created - started),
        "converge_seconds": round(converged - lab_created),
        "upscale_seconds": round(upscaled - converged),
        "deploy_seconds": round(time.time() - upscaled),
        "deploy_requests": deployed.total.requests,
        "deploy_failed": deployed.total.failures,
        "warm": warm,
    }
    save_results(ResultKind.DEMO, {**timings, **summarize_probe(report)})
    if not json:
        output.print("shop: " + "  ".join(Lab(name).status().urls))
        output.print(f"status: bin/trivet status {name}    remove it: bin/demo --down")
    raise typer.Exit(0 if report.ok and deployed.ok else FAILED)


def main() -> None:
    with report_errors():
        app(prog_name="bin/demo")


if __name__ == "__main__":
    main()
