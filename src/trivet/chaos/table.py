# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and write scenario results as JSON, and format them as a Markdown table."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path

from trivet.chaos.result import ClientImpact, ScenarioResult
from trivet.errors import InputError
from trivet.node.common.atomic import replace_file
from trivet.node.health import formats

COLUMNS = (
    "scenario",
    "detected after",
    "recovered after",
    "failed reads",
    "failed writes",
    "longest gap",
    "gap on other addresses",
    "gap on target address",
    "order gap",
    "last failure",
    "orders lost",
    "manual repair",
    "goal",
)
NO_VALUE = "–"


def cells(row: ScenarioResult) -> tuple[str, ...]:
    """Format a result as one cell per entry of ``COLUMNS``."""
    if row.customers is None:
        return row.scenario, *[NO_VALUE] * (len(COLUMNS) - 2), _goal(row)
    impact = row.customers
    return (
        row.scenario,
        _detected(row),
        _recovered(row),
        str(impact.failed_reads),
        str(impact.failed_writes),
        _seconds(impact.longest_gap),
        _seconds(impact.other_gap),
        _seconds(impact.home_gap),
        _seconds(impact.order_gap),
        _last_failure(impact, row.last_failure_target_seconds),
        _lost(impact),
        _human(row),
        _goal(row),
    )


def _last_failure(impact: ClientImpact, target: float | None) -> str:
    if not (seconds := impact.last_failure_seconds):
        return NO_VALUE
    by_request = impact.last_failure_seconds_by_request
    text = f"{seconds:.1f} s ({max(by_request, key=by_request.__getitem__)})"
    return text if target is None else f"{text}, {'within' if seconds <= target else 'above'} the target"


def _details(row: ScenarioResult) -> str:
    """Describe the failures of each kind of request, and when the services that stopped served again."""
    impact = row.customers
    if impact is None:
        return ""
    failures = [
        f"{request} {count} (until {impact.last_failure_seconds_by_request[request]:g} s)"
        for request, count in impact.failures_by_request.items()
        if count
    ]
    services = [
        f"{service} {'never' if seconds is None else f'{seconds:g} s'}"
        for service, seconds in row.serving_again_seconds.items()
        if seconds != 0
    ]
    groups = (("Failed", failures), ("Serving again", services))
    return "".join(f" {title}: {', '.join(items)}." for title, items in groups if items)


def _lost(impact: ClientImpact) -> str:
    if impact.orders_acknowledged is None:
        return NO_VALUE
    lost = "unknown" if impact.orders_lost is None else str(impact.orders_lost)
    return f"{lost} of {impact.orders_acknowledged}"


def _goal(row: ScenarioResult) -> str:
    if row.skipped is not None:
        return f"skipped: {row.skipped}"
    return "met" if row.ok else "missed: " + "; ".join(row.missed)


def markdown(rows: Sequence[ScenarioResult]) -> str:
    """Format the table, each scenario's description, and the problems reported before each manual repair."""
    lines = [_table_row(COLUMNS), _table_row(["---"] * len(COLUMNS)), *(_table_row(cells(row)) for row in rows), ""]
    lines += [f"- `{row.scenario}`: {row.sentence}. Goal: {row.goal}.{_details(row)}" for row in rows]
    for row in rows:
        if row.said:
            lines += [
                "",
                f"Problems reported by `trivet status` for `{row.scenario}`:",
                "",
                *(f"- {_escape(item)}" for item in row.said),
            ]
    return "\n".join(lines) + "\n"


def read_rows(path: Path) -> list[ScenarioResult]:
    """Read the results of earlier runs; empty if the file does not exist.

    Raises:
        InputError: the file has other content, which must not be overwritten.
    """
    try:
        table = formats.FAILURE_TABLE.checked(json.loads(path.read_text(encoding="utf-8")))
        return [ScenarioResult.from_dict(row) for row in table["rows"]]
    except formats.LaterFormat as error:
        raise InputError(f"cannot read {path}: {error}, or choose another --output") from error
    except FileNotFoundError:
        return []
    except (ValueError, TypeError, KeyError) as error:
        raise InputError(
            f"{path} exists and is not a valid chaos result file ({error!r}); choose another --output"
        ) from error


def merge_results(
    earlier: Sequence[ScenarioResult], new: Sequence[ScenarioResult], order: Sequence[str]
) -> list[ScenarioResult]:
    """Merge new results over earlier ones, sorted by the scenario names in `order`."""
    rows = {row.scenario: row for row in (*earlier, *new)}
    positions = {name: position for position, name in enumerate(order)}
    return sorted(rows.values(), key=lambda row: positions.get(row.scenario, len(positions)))


def write(path: Path, rows: Sequence[ScenarioResult], lab: str) -> Path:
    """Write the JSON file and a Markdown table next to it, and return the table's path."""
    path.parent.mkdir(parents=True, exist_ok=True)
    table = path.with_suffix(".md")
    text = json.dumps({"lab": lab, "rows": [row.to_dict() for row in rows]}, indent=2, ensure_ascii=False)
    for file, content in ((path, text + "\n"), (table, markdown(rows))):
        replace_file(file, content)
    return table


def _detected(row: ScenarioResult) -> str:
    detector = "health check" if row.detected_by == "verdict" else row.detected_by
    return NO_VALUE if row.detected_after is None else f"{row.detected_after:.1f} s ({detector})"


def _recovered(row: ScenarioResult) -> str:
    if row.recovered_after is None:
        return "never" if row.left else "a manual repair"
    return f"{row.recovered_after:.1f} s{'' if row.alone else ' from the revert'}"


def _human(row: ScenarioResult) -> str:
    label = "yes" if row.human_needed else "no"
    return f"{label} (fails closed)" if row.human_expected else label


def _seconds(seconds: float | None) -> str:
    return NO_VALUE if seconds is None else f"{seconds:.2f} s"


def _table_row(values: Sequence[str]) -> str:
    return "| " + " | ".join(_escape(value) for value in values) + " |"


def _escape(text: str) -> str:
    return text.replace("|", "\\|").replace("\n", " ")
