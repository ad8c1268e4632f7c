# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet metrics`` and ``trivet debug``: performance data, errors, traces and profiles."""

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
from trivet.cli.arguments import DefaultEnv, Env, Json, PageUrl
from trivet.cli.output import Output
from trivet.errors import InputError
from trivet.user_input import parse_duration

Since = Annotated[str, typer.Option(metavar="DURATION", help="Period: 15m, 2h, 7d, 400d.")]
Flame = Annotated[
    Path | None,
    typer.Option(metavar="FILE", help="Write a flame graph (*.svg) or collapsed stacks."),
]


class Export(StrEnum):
    GRAFANA = "grafana"
    PROMETHEUS = "prometheus"


def metrics(
    env: DefaultEnv,
    since: Since = "1h",
    route: Annotated[str, typer.Option(metavar="ROUTE", help="Show this route's profile and slow SQL.")] = "",
    flame: Flame = None,
    query: Annotated[str, typer.Option(metavar="PROMQL", help="Run an instant query.")] = "",
    export: Annotated[Export | None, typer.Option(help="Print a dashboard or alert rules.")] = None,
    json: Json = False,
) -> None:
    """Show performance charts, the slowest routes and slow SQL.

    A route is a page type. "Waiting" is time spent on the database, search or external services. Requires
    metrics_enabled.

    Example: trivet metrics production --route catalog_product_view --flame product.svg
    """
    if sum(map(bool, (route, query, export))) > 1 or (flame and not route):
        raise InputError(
            "--route, --query and --export are mutually exclusive, and --flame requires --route",
            "trivet metrics --help",
        )
    seconds, output = int(parse_duration(since)), Output(json)
    _check_writable(flame)
    environment = Environment.load(env)
    if export is Export.GRAFANA:
        typer.echo(json_module.dumps(environment.metrics.grafana_dashboard(), indent=None if json else 1))
    elif export:
        rules = environment.metrics.prometheus_rules()
        typer.echo(json_module.dumps(rules) if json else yaml.safe_dump(rules, sort_keys=False, width=1000))
    elif query:
        series = environment.metrics.query(query)
        output.data(series, text.series(series))
    else:
        result = environment.metrics.summary(seconds, route=route)
        output.data(result, text.route(result) if route else text.overview(result))
        if result["routes"] and not (route or json):
            first = shlex.quote(result["routes"][0]["route"])
            output.print(f"next: trivet metrics {environment.label} --since {since} --route {first}")
        _write_profile(flame, result)


def errors(env: DefaultEnv, since: Since = "1d", json: Json = False) -> None:
    """Show PHP fatal errors and Magento exceptions.

    Errors are grouped by class and line. Those new since the last deploy come first.

    Example: trivet debug errors production --since 2h
    """
    result = Environment.load(env).metrics.errors(int(parse_duration(since)))
    Output(json).data(result, text.errors(result))


def trace(
    env: Env,
    request: Annotated[str, typer.Argument(metavar="ID", help="X-Request-Id header of a response.")],
    flame: Flame = None,
    json: Json = False,
) -> None:
    """Trace a request through HAProxy, nginx, PHP and the database.

    Searches the last day's logs. PHP records only slow, failed and profiled requests.

    Example: trivet debug trace production 0f8fad5b-d9cb-469f-a165-70867728950e
    """
    _check_writable(flame)
    result = Environment.load(env).metrics.trace(request)
    Output(json).data(result, text.request(result))
    if not (result["lines"] or result["requests"]):
        raise typer.Exit(1)
    _write_profile(flame, result)


def profile(
    env: Env,
    url: PageUrl,
    flame: Flame = None,
    json: Json = False,
) -> None:
    """Profile one guest request, bypassing the caches.

    Sampling every millisecond slows the request by up to 25%.

    Example: trivet debug profile production /sale.html --flame sale.svg
    """
    _check_writable(flame)
    result, output = Environment.load(env).metrics.profile(url), Output(json)
    output.data(result, text.request(result))
    if not (flame or json):
        output.print(f"next: trivet debug trace {result['environment']} {result['id']} --flame page.svg")
    _write_profile(flame, result)


def _check_writable(file: Path | None) -> None:
    if file and (file.is_dir() or not file.parent.is_dir()):
        raise InputError(f"--flame {file}: must be a file in an existing directory")


def _write_profile(file: Path | None, result: dict[str, Any]) -> None:
    if file is None:
        return
    if not (stacks := result["profile"]["stacks"]):
        raise InputError(
            f"{file} was not written: there is no profile", f"trivet debug profile {result['environment']} URL"
        )
    collapsed = (f"{stack} {milliseconds}\n" for stack, milliseconds in stacks.items())
    try:
        file.write_text(Metrics.flame_graph(stacks) if file.suffix == ".svg" else "".join(collapsed), encoding="utf-8")
    except OSError as error:
        raise InputError(f"{file} cannot be written: {error.strerror}") from error
