# SPDX-License-Identifier: GPL-3.0-or-later
"""Asks the machines of an environment. One that does not answer is named in ``problems``, and the rest goes on."""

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

SHORTEST_SECONDS, LONGEST_SECONDS = 60, 1000 * 86400
ANSWER_SECONDS = 60.0
PAGE_SECONDS = 150.0
MARKS = 100
LOGS_SECONDS = 86400
LONGEST_QUERY = 8000


def need_metrics(environment: Environment) -> None:
    """Raise :class:`InputError` for an environment that records none."""
    if not environment.terms[ENABLED]:
        raise InputError(
            f"{environment.label} records no metrics",
            f"set {ENABLED.name}: true, and run trivet converge {environment.label} (docs/how-to/metrics.md)",
        )


class Reader:
    """The metrics of one environment, as plain data.

    Raises (every method):
        InputError: it records none, or an argument does not fit.
        RemoteError: no machine answers.
    """

    def __init__(self, nodes: Nodes) -> None:
        need_metrics(nodes.environment)
        self._nodes = nodes
        self._environment = nodes.environment
        self._problems: dict[str, None] = {}

    def overview(self, seconds: int) -> Data:
        """Charts with the marks of changes, routes, slow statements and errors of the last seconds."""
        figures = self._figures(seconds)
        details = self._asked(self._environment.proxies, "details", f"--seconds={seconds}")
        return self._told(**figures, statements=merge.statements(details), errors=merge.errors(details))

    def errors(self, seconds: int) -> Data:
        """The errors alone."""
        return self._told(errors=merge.errors(self._asked(self._environment.proxies, "details", _period(seconds))))

    def route(self, route: str, seconds: int) -> Data:
        """One route: its figures, its profile, its slow requests, and the slow statements during those."""
        if not ROUTE.fullmatch(route):
            raise InputError(f"{route[:100]!r} is no route", f"trivet metrics {self._environment.label} lists them")
        figures = self._figures(seconds, f"--route={route}")
        details = self._asked(self._environment.proxies, "details", f"--seconds={seconds}", f"--route={route}")
        requests = merge.requests(details)
        return self._told(
            **figures,
            route=route,
            requests=requests[: merge.SHOWN],
            statements=merge.statements(details, requests),
            profile=_profile(details),
        )

    def request(self, request: str, *, logs: bool = True) -> Data:
        """One request: its lines in the logs, PHP's record and profile, and the slow statements of its time."""
        if not REQUEST_ID.fullmatch(request):
            raise InputError(f"{request[:80]!r} is no id of a request", "take it from the header X-Request-Id")
        said = self._asked(self._environment.proxies, "request", request, f"--logs={LOGS_SECONDS if logs else 0}")
        self._problems |= {f"{node}: {text}": None for node, answer in said.items() for text in answer["problems"]}
        records, ran = merge.requests(said), {}
        if records:
            span = records[-1]["at"] - merge.CLOCK_SECONDS, max(item["at"] + item["seconds"] for item in records)
            ran = self._asked(self._environment.nodes, "statements", *map(str, span))
        lines = [{**line, "node": node} for node, answer in said.items() for line in answer["lines"]]
        return self._told(
            id=request,
            lines=sorted(lines, key=lambda line: line["log"]),
            requests=records,
            statements=merge.statements(ran, records),
            profile=_profile(said),
        )

    def profiled(self, url: str) -> Data:
        """Have a guest's page made with a profile; that request, with its ``status`` and ``location``."""
        # One node alone is asked: a page that hangs must not be requested again on the next.
        answering = self._asked(self._environment.nodes, "statements", "0", "0")
        node = next(node for node in self._environment.nodes if node.name in answering)
        made = self._asked([node], "profile", url, timeout=PAGE_SECONDS)[node.name]
        return {**self.request(made["id"], logs=False), **made, "url": url}

    def values(self, queries: Mapping[str, str]) -> dict[str, list[Data]]:
        """The series of each query in PromQL now: ``labels`` and ``value``."""
        if any(len(query) > LONGEST_QUERY for query in queries.values()):
            raise InputError(f"a query takes {LONGEST_QUERY} characters")
        return dict(self._first("query", json.dumps(queries))["series"])

    def highest(self, queries: Mapping[str, str]) -> dict[str, float]:
        """The highest value of each query that has one, among all stores: one may have begun anew, or be full."""
        found: dict[str, float] = {}
        for answer in self._asked(self._environment.nodes, "query", json.dumps(queries)).values():
            for name, series in answer["series"].items():
                for one in series:
                    found[name] = max(one["value"], found.get(name, one["value"]))
        return found

    def _figures(self, seconds: int, *words: str) -> Data:
        """Of the store that has the most: that of a node that was replaced has begun anew."""
        answers = self._asked(self._environment.nodes, "figures", _period(seconds), *words)
        fullest = max(answers.values(), key=_points)
        runs = [run for run in list_runs(self._nodes, MARKS) if run.began and run.began >= fullest["start"]]
        marks = [{key: getattr(run, key) for key in ("id", "kind", "what", "began", "seconds")} for run in runs]
        return {**fullest, "seconds": seconds, "marks": marks}

    def _asked(self, asked: Iterable[Node], *words: str, timeout: float = ANSWER_SECONDS) -> dict[str, Data]:
        def ask(node: Node) -> tuple[str, Data | str]:
            try:
                return node.name, self._nodes.agent(node, "metrics", *words, timeout=timeout)
            except RemoteError as error:
                return node.name, error.message

        said = dict(self._nodes.at_once(ask, asked))
        problems = [answer for answer in said.values() if isinstance(answer, str)]
        self._problems |= dict.fromkeys(problems)
        if len(problems) == len(said):
            raise RemoteError(problems[0], f"trivet status {self._environment.label}")
        return {name: answer for name, answer in said.items() if not isinstance(answer, str)}

    def _first(self, *words: str) -> Data:
        """The answer of the first service node that has one."""
        for node in self._environment.nodes[:-1]:
            try:
                return self._asked([node], *words)[node.name]
            except RemoteError:
                continue
        return next(iter(self._asked(self._environment.nodes[-1:], *words).values()))

    def _told(self, **values: Any) -> Data:
        return {"environment": self._environment.label, "at": time.time(), **values, "problems": list(self._problems)}


def _period(seconds: int) -> str:
    if not SHORTEST_SECONDS <= seconds <= LONGEST_SECONDS:
        raise InputError(f"a period takes one minute to {LONGEST_SECONDS // 86400} days")
    return f"--seconds={seconds}"


def _points(figures: Data) -> int:
    return sum(value is not None for chart in figures["charts"] for line in chart["lines"].values() for value in line)


def _profile(answers: merge.Answers) -> Data:
    merged = merge.profile(said["profile"] for said in answers.values())
    return {**merged, "hot_spots": hot_spots(merged["stacks"])}
