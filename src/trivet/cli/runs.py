# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet activity runs``: the history of operations on an environment."""

from __future__ import annotations

import json as json_module
from typing import Annotated

import typer
from rich.table import Table
from rich.text import Text

from trivet.api import Environment
from trivet.api._cli import SHOWN_RUNS
from trivet.api.types import RunDetails, RunSummary
from trivet.cli.arguments import Env, Json
from trivet.cli.output import Output, format_journal_time, output_for
from trivet.model.labels import label


def runs(
    env: Env,
    id: Annotated[str | None, typer.Argument(metavar="[ID]", help="Show this run and its steps.")] = None,
    limit: Annotated[int, typer.Option(min=1, help="Maximum number to list.")] = SHOWN_RUNS,
    json: Json = False,
) -> None:
    """List the deploys, rollouts, converges and other runs.

    Resume an interrupted rollout or scaling run. Start any other interrupted run again.

    Example: trivet activity runs production --limit 5
    """
    output = output_for(json)
    environment = Environment.load(env)
    if id is not None:
        _show_run(output, environment.run_details(id))
        return
    summaries = environment.runs(limit)
    if json:
        output.data([item.to_dict() for item in summaries])
    elif not summaries:
        output.print(f"{environment.name}: no runs yet")
    else:
        output.print(_runs_table(summaries))


def _runs_table(summaries: tuple[RunSummary, ...]) -> Table:
    table = Table()
    for column in ("started (UTC)", "operation", "state"):
        table.add_column(column, overflow="fold")
    table.add_column("seconds", justify="right")
    table.add_column("owner", overflow="fold")
    # Never truncate or wrap the ID: users copy it into the next command.
    table.add_column("id", no_wrap=True, min_width=max(len(item.id) for item in summaries))
    for item in summaries:
        seconds = "" if item.seconds is None else f"{item.seconds:.0f}"
        cells = (format_journal_time(item.began), item.what, label(item.state), seconds, item.owner, item.id)
        table.add_row(*map(Text, cells))
    return table


def _show_run(output: Output, run: RunDetails) -> None:
    if output.json:
        output.data(run.to_dict())
        return
    item = run.summary
    output.print(Text(f"{item.what}: {label(item.state)}"))
    output.print(Text(f"  started {format_journal_time(item.began)} UTC, run by {item.owner}"))
    if item.seconds is not None:
        output.print(f"  took {item.seconds:.0f} s")
    if item.error:
        output.print(Text(f"  failed: {item.error}"))
    if item.result:
        output.print(Text(f"  result: {json_module.dumps(item.result)}"))
    for line in run.lines:
        if line["kind"] in ("begin", "end", "failed", "resumed", "halted"):
            output.print(Text(f"  {format_journal_time(line['at'])}  {_format_step(line)}"))


def _format_step(line: dict[str, object]) -> str:
    step = label(str(line.get("step") or ""))
    parts = [str(part) for part in (line["kind"], line.get("node"), step, line.get("error")) if part]
    return " ".join([*parts, *([f"in {line['seconds']} s"] if line["kind"] == "end" else [])])
