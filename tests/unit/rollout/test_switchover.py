# SPDX-License-Identifier: GPL-3.0-or-later
"""The agent commands of a switchover, in order."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any

import pytest

from tests.unit.environments import environment
from tests.unit.rollout.simulation import change_of
from trivet.changes.rollout import steps as steps_module
from trivet.changes.rollout.change import Kind
from trivet.changes.rollout.lifecycle import AgentLifecycle
from trivet.changes.rollout.priorities import DedicatedCores
from trivet.changes.rollout.services import database as turn
from trivet.changes.rollout.steps import NodeSteps
from trivet.errors import ChangeHalted, RemoteError
from trivet.model import Node
from trivet.node.health.facts import IdentityFacts

NOBODY: dict[str, Any] = {"staying": 0, "newest": 0, "present": [], "kept": [], "singletons": []}
CONSUMER = "shop from node-1 (connection 7): idle for 40 s"
CONSUMERS: dict[str, Any] = {**NOBODY, "staying": 1, "newest": 7, "present": [CONSUMER]}
LOCKED = "shop from node-1 (connection 7): holds the lock «GET_LOCK 5d41» for 3600 s, idle for 1 s"
SINGLETONS: dict[str, Any] = {**CONSUMERS, "present": [LOCKED], "singletons": [LOCKED]}
IMPORT = "shop from node-3 (connection 9): in a transaction for 45 s"
IMPORTS: dict[str, Any] = {**NOBODY, "staying": 2, "newest": 9, "present": [CONSUMER, IMPORT], "kept": [IMPORT]}


class Agents:
    """Fake agents. ``roles`` is the role of each Redis instance on the second node.

    Args:
        clients: one response per query about database clients; afterwards there are no clients.
        in_flight: the first proxy's response to each wait for connections in flight: by server, or the total, as an
            older agent reports it.
        kept: the writer that the proxies revert to after each release; afterwards they keep the requested one.
        releases: each node's Debian release.
        consumers: the number of queue consumers on the first node.
    """

    def __init__(
        self,
        roles: dict[str, tuple[str, str]],
        refused: str = "",
        writer: str = "node-1",
        clients: Iterable[dict[str, Any]] = (),
        in_flight: Iterable[int | dict[str, int]] = (),
        kept: Iterable[str] = (),
        releases: Mapping[str, str] | None = None,
        consumers: int = 0,
    ) -> None:
        self.environment = environment()
        self.roles = roles
        self.refused = refused
        self.writer = writer
        self.clients = iter(clients)
        self.in_flight = iter(in_flight)
        self.kept = iter(kept)
        self.releases = releases or {}
        self.consumers = consumers
        self.told: list[str] = []
        self.alone: list[str] = []

    def recent(self) -> SimpleNamespace:
        """Return the cached health check."""
        said = {name: IdentityFacts(settings={"base_debian_release": has}) for name, has in self.releases.items()}
        return SimpleNamespace(facts={name: SimpleNamespace(identity=identity) for name, identity in said.items()})

    @contextmanager
    def sessions(self, _nodes: object, *_commands: str) -> Iterator[None]:
        yield

    def agent(self, node: Node, *words: str, timeout: float = 30) -> dict[str, Any]:
        if words == ("redis", "status") and self.refused != "redis status":
            return {
                "instances": {
                    name: {"role": role, "primary_address": primary} for name, (role, primary) in self.roles.items()
                }
            }
        said = " ".join(words)
        if words[:2] == ("database", "clients"):
            return next(self.clients, NOBODY)
        if words[:2] == ("redis", "clients"):
            return NOBODY
        if words == ("search", "spread") and self.refused != "search spread":
            return {"indices": [], "left": self.alone}
        self.told.append(said)
        if self.refused and said.startswith(self.refused):
            raise RemoteError(f"{node.name}: refused")
        return {"to": "node-3", "last_committed": 5}

    def agents(self, nodes: Iterable[Node], *words: str, timeout: float = 30) -> dict[str, dict[str, Any]]:
        if words != ("proxy", "states"):
            self.told.append(" ".join(words))
        if words[:3] == ("proxy", "release", "db_writer"):
            self.writer = next(self.kept, words[-1].split(",")[0])
        left = next(self.in_flight, 0) if "--wait" in words and words[0] == "proxy" else 0
        said = {"writer": self.writer, "settled": True, "applied": True, "done": True, "in_flight": 0, "ended": 0}
        first = {**said, "in_flight": left, "ended": self.consumers}
        if isinstance(left, dict):
            first |= {"in_flight": sum(left.values()), "by_server": left}
        return {node.name: first if node.name == "node-1" else said for node in nodes}

    def in_parallel(self, question: Callable[[Node], Any], nodes: Iterable[Node]) -> list[Any]:
        return [question(node) for node in nodes]


class Priorities(DedicatedCores):
    """Records in the command log when the runner has normal priority."""

    def __init__(self, told: list[str]) -> None:
        self.told = told

    @contextmanager
    def normal_runner_priority(self) -> Iterator[None]:
        self.told.append("runner at normal priority")
        try:
            yield
        finally:
            self.told.append("runner at low priority")


def steps_of(agents: Agents) -> NodeSteps:
    node = agents.environment.nodes[1]
    change = change_of(Kind.RESIZE)
    priorities = Priorities(agents.told)
    return NodeSteps(agents.environment, agents, agents, node, change, "us", lambda _text: None, priorities)  # type: ignore[arg-type]


def hand_over(monkeypatch: pytest.MonkeyPatch, agents: Agents) -> None:
    monkeypatch.setattr(steps_module, "provider_for", lambda *_args: None)
    steps_of(agents).hand_over()


def stop(monkeypatch: pytest.MonkeyPatch, agents: Agents) -> None:
    monkeypatch.setattr(steps_module, "provider_for", lambda *_args: None)
    monkeypatch.setattr(AgentLifecycle, "attempt", lambda *_args: False)
    monkeypatch.setattr(
        steps_module, "run_playbook", lambda _environment, playbook, **_options: agents.told.append(f"play {playbook}")
    )
    steps_of(agents).stop()


def replica_of(number: int) -> tuple[str, str]:
    return "slave", environment().nodes[number - 1].address


def test_sentinel_chooses_before_clients_are_held(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents({"session": ("master", ""), "cache": replica_of(1)})
    hand_over(monkeypatch, agents)
    told = [words for words in agents.told if "cache" not in words]
    assert told == [
        "redis nominate session --owner us",
        "runner at normal priority",
        "proxy hold redis_session_primary --wait 4.0",
        "redis failover session --to node-3",
        "proxy release redis_session_primary --ready node-3",
        "runner at low priority",
        "redis settled session --primary node-3",
    ]


def test_nothing_is_held_if_sentinel_cannot_choose(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents({"session": ("master", ""), "cache": replica_of(1)}, refused="redis nominate")
    with pytest.raises(RemoteError):
        hand_over(monkeypatch, agents)
    assert not any(words.startswith("proxy hold") for words in agents.told)


def test_releases_clients_when_switchover_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents({"session": ("master", ""), "cache": replica_of(1)}, refused="redis failover")
    with pytest.raises(RemoteError):
        hand_over(monkeypatch, agents)
    assert agents.told[-2:] == [
        "proxy release redis_session_primary --ready node-1,node-2,node-3",
        "runner at low priority",
    ]


def test_completes_an_interrupted_switchover(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents({"session": replica_of(3), "cache": replica_of(1)})
    hand_over(monkeypatch, agents)
    assert sorted(agents.told) == [
        "redis settled cache --primary node-1",
        "redis settled session --primary node-3",
    ]


def test_switches_over_a_primary_promoted_during_the_drain(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    agents = Agents({"session": replica_of(1), "cache": ("master", "")})
    stop(monkeypatch, agents)
    assert agents.told.index("redis failover cache --to node-3") < agents.told.index("play rotation/stop.yml")
    assert not any("session" in words for words in agents.told)


def test_leaves_an_unresponsive_redis_to_the_playbook(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents({}, refused="redis status")
    stop(monkeypatch, agents)
    assert agents.told[-1] == "play rotation/stop.yml"
    assert not any(words.startswith("redis failover") for words in agents.told)


def test_a_node_with_the_only_copy_of_an_index_is_not_stopped(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents({"session": replica_of(1), "cache": replica_of(1)})
    agents.alone = ["new_products"]
    with pytest.raises(ChangeHalted, match="node-2 has the only copy of new_products"):
        stop(monkeypatch, agents)
    assert "play rotation/stop.yml" not in agents.told


def test_stops_a_node_whose_search_engine_is_unresponsive(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents({"session": replica_of(1), "cache": replica_of(1)}, refused="search spread")
    stop(monkeypatch, agents)
    assert agents.told[-1] == "play rotation/stop.yml"


REPLICAS = {"session": replica_of(1), "cache": replica_of(1)}


def of_the_writer(agents: Agents) -> list[str]:
    return [words for words in agents.told if "redis" not in words and "runner" not in words]


def test_closes_idle_writer_clients_during_the_hold(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents(REPLICAS, writer="node-2", clients=[CONSUMERS])
    hand_over(monkeypatch, agents)
    told = of_the_writer(agents)
    assert told[:2] == ["proxy hold db_writer", "database close --up-to 7 --wait 3.0"]
    assert told[2].startswith("proxy hold db_writer --wait ")
    assert told[3:] == [
        "database status",
        "database applied 5 --wait 3.0",
        "proxy release db_writer --ready node-1,node-3",
    ]


def test_stops_consumers_with_locks_just_before_the_hold(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents(REPLICAS, writer="node-2", clients=[SINGLETONS], consumers=1)
    hand_over(monkeypatch, agents)
    assert of_the_writer(agents)[:2] == ["release end-consumers", "proxy hold db_writer"]
    assert agents.writer == "node-1"


def test_other_lock_holders_block_the_switchover(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents(REPLICAS, writer="node-2", clients=[SINGLETONS])
    with pytest.raises(ChangeHalted, match=r"would disconnect shop from node-1 .*: holds the lock"):
        hand_over(monkeypatch, agents)
    assert agents.writer == "node-2"


def test_prefers_a_writer_on_the_older_debian_release(monkeypatch: pytest.MonkeyPatch) -> None:
    mixed = {"node-1": "trixie", "node-2": "bookworm", "node-3": "bookworm"}
    agents = Agents(REPLICAS, writer="node-2", releases=mixed)
    hand_over(monkeypatch, agents)
    assert "proxy release db_writer --ready node-3,node-1" in agents.told


@pytest.mark.parametrize("writer", ["node-1", "node-2"])
def test_names_blocking_clients_before_changing_anything(monkeypatch: pytest.MonkeyPatch, writer: str) -> None:
    agents = Agents(REPLICAS, writer=writer, clients=[IMPORTS])
    with pytest.raises(
        ChangeHalted, match=r"would disconnect shop from node-3 \(connection 9\): in a transaction"
    ) as halted:
        hand_over(monkeypatch, agents)
    assert CONSUMER not in halted.value.message
    assert agents.told == []


def test_retries_when_a_request_outlasts_the_hold(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents(REPLICAS, writer="node-2", in_flight=[1, 0])
    hand_over(monkeypatch, agents)
    told = of_the_writer(agents)
    assert [words for words in told if words.startswith("proxy release")] == [
        "proxy release db_writer --ready node-1,node-2,node-3",
        "proxy release db_writer --ready node-1,node-3",
    ]


def test_names_clients_that_are_in_flight_at_every_attempt(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents(REPLICAS, writer="node-2", clients=[CONSUMERS] * 6, in_flight=[2, 2, 2])
    with pytest.raises(ChangeHalted, match=r"2 connections to db_writer did not finish within 4 s: shop from node-1"):
        hand_over(monkeypatch, agents)
    assert not any(words.startswith("database applied") for words in agents.told)


def test_drain_closes_idle_clients_only_after_a_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(steps_module, "provider_for", lambda *_args: None)
    agents = Agents(REPLICAS, clients=[CONSUMERS])
    waits = iter([False, True])
    answers = agents.agents

    def agents_of(nodes: Iterable[Node], *words: str, timeout: float = 30) -> dict[str, dict[str, Any]]:
        done = next(waits) if words[:2] == ("proxy", "wait") else True
        return {name: {**said, "done": done, "why": ""} for name, said in answers(nodes, *words).items()}

    monkeypatch.setattr(agents, "agents", agents_of)
    steps_of(agents).drain()
    assert [words for words in agents.told if "close" in words] == ["database close --up-to 7 --wait 3.0"]
    agents.told.clear()
    monkeypatch.setattr(agents, "agents", answers)
    steps_of(agents).drain()
    assert not any("close" in words for words in agents.told)


@pytest.fixture(autouse=True)
def at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(turn, "POLL_SECONDS", 0.0)


def test_repeats_switchover_when_proxies_revert(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents(REPLICAS, writer="node-2", kept=["node-2"])
    hand_over(monkeypatch, agents)
    told = of_the_writer(agents)
    assert told == 2 * [
        "proxy hold db_writer --wait 4.0",
        "database status",
        "database applied 5 --wait 3.0",
        "proxy release db_writer --ready node-1,node-3",
    ]
    assert agents.writer == "node-1"


def test_connection_to_another_node_does_not_block_a_switchover(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents(REPLICAS, writer="node-2", kept=["node-2"], in_flight=[{}, *3 * [{"node-1": 2}]])
    hand_over(monkeypatch, agents)
    assert agents.writer == "node-1"


def test_counts_only_connections_to_the_old_writer(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents(REPLICAS, writer="node-2", in_flight=3 * [{"node-1": 2, "node-2": 3}])
    with pytest.raises(ChangeHalted, match=r"^3 connections to db_writer did not finish"):
        hand_over(monkeypatch, agents)


def test_halts_when_proxies_keep_reverting(monkeypatch: pytest.MonkeyPatch) -> None:
    agents = Agents(REPLICAS, writer="node-2", kept=turn.MAX_SWITCHOVERS * ["node-2"])
    with pytest.raises(ChangeHalted, match="reverted to node-2 as the writer 3 times"):
        hand_over(monkeypatch, agents)
