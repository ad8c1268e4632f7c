# SPDX-License-Identifier: GPL-3.0-or-later
"""Restarting and patching an environment's only node: the plan, its outage, and the steps that differ."""

from __future__ import annotations

import argparse
from collections.abc import Iterable
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from tests.unit.environments import environment
from tests.unit.health.clusters import NOW, change, expectation, healthy
from tests.unit.rollout.simulation import Handle, World
from trivet.changes.rollout import engine, single_node
from trivet.changes.rollout import steps as steps_module
from trivet.changes.rollout.change import Change, Kind, Step
from trivet.changes.rollout.engine import Planner, check_input
from trivet.changes.rollout.plan import Plan, PlannedNode
from trivet.changes.rollout.single_node import SingleNodeSteps, with_outage
from trivet.errors import ChangeHalted, InputError
from trivet.machines.remote import RemoteResult
from trivet.model import Node
from trivet.node.health.facts import Drain
from trivet.node.services.proxy import command as proxy
from trivet.node.services.proxy.haproxy import Server
from trivet.node.services.web.facts import Page
from trivet.node.status.assess import assess

ONE = replace(environment(1), gateways=())
RESTART = Change(Kind.RESTART, ("node-1",))
PATCH = replace(RESTART, kind=Kind.PATCH)


@pytest.fixture(autouse=True)
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (engine, single_node):
        monkeypatch.setattr(module, "is_this_machine", lambda node: False)
        monkeypatch.setattr(module, "SETTLE_SECONDS", 0.0)
        monkeypatch.setattr(module, "POLL_SECONDS", 0.0)
    monkeypatch.setattr(steps_module, "BROKEN_TIMEOUT_SECONDS", -1.0)


@pytest.mark.parametrize("count", [1, 3])
def test_only_the_plan_of_a_single_node_has_an_outage(count: int) -> None:
    plan = Planner(Handle(World())(environment(count))).plan(RESTART)
    assert plan.to_dict()["outage"] is (count == 1)
    assert any("the shop will be down for a few minutes;" in text for text in plan.warnings) is (count == 1)


def test_plan_promises_no_switchover() -> None:
    planned = PlannedNode("node-1", "holds the database writer", ("database: switches the writer over",))
    plan = with_outage(Plan("test", PATCH, (planned,), warnings=("an earlier warning",)))
    assert plan.nodes == (PlannedNode("node-1", "is the only node"),)
    assert plan.what_happens(Step.HAND_OVER) == plan.what_happens(Step.GATEWAY) == "nothing: there is no other node"
    assert plan.warnings[0] == "an earlier warning" and "plus the time for the updates" in plan.warnings[1]


def test_outage_is_estimated_from_the_steps_without_service() -> None:
    expected = {**{step.value: 10.0 for step in RESTART.steps}, "hand over": 100.0, "soak": 1000.0}
    (warning,) = with_outage(Plan("test", RESTART, (), expected)).warnings
    assert "down for about 60 s, as in earlier runs" in warning
    (warning,) = with_outage(Plan("test", replace(RESTART, reboot=True), (), expected)).warnings
    assert "down for a few minutes" in warning


@pytest.mark.parametrize(
    ("kind", "advice"), [(Kind.RESIZE, "resize it"), (Kind.UPGRADE, "trivet grow"), (Kind.REPLACE, "trivet grow")]
)
def test_other_rollouts_need_three_nodes(kind: Kind, advice: str) -> None:
    with pytest.raises(InputError, match="a rollout needs three") as raised:
        check_input(SimpleNamespace(environment=ONE), replace(RESTART, kind=kind))
    assert advice in raised.value.next_command


