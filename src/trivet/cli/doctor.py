# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet doctor``: preflight checks."""

from __future__ import annotations

import typer
from rich.text import Text

from trivet.api import Environment
from trivet.api.types import Problem
from trivet.cli.arguments import DefaultEnv, Json
from trivet.cli.output import output_for

BLOCKED = 2


def doctor(env: DefaultEnv, json: Json = False) -> None:
    """Check the machines for problems that would block a converge.

    Before the first converge, one node holds a gateway address for two seconds to detect the gateway mode.

    Example: trivet doctor production
    """
    output = output_for(json)
    environment = Environment.load(env)
    report = environment.doctor()
    if json:
        output.data(report.to_dict())
    else:
        for problem in report.problems:
            output.print(_format_problem(problem))
        if gateway := report.gateway:
            output.print(
                f"gateway: {f'mode {gateway.mode} works' if gateway.mode else 'no mode was verified'}: {gateway.reason}"
            )
        count = len(report.stops)
        summary = f"{count} to fix before a converge" if count else "ready to converge"
        output.print(f"{environment.name}: {summary}" + ("" if count else f"\n  next: trivet converge {env}"))
    raise typer.Exit(BLOCKED if report.stops else 0)


def _format_problem(problem: Problem) -> Text:
    text = Text("error: " if problem.stops else "note: ", style="bold red" if problem.stops else "dim")
    text.append(f"{problem.node or 'all'}: {problem.reason}", style="default")
    return text.append(f"\n  next: {problem.next_command}", style="default")
