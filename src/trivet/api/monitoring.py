# SPDX-License-Identifier: GPL-3.0-or-later
"""The page cache and the metrics of an environment."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from trivet import operations
from trivet.api import types
from trivet.api.environment import Environment


class Cache:
    """The page cache. Where a method takes a URL, it also accepts a path on the main domain."""

    def __init__(self, environment: Environment) -> None:
        self._environment = environment

    def status(self) -> tuple[types.NodeCache, ...]:
        """Return the cache hits and memory use of each node and edge."""
        return operations.cache.cache_status(self._environment.description)

    def purge(
        self, *, urls: Sequence[str] = (), tags: Sequence[str] = (), everything: bool = False, force: bool = False
    ) -> dict[str, bool]:
        """Purge pages, and return for each node whether it purged them. Unreachable nodes purge them later."""
        description = self._environment.description
        return operations.cache.purge_cache(description, tags=tags, urls=urls, everything=everything, force=force)

    def explain(self, url: str) -> types.CacheExplanation:
        """Report whether a page is cached for guests, which rule decides that, and what purges the page."""
        return operations.cache.explain_page(self._environment.description, url)


class Metrics:
    """Performance data, as the commands print it with ``--json``. Requires ``metrics_enabled`` in the inventory."""

    def __init__(self, environment: Environment) -> None:
        self._environment = environment

    def summary(self, seconds: int = 3600, *, route: str = "") -> dict[str, Any]:
        """Return the recent response times, routes and slow SQL statements, or the profile of one route."""
        return operations.metrics.metrics(self._environment.description, seconds, route)

    def query(self, promql: str) -> list[dict[str, Any]]:
        """Return the current values of a PromQL query."""
        return operations.metrics.query(self._environment.description, promql)

    def errors(self, seconds: int = 86400) -> dict[str, Any]:
        """Return the application's recent errors, grouped, with their stack traces."""
        return operations.metrics.errors(self._environment.description, seconds)

    def trace(self, request_id: str) -> dict[str, Any]:
        """Return the trace of one request, from HAProxy to its slow SQL statements."""
        return operations.metrics.trace(self._environment.description, request_id)

    def profile(self, url: str) -> dict[str, Any]:
        """Profile one request for a page, bypassing the caches."""
        return operations.metrics.profile_page(self._environment.description, url)

    @staticmethod
    def flame_graph(stacks: dict[str, int]) -> str:
        """Render the ``stacks`` of a profile as SVG."""
        return operations.metrics.flame_graph(stacks)

    def grafana_dashboard(self) -> dict[str, Any]:
        """Return a dashboard to import into Grafana."""
        return operations.metrics.grafana_dashboard(self._environment.label)

    def prometheus_rules(self) -> dict[str, Any]:
        """Return the alert rules in the format of Prometheus."""
        return operations.metrics.prometheus_rules(self._environment.label)
