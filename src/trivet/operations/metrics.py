# SPDX-License-Identifier: GPL-3.0-or-later
"""Query performance data. Each function returns what its command prints with ``--json``.

Each raises ``InputError`` if metrics are disabled, and ``RemoteError`` if no machine responds.
"""

from __future__ import annotations

from typing import Any

from trivet.machines.remote import Nodes
from trivet.metrics.export import grafana_dashboard, prometheus_rules
from trivet.metrics.flame import flame_graph
from trivet.metrics.read import Reader
from trivet.model import Environment
from trivet.operations.cache import normalize_url

__all__ = [
    "errors",
    "flame_graph",
    "grafana_dashboard",
    "metrics",
    "profile_page",
    "prometheus_rules",
    "query",
    "trace",
]


def metrics(environment: Environment, seconds: int = 3600, route: str = "") -> dict[str, Any]:
    """Return recent charts, routes, slow statements and errors, or those of one route with its profile."""
    with Nodes(environment) as nodes:
        return Reader(nodes).route(route, seconds) if route else Reader(nodes).overview(seconds)


def errors(environment: Environment, seconds: int = 86400) -> dict[str, Any]:
    """Return the application's recent errors. Those that are new since the last deploy come first."""
    with Nodes(environment) as nodes:
        return Reader(nodes).errors(seconds)


def trace(environment: Environment, request: str) -> dict[str, Any]:
    """Trace a request from HAProxy to SQL by its ``X-Request-Id``."""
    with Nodes(environment) as nodes:
        return Reader(nodes).request(request)


def profile_page(environment: Environment, url: str) -> dict[str, Any]:
    """Profile one guest request for a URL, or for a path on the main domain."""
    with Nodes(environment) as nodes:
        return Reader(nodes).profiled(normalize_url(environment, url).geturl())


def query(environment: Environment, promql: str) -> list[dict[str, Any]]:
    """Run an instant query, and return the ``labels`` and ``value`` of each series."""
    with Nodes(environment) as nodes:
        return Reader(nodes).values({"query": promql})["query"]
