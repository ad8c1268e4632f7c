# SPDX-License-Identifier: GPL-3.0-or-later
"""Query an environment's machines for metrics. Unreachable machines are listed in ``problems`` and skipped."""

from __future__ import annotations

import json
import time
from collections.abc import Iterable, Mapping
from typing import Any

from trivet.changes.run.runs import list_runs
from trivet.errors import InputError, RemoteError
from trivet.machines.remote import Nodes
from trivet.metrics import merge
from trivet.metrics.flame import hot_spots
from trivet.metrics.merge import Data
from trivet.model import Environment, Node
from trivet.node.services.metrics.transactions import REQUEST_ID, ROUTE
from trivet.node.specs.metrics import ENABLED

MIN_PERIOD_SECONDS, MAX_PERIOD_SECONDS = 60, 1000 * 86400
TIMEOUT_SECONDS = 60.0
PAGE_SECONDS = 150.0
MAX_MARKS = 100
LOGS_SECONDS = 86400
MAX_QUERY_LENGTH = 8000


def require_metrics(environment: Environment) -> None:
    if not environment.terms[ENABLED]:
        raise InputError(
            f"metrics are not enabled in {environment.label}",
            f"set {ENABLED.name}: true, and run trivet converge {environment.label} (docs/how-to/metrics.md)",
        )


class Reader:
    """Reads one environment's metrics as JSON-serializable data.

    Methods raise ``InputError`` for an invalid argument, and ``RemoteError`` if no machine responds.
    """

    def __init__(self, nodes: Nodes) -> None:
        require_metrics(nodes.environment)
        self._nodes = nodes
        self._environment = nodes.environment
        self._problems: dict[str, None] = {}

    def overview(self, seconds: int) -> Data:
        """Return the charts, change marks, routes, slow statements and errors of the last ``seconds``."""
        summary = self._summary(seconds)
        details = self._query_nodes(self._environment.proxies, "details", f"--seconds={seconds}")
        return self._result(**summary, statements=merge.statements(details), errors=merge.errors(details))

    def errors(self, seconds: int) -> Data:
        return self._result(
            errors=merge.errors(self._query_nodes(self._environment.proxies, "details", _period_option(seconds)))
        )

    def route(self, route: str, seconds: int) -> Data:
        """Return a route's metrics, profile and slow requests, and the slow statements during those requests."""
        if not ROUTE.fullmatch(route):
            raise InputError(f"{route[:100]!r} is not a valid route", f"trivet metrics {self._environment.label}")
        summary = self._summary(seconds, f"--route={route}")
        details = self._query_nodes(self._environment.proxies, "details", f"--seconds={seconds}", f"--route={route}")
        requests = merge.requests(details)
        return self._result(
            **summary,
            route=route,
            requests=requests[: merge.MAX_ROWS],
            statements=merge.statements(details, requests),
            profile=_profile(details),
        )

    def request(self, request: str, *, logs: bool = True) -> Data:
        """Return a request's log lines, PHP record and profile, and the slow statements that ran during it."""
        if not REQUEST_ID.fullmatch(request):
            raise InputError(f"{request[:80]!r} is not a valid request ID", "copy it from the X-Request-Id header")
        responses = self._query_nodes(
            self._environment.proxies, "request", request, f"--logs={LOGS_SECONDS if logs else 0}"
        )
        self._problems |= {
            f"{node}: {text}": None for node, response in responses.items() for text in response["problems"]
        }
        records, statement_responses = merge.requests(responses), {}
        if records:
            span = records[-1]["at"] - merge.TOLERANCE_SECONDS, max(item["at"] + item["seconds"] for item in records)
            statement_responses = self._query_nodes(self._environment.nodes, "statements", *map(str, span))
        lines = [{**line, "node": node} for node, response in responses.items() for line in response["lines"]]
        return self._result(
            id=request,
            lines=sorted(lines, key=lambda line: line["log"]),
            requests=records,
            statements=merge.statements(statement_responses, records),
            profile=_profile(responses),
        )

    def profiled(self, url: str) -> Data:
        """Profile a page as a guest. Return the request, with its ``status`` and ``location``."""
        # Pick one responsive node first: a page that hangs must not be retried on the next node.
        responsive = self._query_nodes(self._environment.nodes, "statements", "0", "0")
        node = next(node for node in self._environment.nodes if node.name in responsive)
        result = self._query_nodes([node], "profile", url, timeout=PAGE_SECONDS)[node.name]
        return {**self.request(result["id"], logs=False), **result, "url": url}

    def values(self, queries: Mapping[str, str]) -> dict[str, list[Data]]:
        """Evaluate PromQL queries. Each series has ``labels`` and a ``value``."""
        if any(len(query) > MAX_QUERY_LENGTH for query in queries.values()):
            raise InputError(f"a query must be at most {MAX_QUERY_LENGTH} characters")
        return dict(self._query_first("query", json.dumps(queries))["series"])

    def highest(self, queries: Mapping[str, str]) -> dict[str, float]:
        """Return each query's highest value across all stores, because one store may be new or full."""
        highest: dict[str, float] = {}
        for response in self._query_nodes(self._environment.nodes, "query", json.dumps(queries)).values():
            for name, series in response["series"].items():
                for item in series:
                    highest[name] = max(item["value"], highest.get(name, item["value"]))
        return highest

    def _summary(self, seconds: int, *words: str) -> Data:
        """Return the summary from the store with the most data. A replaced node's store starts empty."""
        responses = self._query_nodes(self._environment.nodes, "figures", _period_option(seconds), *words)
        fullest = max(responses.values(), key=_count_points)
        runs = [run for run in list_runs(self._nodes, MAX_MARKS) if run.began and run.began >= fullest["start"]]
        marks = [{key: getattr(run, key) for key in ("id", "kind", "what", "began", "seconds")} for run in runs]
        return {**fullest, "seconds": seconds, "marks": marks}

    def _query_nodes(self, targets: Iterable[Node], *words: str, timeout: float = TIMEOUT_SECONDS) -> dict[str, Data]:
        def query(node: Node) -> tuple[str, Data | str]:
            try:
                return node.name, self._nodes.agent(node, "metrics", *words, timeout=timeout)
            except RemoteError as error:
                return node.name, error.message

        responses = dict(self._nodes.in_parallel(query, targets))
        problems = [response for response in responses.values() if isinstance(response, str)]
        self._problems |= dict.fromkeys(problems)
        if len(problems) == len(responses):
            raise RemoteError(problems[0], f"trivet status {self._environment.label}")
        return {name: response for name, response in responses.items() if not isinstance(response, str)}

    def _query_first(self, *words: str) -> Data:
        for node in self._environment.nodes[:-1]:
            try:
                return self._query_nodes([node], *words)[node.name]
            except RemoteError:
                continue
        return next(iter(self._query_nodes(self._environment.nodes[-1:], *words).values()))

    def _result(self, **values: Any) -> Data:
        return {"environment": self._environment.label, "at": time.time(), **values, "problems": list(self._problems)}


def _period_option(seconds: int) -> str:
    if not MIN_PERIOD_SECONDS <= seconds <= MAX_PERIOD_SECONDS:
        raise InputError(f"the period must be between one minute and {MAX_PERIOD_SECONDS // 86400} days")
    return f"--seconds={seconds}"


def _count_points(summary: Data) -> int:
    return sum(value is not None for chart in summary["charts"] for line in chart["lines"].values() for value in line)


def _profile(responses: merge.Responses) -> Data:
    merged = merge.profile(response["profile"] for response in responses.values())
    return {**merged, "hot_spots": hot_spots(merged["stacks"])}