def test_controller_refuses_only_its_own_reboot(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster, reboot = SimpleNamespace(environment=ONE), replace(RESTART, reboot=True)
    check_input(cluster, reboot)
    monkeypatch.setattr(engine, "is_this_machine", lambda node: True)
    check_input(cluster, RESTART)
    check_input(cluster, PATCH)
    with pytest.raises(InputError, match="its reboot would end this command"):
        check_input(cluster, reboot)


@pytest.mark.parametrize("state", ["running", "halted", "done"])
def test_unfinished_growth_blocks_a_rollout(state: str, monkeypatch: pytest.MonkeyPatch) -> None:
    growth = {"kind": "grow", "summary": "growth", "command": "trivet grow test --resume"}
    monkeypatch.setattr(engine, "list_changes", lambda _: [{"state": state, "owner": "anna", "change": growth}])
    refusals = Planner(Handle(World())(environment())).plan(RESTART).refusals
    assert [item.next_command for item in refusals] == ([] if state == "done" else [growth["command"]])


class OnlyNode:
    """The node's SSH connection and HAProxy. The agent's proxy commands are real."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.drained: set[str] = set()
        self.requests = 0
        self.boot_ids: list[str | None] = []
        self.commands: list[str] = []
        patch.setattr(proxy, "Runtime", lambda: self)
        patch.setattr(proxy, "list_old_workers", list)
        patch.setattr(proxy, "query_agent", lambda request, address: None)
        patch.setattr(proxy, "end_half_closed", lambda worker, servers: None)

    def stat(self, _backend: str = "") -> list[Server]:
        def server(backend: str, weight: int = 1, sessions: int = 0) -> Server:
            return Server(backend, "node-1", 1, "UP", False, weight, sessions, "192.0.2.11:1", "")

        web = server("web", int("web" not in self.drained), self.requests)
        return [web, server("db_writer", sessions=2), server("redis_session_primary"), server("search")]

    def writer(self, _servers: list[Server]) -> str:
        return "node-1"

    def agent(self, _node: Node, *words: str, timeout: float = 30.0) -> dict[str, Any]:
        if words[0] != "proxy":
            self.drained |= {words[1]} if words[0] == "drain" else set()
            return {"stopped": False}
        parser = argparse.ArgumentParser()
        proxy.add_commands(parser.add_subparsers())
        args = parser.parse_args(words)
        args.timeout = 0.0
        return args.run(args, {})

    def agents(self, nodes: Iterable[Node], *words: str, timeout: float = 30.0) -> dict[str, dict[str, Any]]:
        return {node.name: self.agent(node, *words) for node in nodes}

    def run(self, node: Node, command: list[str]) -> RemoteResult:
        self.commands.append(" ".join(command))
        boot_id = self.boot_ids.pop(0) if command[0] == "cat" else ""
        return (
            RemoteResult.unreachable(node.name, "down") if boot_id is None else RemoteResult(node.name, 0, boot_id, "")
        )

    def disconnect(self, _node: Node) -> None:
        pass


@pytest.fixture
def node(monkeypatch: pytest.MonkeyPatch) -> OnlyNode:
    return OnlyNode(monkeypatch)


def steps(node: OnlyNode, changes: dict[str, Any] | None = None) -> SingleNodeSteps:
    """Return the steps for a drained node, whose HAProxy therefore answers the health page with 503."""
    facts = change(healthy(1), "node-1.web.proxied", Page(status=503))
    drain = Drain(owner="anna", reason="restart", since=NOW, expires=NOW + 600)
    for path, value in {"node-1.host.drains": {"web": drain}, **(changes or {})}.items():
        facts = change(facts, path, value)
    observation = SimpleNamespace(facts=facts, verdict=assess(expectation(1), facts))
    status = SimpleNamespace(look=lambda *_options: observation)
    return SingleNodeSteps(ONE, node, status, ONE.nodes[0], RESTART, "anna", lambda text: None)


def test_drain_ends_although_the_other_services_are_in_use(node: OnlyNode) -> None:
    steps(node).drain()
    assert node.drained == {"web"}


def test_drain_halts_while_a_request_is_in_flight(node: OnlyNode) -> None:
    node.requests = 1
    with pytest.raises(ChangeHalted, match="requests in flight"):
        steps(node).drain()


def test_readiness_check_passes_although_the_drained_proxy_answers_503(node: OnlyNode) -> None:
    steps(node).check_readiness()
    assert node.drained == {"web"}


@pytest.mark.parametrize(
    "changes", [{"node-1.web.direct": Page(status=500)}, {"node-1.search.cluster_uuid": "_na_"}], ids=["web", "search"]
)
def test_readiness_check_halts_if_a_service_is_broken(changes: dict[str, Any], node: OnlyNode) -> None:
    with pytest.raises(ChangeHalted, match="node-1 is not healthy"):
        steps(node, changes).check_readiness()


def test_reboot_waits_for_a_new_boot_id(node: OnlyNode) -> None:
    node.boot_ids = ["old", "old", None, "new"]
    steps(node).reboot()
    assert node.boot_ids == [] and node.commands.count("systemctl reboot") == 1


def test_reboot_halts_if_the_machine_stays_down(node: OnlyNode, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(single_node, "REBOOT_SECONDS", 0.0)
    node.boot_ids = ["old", None]
    with pytest.raises(ChangeHalted, match="is not back"):
        steps(node).reboot()


def test_patch_does_not_reboot_the_controller(node: OnlyNode, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(single_node, "is_this_machine", lambda node: True)
    steps(node).reboot()
    assert node.commands == []
