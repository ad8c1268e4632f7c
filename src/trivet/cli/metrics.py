# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet metrics``, ``errors``, ``trace`` and ``profile``: how fast the shop is, and why."""

from __future__ import annotations

import json as json_module
import shlex
from enum import StrEnum
from pathlib import Path
from typing import Annotated, Any

import typer
import yaml

from trivet.api import Environment, Metrics
from trivet.cli import metrics_text as text
from trivet.cli.arguments import Env, Json, OnlyEnv
from trivet.cli.output import Output, output_for
from trivet.errors import InputError
from trivet.user_input import duration

Since = Annotated[str, typer.Option(metavar="DURATION", help="How far back: 15m, 2h, 7d, 400d.")]
Flame = Annotated[
    Path | None,
    typer.Option(metavar="FILE", help="Write the profile: a flame graph to FILE.svg, else collapsed stacks."),
]


class Export(StrEnum):
    """What other tools take."""

    GRAFANA = "grafana"
    PROMETHEUS = "prometheus"


def metrics(
    env: OnlyEnv,
    since: Since = "1h",
    route: Annotated[str, typer.Option(metavar="ROUTE", help="Why this one is slow: profile, statements.")] = "",
    flame: Flame = None,
    query: Annotated[str, typer.Option(metavar="PROMQL", help="Only the values of this query, now.")] = "",
    export: Annotated[Export | None, typer.Option(help="Only print a dashboard, or the alert rules.")] = None,
    json: Json = False,
) -> None:
    """Show how fast the shop is: charts, the routes that take the most time, slow statements.

    A route is a kind of page, such as catalog_product_view. "Waiting" is the part of its time without the processor:
    for the database, the search, or a service elsewhere. The environment needs metrics_enabled.

    Example: trivet metrics production --route catalog_product_view --flame product.svg
    """
    if sum(map(bool, (route, query, export))) > 1 or (flame and not route):
        raise InputError("give one of --route, --query and --export; --flame needs --route", "trivet metrics --help")
    seconds, output = int(duration(since)), output_for(json)
    _check_writable(flame)
    environment = Environment.load(env)
    if export is Export.GRAFANA:
        typer.echo(json_module.dumps(environment.metrics.grafana_dashboard(), indent=None if json else 1))
    elif export:
        rules = environment.metrics.prometheus_rules()
        typer.echo(json_module.dumps(rules) if json else yaml.safe_dump(rules, sort_keys=False, width=1000))
    elif query:
        _show(output, environment.metrics.query(query), text.series)
    else:
        found = environment.metrics.summary(seconds, route=route)
        _show(output, found, text.route if route else text.overview)
        if found["routes"] and not (route or json):
            first = shlex.quote(found["routes"][0]["route"])
            output.print(f"next: trivet metrics {environment.label} --since {since} --route {first}")
        _write(flame, found)


def errors(env: OnlyEnv, since: Since = "1d", json: Json = False) -> None:
    """Show the application's errors with their stacks. Those that are new since the last deploy come first.

    These are PHP's fatal errors, and what Magento writes to exception.log. Errors of one class and line are a group.

    Example: trivet debug errors production --since 2h
    """
    _show(output_for(json), Environment.load(env).metrics.errors(int(duration(since))), text.errors)


def trace(
    env: Env,
    request: Annotated[str, typer.Argument(metavar="ID", help="The header X-Request-Id of an answer.")],
    flame: Flame = None,
    json: Json = False,
) -> None:
    """Follow one request from HAProxy through nginx and PHP to its slow statements.

    Logs are searched for a day back. PHP's record is kept of requests that were slow, failed or profiled. Exit code 1
    when nothing is found.

    Example: trivet debug trace production 0f8fad5b-d9cb-469f-a165-70867728950e
    """
    _check_writable(flame)
    found = Environment.load(env).metrics.trace(request)
    _show(output_for(json), found, text.request)
    if not (found["lines"] or found["requests"]):
        raise typer.Exit(1)
    _write(flame, found)


def profile(
    env: Env,
    url: Annotated[str, typer.Argument(metavar="URL", help="An address, or a path of the main domain by HTTPS.")],
    flame: Flame = None,
    json: Json = False,
) -> None:
    """Request a page once as a guest, past every cache, and show where PHP spends its time.

    It takes a stack every millisecond, which makes that request slower by up to a quarter.

    Example: trivet debug profile production /sale.html --flame sale.svg
    """
    _check_writable(flame)
    found, output = Environment.load(env).metrics.profile(url), output_for(json)
    _show(output, found, text.request)
    if not (flame or json):
        output.print(f"next: trivet debug trace {found['environment']} {found['id']} --flame page.svg")
    _write(flame, found)


def _show(output: Output, found: Any, as_text: text.Writer) -> None:
    if output.json:
        output.data(found)
        return
    for part in as_text(found):
        output.print(part)


def _check_writable(file: Path | None) -> None:
    if file and (file.is_dir() or not file.parent.is_dir()):
        raise InputError(f"--flame {file}: it takes a file in a folder that is there")


def _write(file: Path | None, found: dict[str, Any]) -> None:
    if file is None:
        return
    if not (stacks := found["profile"]["stacks"]):
        raise InputError(
            f"{file} was not written: there is no profile", f"trivet debug profile {found['environment']} URL makes one"
        )
    collapsed = (f"{stack} {milliseconds}\n" for stack, milliseconds in stacks.items())
    try:
        file.write_text(Metrics.flame_graph(stacks) if file.suffix == ".svg" else "".join(collapsed), encoding="utf-8")
    except OSError as error:
        raise InputError(f"{file} cannot be written: {error.strerror}") from error
