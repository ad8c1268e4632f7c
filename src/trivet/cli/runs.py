# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet activity runs``: the history of operations on an environment."""

from __future__ import annotations

import json as json_module
from typing import Annotated

import typer
from rich.table import Column, Table
from rich.text import Text

from trivet.api import Environment
from trivet.api._cli import SHOWN_RUNS
from trivet.api.types import RunDetails, RunSummary
from trivet.cli.arguments import Env, Json, Limit
from trivet.cli.output import Output, Parts, format_journal_time
from trivet.model.labels import label


def runs(
    env: Env,
    id: Annotated[str | None, typer.Argument(metavar="[ID]", help="Show this run and its steps.")] = None,
    limit: Limit = SHOWN_RUNS,
    json: Json = False,
) -> None:
    """List the deploys, rollouts, converges and other runs.

    Resume an interrupted rollout or scaling run. Start any other interrupted run again.

    Example: trivet activity runs production --limit 5
    """
    output = Output(json)
    environment = Environment.load(env)
    if id is not None:
        run = environment.run_details(id)
        output.data(run.to_dict(), _format_run(run))
        return
    summaries = environment.runs(limit)
    text = _format_runs(summaries) if summaries else f"{environment.name}: no runs yet"
    output.data([item.to_dict() for item in summaries], text)


def _format_runs(summaries: tuple[RunSummary, ...]) -> Parts:
    table = Table(
        "started (UTC)",
        "operation",
        "state",
        Column("seconds", justify="right"),
        "owner",
        # Never truncate or wrap the ID: users copy it into the next command.
        Column("id", no_wrap=True, min_width=max(len(item.id) for item in summaries)),
    )
    for item in summaries:
        seconds = "" if item.seconds is None else f"{item.seconds:.0f}"
        cells = (format_journal_time(item.began), item.what, label(item.state), seconds, item.owner, item.id)
        table.add_row(*map(Text, cells))
    yield table


def _format_run(run: RunDetails) -> Parts:
    item = run.summary
    yield Text(f"{item.what}: {label(item.state)}")
    yield Text(f"  started {format_journal_time(item.began)} UTC, run by {item.owner}")
    if item.seconds is not None:
        yield f"  took {item.seconds:.0f} s"
    if item.error:
        yield Text(f"  failed: {item.error}")
    if item.result:
        yield Text(f"  result: {json_module.dumps(item.result)}")
    for line in run.lines:
        if line["kind"] in ("begin", "end", "failed", "resumed", "halted"):
            yield Text(f"  {format_journal_time(line['at'])}  {_format_step(line)}")


def _format_step(line: dict[str, object]) -> str:
    step = label(str(line.get("step") or ""))
    parts = [str(part) for part in (line["kind"], line.get("node"), step, line.get("error")) if part]
    return " ".join([*parts, *([f"in {line['seconds']} s"] if line["kind"] == "end" else [])])
