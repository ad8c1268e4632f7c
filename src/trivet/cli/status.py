# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet status``: the health of an environment."""

from __future__ import annotations

import math
import time
from collections.abc import Iterable
from contextlib import closing
from dataclasses import replace
from itertools import chain, groupby
from typing import Annotated

import typer
from rich.console import Group
from rich.live import Live
from rich.table import Table
from rich.text import Text

from trivet import model
from trivet.api import Environment
from trivet.api.types import Finding, HealthReport, State
from trivet.cli.arguments import DefaultEnv, Json
from trivet.cli.output import Output
from trivet.errors import TrivetError

COLOURS = {State.HEALTHY: "green", State.BUSY: "yellow", State.BROKEN: "bold red", State.UNKNOWN: "magenta"}


def status(
    env: DefaultEnv,
    watch: Annotated[bool, typer.Option("--watch", help="Refresh until Ctrl-C. In a pipe, print each change.")] = False,
    interval: Annotated[float, typer.Option(help="Seconds between refreshes.", min=1)] = 3.0,
    json: Json = False,
    fresh: Annotated[bool, typer.Option("--fresh", help="Collect all facts now; use no cached ones.")] = False,
) -> None:
    """Show the health of every service on every node.

    Exit codes follow monitoring plugins: 0 healthy, 1 busy, 2 broken, 3 unknown.

    Example: trivet status production --watch
    """
    output = Output(json)
    try:
        environment = Environment.load(env)
    except TrivetError as error:
        # For monitoring, an environment that cannot be loaded is unknown, not broken.
        error.exit_code = State.UNKNOWN.exit_code
        raise
    with closing(environment.watch(interval, fresh=fresh)) as reports:
        report = next(reports)
        if not watch:
            output.data(report.to_dict(), format_health(environment.description, report))
            raise typer.Exit(report.state.exit_code)
        if json:
            for update in chain([report], reports):
                output.data({"at": round(time.time(), 3), **update.to_dict()})
        if not output.terminal.is_interactive:
            # A live display writes nothing to a file or pipe until it ends.
            for _, updates in groupby(chain([report], reports), _states):
                output.print(time.strftime("%F %T UTC", time.gmtime()))
                output.print(format_health(environment.description, next(updates)))
        with Live(format_health(environment.description, report), console=output.terminal, auto_refresh=False) as live:
            for update in reports:
                live.update(format_health(environment.description, update), refresh=True)


def _states(report: HealthReport) -> set[tuple[str, str | None, State]]:
    return {(item.service, item.node, item.state) for item in report.findings}


def format_health(environment: model.Environment, report: HealthReport) -> Group:
    """Format a table of services by node, followed by the unhealthy findings, the notes and the age of cached facts."""
    names = [node.name for node in environment.machines]
    table = Table("service", *names, "overall", title=f"{environment.name}: {report.state.value}")
    for service in report.services:
        states = (report.of(service, name) for name in (*names, None))
        table.add_row(service, *(Text(state.value, style=COLOURS[state]) for state in states))
    problems = _merge_findings(item for item in report.findings if item.state is not State.HEALTHY)
    lines = [line for item in problems for line in _finding_lines(item, item.state.value, COLOURS[item.state])]
    notes = [line for item in _merge_findings(report.notes) for line in _finding_lines(item, "note", "dim")]
    age = f"facts are up to {math.ceil(report.age_seconds)} s old; --fresh collects them again"
    return Group(table, *lines, *notes, *([Text(age, style="dim")] if report.age_seconds else []))


def _merge_findings(findings: Iterable[Finding]) -> list[Finding]:
    """Merge the findings of nodes that have the same problem, keeping the first one's next command."""
    groups: dict[object, list[Finding]] = {}
    for item in findings:
        groups.setdefault((item.service, item.state, item.reason, item.node is None), []).append(item)
    return [
        replace(group[0], node=", ".join(dict.fromkeys(item.node or "" for item in group)) or None)
        for group in groups.values()
    ]


def _finding_lines(finding: Finding, kind: str, style: str) -> list[Text]:
    lines = [Text(f"{kind}: {finding.node or 'cluster'}: {finding.service}: {finding.reason}", style=style)]
    if finding.next_command:
        lines.append(Text(f"  next: {finding.next_command}", style="dim" if finding.is_note else ""))
    return lines
