# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet test chaos``: inject faults into a lab and report the effect on clients."""

from __future__ import annotations

import signal
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from types import FrameType
from typing import Annotated

import typer
from rich.table import Table
from rich.text import Text

from trivet.api import Environment, chaos_scenarios, run_chaos
from trivet.api._cli import (
    COLUMNS,
    FaultReverted,
    Injecting,
    ManualRepair,
    Scenario,
    ScenarioFinished,
    ScenarioResult,
    ScenarioStarted,
    SuiteMessage,
    cells,
    require_lab,
)
from trivet.api.types import Event
from trivet.cli.arguments import Json, Yes
from trivet.cli.output import FAILED, Output
from trivet.cli.probe import ProbeWorkload
from trivet.cli.progress import event_listener
from trivet.errors import ChaosStopped

SUMMARY_COLUMNS = ("scenario", "recovered after", "longest gap", "orders lost", "goal")


def chaos(
    lab: Annotated[str, typer.Argument(metavar="LAB", help="Lab name. Other environments are refused.")],
    scenarios: Annotated[
        list[str] | None,
        typer.Argument(metavar="[SCENARIO…]", help="Names, patterns such as 'kill-*', or groups. Default: all."),
    ] = None,
    show: Annotated[bool, typer.Option("--list", help="Only list the scenarios.")] = False,
    rate: Annotated[float, typer.Option(help="Probe requests per second.", min=1)] = 50.0,
    contract: ProbeWorkload = None,
    output_file: Annotated[
        Path | None,
        typer.Option(
            "--output",
            metavar="FILE",
            help="JSON file to update. A Markdown table is written next to it.",
        ),
    ] = None,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Inject faults into a lab under load and report the effects.

    Each scenario starts on a healthy lab and places real orders. Its fault is reverted afterwards, or on Ctrl-C.

    Example: trivet test chaos lab kill-nginx --yes
    """
    output = Output(json)
    selected = chaos_scenarios(scenarios or ())
    environment = Environment.load(lab).description
    require_lab(environment)
    if show:
        show_scenarios(output, selected)
        return
    output.check_prompt(yes, "--list")
    if not yes:
        show_scenarios(output, selected)
        typer.confirm(f"Inject these faults into the lab {lab}?", abort=True)
    with _stop_on_signals(lab):
        report = run_chaos(
            environment,
            selected,
            rate=rate,
            contract=contract,
            output=output_file,
            listener=event_listener(output, format_event),
        )
    if json:
        output.event("table", json=str(report.json), markdown=str(report.markdown))
    else:
        output.print(results_table(report.rows))
        output.print(f"results: {report.json}  {report.markdown}")
    raise typer.Exit(0 if report.ok else FAILED)


@contextmanager
def _stop_on_signals(lab: str) -> Iterator[None]:
    """Turn SIGINT and SIGTERM into ChaosStopped, which is raised after the fault has been reverted."""

    def interrupt(_number: int, _frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    previous_handler = signal.signal(signal.SIGTERM, interrupt)
    try:
        yield
    except KeyboardInterrupt:
        raise ChaosStopped("stopped; the injected fault was reverted", f"trivet status {lab}") from None
    finally:
        signal.signal(signal.SIGTERM, previous_handler)


def show_scenarios(output: Output, scenarios: Sequence[Scenario]) -> None:
    if output.json:
        for item in scenarios:
            output.data(
                {
                    "scenario": item.name,
                    "group": item.group,
                    "sentence": item.sentence,
                    "goal": str(item.goal),
                    "human_expected": item.human,
                }
            )
        return
    table = Table("group", "scenario", "fault", "goal", title=f"{len(scenarios)} scenarios")
    for item in scenarios:
        goal = f"{item.goal}; fails closed and needs an operator" if item.human else str(item.goal)
        table.add_row(item.group, item.name, item.sentence, goal)
    output.print(table)


def format_event(event: Event) -> str:
    match event:
        case ScenarioFinished() if event.row.skipped:
            return f"skipped {event.row.scenario}: {event.row.skipped}"
        case ScenarioFinished():
            values = list(zip(COLUMNS, cells(event.row), strict=True))
            return "  " + "; ".join(f"{name} {value}" for name, value in values[1:])
        case ScenarioStarted():
            return f"{event.place} {event.scenario}: {event.sentence}"
        case Injecting():
            return f"  injecting the fault on {', '.join(event.struck)}"
        case FaultReverted():
            return f"  reverted after {event.seconds:.1f} s; waiting for the lab to become healthy"
        case ManualRepair() | SuiteMessage():
            return f"  {event.text}"
    return event.kind


def results_table(rows: Sequence[ScenarioResult]) -> Table:
    """Return the results with the columns that fit a terminal. Missed goals are red."""
    executed = [row for row in rows if not row.skipped]
    title = f"{sum(row.ok for row in executed)} of {len(executed)} met their goal"
    skipped = len(rows) - len(executed)
    table = Table(*SUMMARY_COLUMNS, title=f"{title}; {skipped} not applicable to this lab" if skipped else title)
    for row in rows:
        values = dict(zip(COLUMNS, cells(row), strict=True))
        table.add_row(*(Text(values[name]) for name in SUMMARY_COLUMNS), style=None if row.ok else "red")
    return table
