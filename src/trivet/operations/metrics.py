# SPDX-License-Identifier: GPL-3.0-or-later
"""How fast the shop is, and why. Each function gives the data of its command's ``--json``.

Each raises ``InputError`` where the environment records no metrics, and ``RemoteError`` when no machine answers.
"""

from __future__ import annotations

from typing import Any

from trivet.machines.remote import Nodes
from trivet.metrics.export import grafana_dashboard, prometheus_rules
from trivet.metrics.flame import flame_graph
from trivet.metrics.formatting import ROUTE_COLUMNS, amount, period, route_cells, statement_told
from trivet.metrics.read import Reader
from trivet.model import Environment
from trivet.operations.cache import page_address

__all__ = [
    "ROUTE_COLUMNS",
    "amount",
    "errors",
    "flame_graph",
    "grafana_dashboard",
    "metrics",
    "period",
    "profile_page",
    "prometheus_rules",
    "query",
    "route_cells",
    "statement_told",
    "trace",
]


def metrics(environment: Environment, seconds: int = 3600, route: str = "") -> dict[str, Any]:
    """Charts, routes, slow statements and errors of the last seconds; or one route's, with its profile."""
    with Nodes(environment) as nodes:
        return Reader(nodes).route(route, seconds) if route else Reader(nodes).overview(seconds)


def errors(environment: Environment, seconds: int = 86400) -> dict[str, Any]:
    """The application's errors of the last seconds; those that are new since the last deploy first."""
    with Nodes(environment) as nodes:
        return Reader(nodes).errors(seconds)


def trace(environment: Environment, request: str) -> dict[str, Any]:
    """One request from HAProxy to SQL, by its ``X-Request-Id``."""
    with Nodes(environment) as nodes:
        return Reader(nodes).request(request)


def profile_page(environment: Environment, url: str) -> dict[str, Any]:
    """Request a page once as a guest, with a profile. It takes an address, or a path of the main domain."""
    with Nodes(environment) as nodes:
        return Reader(nodes).profiled(page_address(environment, url).geturl())


def query(environment: Environment, promql: str) -> list[dict[str, Any]]:
    """The series of a query now: ``labels`` and ``value``."""
    with Nodes(environment) as nodes:
        return Reader(nodes).values({"query": promql})["query"]
