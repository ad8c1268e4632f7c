# SPDX-License-Identifier: GPL-3.0-or-later
"""Cached facts are used only if they show a healthy environment."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest

from tests.unit.health.clusters import NOW, address, change, gateway, healthy
from trivet.console_backend.cluster_reader import _NodeReader
from trivet.machines.remote import Nodes, RemoteResult, observe, observe_cached
from trivet.model import Environment, Node
from trivet.node.health.findings import State
from trivet.node.services.web.facts import Page

CACHED, FRESH = ("collect", "--cached"), ("collect",)
EXTENDED = ("collect", "--extended-timeout")


class FakeNodes(Nodes):
    """Three nodes whose cached facts are 30 s old and have no heal report."""

    def __init__(self, inventory: Path) -> None:
        members = tuple(Node(f"node-{number}", number, address(number)) for number in (1, 2, 3))
        gateways = tuple(map(gateway, (1, 2, 3)))
        super().__init__(Environment("test", inventory, members, gateways, size="6", domains=("shop.example",)))
        self.fresh: Any = healthy()
        self.cached: Any = healthy()
        self.edit({"*.age_seconds": 30.0, "*.files.heal_asked": False, "*.files.heal_index_empty": True})
        self.failures: dict[str, RemoteResult] = {}
        """Responses to a request with an option, by node."""
        self.requests: dict[str, list[tuple[str, ...]]] = {node.name: [] for node in members}

    def edit(self, changes: dict[str, Any]) -> None:
        for path, value in changes.items():
            self.cached = change(self.cached, path, value)

    def run_agent(self, node: Node, arguments: Sequence[str], timeout: float = 30.0) -> RemoteResult:
        self.requests[node.name].append(tuple(arguments))
        if tuple(arguments) != FRESH and node.name in self.failures:
            return self.failures[node.name]
        facts = (self.cached if tuple(arguments) == CACHED else self.fresh)[node.name]
        return RemoteResult(node.name, 0, json.dumps(change(facts, "host.clock", time.time()).to_dict()), "")


@pytest.fixture
def nodes(tmp_path: Path) -> Iterator[FakeNodes]:
    with FakeNodes(tmp_path) as made:
        assert isinstance(made, FakeNodes)
        yield made


def outcome(nodes: FakeNodes, look: Callable[[Nodes], Any] = observe_cached) -> tuple[str, float, list[Any]]:
    report = look(nodes).verdict.to_dict()
    return report["state"], report["age_seconds"], nodes.requests["node-1"]


def test_healthy_cached_facts_need_one_request(nodes: FakeNodes) -> None:
    nodes.edit({"node-2.age_seconds": 45.0})
    assert outcome(nodes) == ("healthy", 45.0, [CACHED])


def test_changes_use_no_cached_facts(nodes: FakeNodes) -> None:
    assert outcome(nodes, observe) == ("healthy", 0.0, [FRESH])


@pytest.mark.parametrize(
    "changes",
    [
        {"node-2.database.size": 2},
        {"node-3.files.heal_index_empty": False},
        {"node-2.files.seen": {}},
    ],
    ids=str,
)
def test_a_problem_is_not_reported_from_cached_facts(nodes: FakeNodes, changes: dict[str, Any]) -> None:
    nodes.edit(changes)
    assert outcome(nodes) == ("healthy", 0.0, [CACHED, FRESH])


def test_a_mark_that_is_newer_than_the_readers_facts_is_ignored(nodes: FakeNodes) -> None:
    nodes.edit({"node-1.files.previous": NOW - 20})
    assert outcome(nodes) == ("healthy", 30.0, [CACHED])


def test_a_broken_front_page_is_reported(nodes: FakeNodes) -> None:
    nodes.cached = nodes.fresh = change(nodes.fresh, "*.web.proxied", Page(status=500))
    assert outcome(nodes) == ("broken", 0.0, [CACHED, FRESH])


@pytest.mark.parametrize(
    ("code", "error"), [(0, ""), (1, ""), (124, ""), (2, "unrecognized arguments: --cached"), (1, "sudo: not allowed")]
)
def test_collects_if_a_node_has_no_cached_facts(nodes: FakeNodes, code: int, error: str) -> None:
    nodes.failures["node-3"] = RemoteResult("node-3", code, "", error)
    assert outcome(nodes) == ("healthy", 0.0, [CACHED, FRESH])


def test_an_unreachable_node_is_asked_once(nodes: FakeNodes) -> None:
    nodes.failures["node-3"] = RemoteResult.unreachable("node-3", "timed out")
    report = observe_cached(nodes).verdict
    assert (report.state, report.unreachable, report.age_seconds) == (State.BROKEN, ("node-3",), 0.0)
    assert nodes.requests["node-3"] == [CACHED]


@pytest.mark.parametrize(
    ("code", "state", "requests"), [(2, "healthy", [EXTENDED, FRESH]), (255, "broken", [EXTENDED])]
)
def test_an_agent_that_rejects_the_extended_timeout_is_asked_again(nodes, code, state, requests):
    nodes.failures["node-3"] = RemoteResult("node-3", code, "", "failed")
    assert observe(nodes, extended_timeout=True).verdict.to_dict()["state"] == state
    assert (nodes.requests["node-1"], nodes.requests["node-3"]) == ([EXTENDED], requests)


def test_console_sends_the_heal_query_to_one_working_node(nodes: FakeNodes) -> None:
    nodes.cached = nodes.fresh = change(nodes.fresh, "node-1.files.error", "no answer")
    reader = _NodeReader(nodes)
    for _ in range(2):
        reader.read("status")
    assert [name for name, requests in nodes.requests.items() if requests[-1] == FRESH] == ["node-2"]
