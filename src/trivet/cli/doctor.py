# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet doctor``: preflight checks."""

from __future__ import annotations

import typer
from rich.text import Text

from trivet.api import Environment
from trivet.api.types import Examination
from trivet.cli.arguments import DefaultEnv, Json
from trivet.cli.output import Output, Parts

BLOCKED = 2


def doctor(env: DefaultEnv, json: Json = False) -> None:
    """Check the machines for problems that would block a converge.

    Before the first converge, one node holds a gateway address for two seconds to detect the gateway mode.

    Example: trivet doctor production
    """
    environment = Environment.load(env)
    report = environment.doctor()
    Output(json).data(report.to_dict(), _format_report(report, environment.name, env))
    raise typer.Exit(BLOCKED if report.stops else 0)


def _format_report(report: Examination, name: str, env: str) -> Parts:
    for problem in report.problems:
        text = Text("error: " if problem.stops else "note: ", style="bold red" if problem.stops else "dim")
        text.append(f"{problem.node or 'all'}: {problem.reason}", style="default")
        yield text.append(f"\n  next: {problem.next_command}", style="default")
    if gateway := report.gateway:
        yield f"gateway: {f'mode {gateway.mode} works' if gateway.mode else 'no mode was verified'}: {gateway.reason}"
    if report.stops:
        yield f"{name}: {len(report.stops)} to fix before a converge"
    else:
        yield f"{name}: ready to converge\n  next: trivet converge {env}"
