# SPDX-License-Identifier: GPL-3.0-or-later
"""Render the report as a self-contained HTML page."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

from jinja2 import Environment, PackageLoader, StrictUndefined

from trivet.changes.report import chart, formatting, tables
from trivet.changes.report.change import Change, Ending
from trivet.changes.report.measured import Measurement
from trivet.model.labels import label
from trivet.version import trivet_version


def render(change: Change, measured: Measurement | None) -> str:
    """Return the HTML page. All text from the journal or the probe is escaped."""
    names, rows = tables.differences(change)
    drawing = chart.draw(change, measured)
    return (
        _templates()
        .get_template("page.html.j2")
        .render(
            change=change,
            measured=measured,
            probe=measured.report if measured else None,
            answer=formatting.headline(change, measured),
            coverage=formatting.coverage_warning(measured) if measured else None,
            tiles=tables.tiles(change, measured),
            chart=drawing,
            readouts=drawing.curves.readouts if drawing.curves else (),
            layout=chart,
            step_rows=tables.step_rows(change) if change.attempts else (),
            health_tables={"Before": tables.health_table(change.before), "After": tables.health_table(change.after)},
            difference_names=names,
            difference_rows=rows,
            kinds=tables.statistics_rows(dict(sorted(measured.report.kinds.items()))) if measured else (),
            phases=tables.statistics_rows(measured.report.phases) if measured else (),
            total=tables.statistics_rows({"all": measured.report.total}) if measured else (),
            limitations=tables.limitations(change, measured),
            version=trivet_version(),
        )
    )


def render_chart(change: Change, now: float | None = None) -> str:
    """Return the step chart and its legend, for embedding in a page that includes :func:`styles`.

    Args:
        now: For a running change, draw the latest steps up to this time instead of as interrupted.
    """
    if now is not None:
        last = max(item.began for item in change.attempts)
        now = max(now, last)
        attempts = (
            replace(item, ended=now, seconds=now - last, ending=Ending.DONE)
            if item.ended is None and item.began == last
            else item
            for item in change.attempts
        )
        change = replace(change, attempts=tuple(attempts), ended=now)
    values = {"chart": chart.draw(change, None), "layout": chart, "answer": {"text": f"The steps of {change.summary}"}}
    return "".join(_templates().get_template(name).render(values) for name in ("legend.html.j2", "chart.svg.j2"))


def styles() -> str:
    return _templates().get_template("style.css").render()


@cache
def _templates() -> Environment:
    environment = Environment(
        loader=PackageLoader("trivet.changes.report"),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
    )
    functions = (
        formatting.clock, formatting.count, formatting.date_and_time, formatting.duration, formatting.latency,
        tables.duration_of_gap, label,
    )  # fmt: skip
    environment.filters.update({function.__name__: function for function in functions})
    return environment
