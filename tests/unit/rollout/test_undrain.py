# SPDX-License-Identifier: GPL-3.0-or-later
"""Returning a node to service, even if its gateway address cannot move back, and undoing a drain."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import nullcontext
from typing import Any
from unittest.mock import Mock

import pytest

from tests.unit.environments import environment
from tests.unit.rollout.simulation import change_of
from trivet.changes.rollout import steps as steps_module
from trivet.changes.rollout.change import Kind
from trivet.changes.rollout.lifecycle import AgentLifecycle
from trivet.changes.rollout.services import web
from trivet.changes.rollout.services.gateway import GatewayMove
from trivet.changes.rollout.steps import NodeSteps
from trivet.errors import ChangeHalted, RemoteError, TrivetError
from trivet.machines.remote import Nodes, RemoteResult
from trivet.model import Node


class World:
    """Fake agents and CPU priorities that record every call in order."""

    def __init__(self) -> None:
        self.environment = environment()
        self.told: list[str] = []
        self.awaited: set[str] = set()
        self.cold: RemoteError | None = None
        self.used_files: dict[str, Any] = {}

    def agent(self, node: Node, *words: str, timeout: float = 30) -> dict[str, Any]:
        self.told.append(f"{node.name} {' '.join(words[:2])}")
        if words[:2] == ("proxy", "wait"):
            self.awaited |= {*words[4].split(",")}
        if words[:2] in (("search", "warm"), ("release", "visit")) and self.cold:
            raise self.cold
        if words == ("release", "usage"):
            if isinstance(files := self.used_files.get(node.name, {}), RemoteError):
                raise files
            return {"files": files}
        return {"done": True, "first_ms": 120.0, "last_ms": 15.0}

    def send(self, node: Node, command: Sequence[str], text: str, _timeout: float) -> RemoteResult:
        self.told.append(f"{node.name} {' '.join(command[1:])} {text}")
        if self.cold:
            return RemoteResult.unreachable(node.name, self.cold.message)
        return RemoteResult(node.name, 0, '{"compiled": 1, "listed": 1}', "")

    parse_response = staticmethod(Nodes.parse_response)

    def run_agent(self, node: Node, words: Sequence[str], _timeout: float) -> RemoteResult:
        self.told.append(f"{node.name} {' '.join(words)}")
        return RemoteResult.unreachable(node.name, "no route to host")

    def in_parallel(self, question: Callable[[Node], Any], nodes: Iterable[Node]) -> list[Any]:
        return [question(node) for node in nodes]

    def restore_node_priority(self, node: str) -> None:
        self.told.append(f"{node} gets its cores")


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    made = World()
    monkeypatch.setattr(steps_module, "provider_for", lambda *_args: made)
    monkeypatch.setattr(GatewayMove, "come_home", lambda _move, home: made.told.append(f"{home.name} address home"))
    monkeypatch.setattr(GatewayMove, "settle", lambda _move, node: made.told.append(f"{node.name} settled"))
    monkeypatch.setattr(AgentLifecycle, "attempt", lambda *_args: False)
    monkeypatch.setattr(
        steps_module, "run_playbook", lambda _at, name, variables, **_how: made.told.append(f"{name} {variables}")
    )
    return made


def steps(world: World) -> NodeSteps:
    node = world.environment.nodes[1]
    change = change_of(Kind.RESIZE)
    return NodeSteps(world.environment, world, None, node, change, "us", lambda _text: None, world)  # type: ignore[arg-type]


USED = [
    "node-1 proxy wait",
    "node-2 proxy wait",
    "node-3 proxy wait",
    "node-1 proxy release",
    "node-2 proxy release",
    "node-3 proxy release",
]


def test_address_moves_back_while_proxies_detect_the_node(world: World) -> None:
    steps(world).undrain()
    # Its priority is restored first, since it may receive traffic as soon as it is undrained.
    assert world.told == ["node-2 gets its cores", "node-2 undrain all", "node-2 address home", *USED]


@pytest.mark.parametrize("error", [ChangeHalted("it stays"), RemoteError("node-3 was not reached")])
def test_node_returns_even_if_its_address_does_not_move_back(
    error: TrivetError, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    def stays(_move: GatewayMove, _home: Node) -> None:
        raise error

    monkeypatch.setattr(GatewayMove, "come_home", stays)
    if isinstance(error, ChangeHalted):
        with pytest.raises(ChangeHalted, match="it stays"):
            steps(world).undrain()
    else:
        steps(world).undrain()
    assert world.told == ["node-2 gets its cores", "node-2 undrain all", *USED]


def test_undoing_a_drain_removes_forwarding(world: World) -> None:
    steps(world).undo_drain()
    before = ["node-2 settled", "node-2 search allocation", "node-2 gets its cores", "node-2 undrain all"]
    assert world.told[:4] == before


def test_the_search_engine_stays_drained_when_the_node_comes_back(world: World) -> None:
    steps(world).bring_back()
    undrained = {words.split()[-1] for words in world.told if " undrain " in words}
    assert undrained >= {"web", "database", "redis"} and not undrained & {"search", "all"}
    assert world.awaited == {"web", "db_reader"}


@pytest.mark.parametrize("cold", [None, RemoteError("timed out")])
@pytest.mark.parametrize("first", [{}, RemoteError("unreachable")])
def test_warms_up_php_before_undraining_it(world: World, cold: RemoteError | None, first: object) -> None:
    world.cold, world.used_files = cold, {"node-1": first, "node-3": {"shop": ["/app/a.php"]}}
    steps(world).bring_back()
    assert world.told[:5] == [
        "node-2 gets its cores",
        "node-1 release usage",
        "node-3 release usage",
        'node-2 release compile {"shop": ["/app/a.php"]}',
        "node-2 release visit",
    ]
    assert "node-2 undrain web" in world.told


def test_names_the_warm_up_pages_that_failed() -> None:
    pages = [{"path": f"/{status}", "status": status} for status in (0, 200, 503)]
    web.warm_up(context := Mock(environment=Mock(proxies=()), try_agent=Mock(return_value={"warmed": pages})))
    context.tell.assert_called_once_with("warm-up failed, so the first pages will be slow: /0, /503")


@pytest.mark.parametrize("cold", [None, RemoteError("no copy here")])
def test_warms_up_search_before_undraining_it(world: World, cold: RemoteError | None) -> None:
    world.cold = cold
    steps(world)._join_late_services()
    assert world.told[1:4] == ["node-2 search warm", "node-2 search allocation", "node-2 undrain all"]
    assert world.awaited == {"search"}


def test_resumed_run_configures_search_again(world: World) -> None:
    resumed, own = steps(world), steps(world)
    resumed._join_late_services()
    own.start()
    own._join_late_services()
    assert [words for words in world.told if words.startswith("rotation/")] == [
        "rotation/join.yml {'rotation_configured': False}",
        "rotation/start.yml {'rotation_behind': ['search']}",
        "rotation/join.yml {'rotation_configured': True}",
    ]


def test_other_nodes_record_their_clients_after_the_start_step(world: World) -> None:
    """Its workers have reconnected by then. A failure of this query is ignored."""
    steps(world).start()
    assert world.told[1:] == ["node-1 database clients --watch 0", "node-3 database clients --watch 0"]


@pytest.mark.parametrize("failing", ["", "address", "engine"])
def test_address_move_and_search_join_both_finish(world: World, monkeypatch: pytest.MonkeyPatch, failing: str) -> None:
    both, ended = threading.Barrier(2, timeout=10), set()

    def act(what: str) -> None:
        both.wait()
        if what == failing:
            raise ChangeHalted(f"no {what}")
        time.sleep(0.1)
        ended.add(what)

    monkeypatch.setattr(GatewayMove, "come_home", lambda _move, _home: act("address"))
    monkeypatch.setattr(NodeSteps, "_join_late_services", lambda _steps: act("engine"))
    with pytest.raises(ChangeHalted, match=f"no {failing}") if failing else nullcontext():
        steps(world)._finish_return()
    assert ended == {"address", "engine"} - {failing}
