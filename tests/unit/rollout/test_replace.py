# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that replace, patch or resize a node's machine."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import dataclass, field
from pathlib import Path
from typing import cast

import pytest

from trivet.changes.rollout import cluster, steps
from trivet.changes.rollout.change import Change, Kind, Step
from trivet.changes.rollout.cluster import LiveCluster
from trivet.changes.rollout.priorities import CorePriorities
from trivet.changes.rollout.status_cache import StatusCache
from trivet.changes.rollout.steps import NodeSteps
from trivet.errors import ChangeHalted, RemoteError, TrivetError
from trivet.machines.doctor import Machine
from trivet.machines.remote import Nodes
from trivet.machines.remote.result import UNREACHABLE_EXIT_CODE, RemoteResult
from trivet.model import Environment, Node
from trivet.model.size import size_named

# SSH connects by host name; the other nodes use the address.
NODE = Node("node-2", 2, "192.0.2.12", {"ansible_host": "node-2.example"})


@dataclass
class World:
    """The node's machine and a log of actions on it. `answer` is the address that a new machine gets.

    `set_up` is the exit code of the test for an existing Trivet installation.
    """

    answer: str = NODE.address
    refused: str = ""
    set_up: int = 0
    done: list[str] = field(default_factory=list)
    told: list[str] = field(default_factory=list)
    tell: Callable[[str], None] = lambda words: None

    def run(self, _node: Node, command: list[str], timeout: float = 30.0) -> RemoteResult:
        assert command == ["test", "-e", "/etc/trivet"]
        return RemoteResult(NODE.name, self.set_up, "", "")

    def set_session_enabled(self, node: Node, wanted: bool) -> None:
        assert (node.name, wanted) == (NODE.name, False), "neither the machine nor its agent stays"

    def disconnect(self, node: Node) -> None:
        self.done.append(f"hang up on {node.name}")

    def provider_for(self, _environment: Environment, tell: Callable[[str], None]) -> World:
        self.tell = tell
        return self

    def check_create(self, name: str, size: str, address: str | None = None) -> None:
        self.done.append(f"check {name} {size} {address}")
        if self.refused:
            raise TrivetError(self.refused)

    def create(self, name: str, size: str, address: str | None = None) -> str:
        self.done.append(f"create {name} {size} {address}")
        self.tell("cloning the image")
        return self.answer

    def admit(self, node: Node) -> None:
        self.done.append(f"admit {node.name}")

    def delete(self, node: Node) -> None:
        self.done.append(f"delete {node.name}")

    def stop(self, node: Node) -> None:
        self.done.append(f"stop {node.name}")

    def start(self, node: Node) -> None:
        self.done.append(f"start {node.name}")

    def lower_node_priority(self, node: str) -> None:
        self.done.append(f"lower the priority of {node}")


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    made = World()
    monkeypatch.setattr(steps, "provider_for", made.provider_for)
    monkeypatch.setattr(steps, "wait_for_ssh", lambda _environment, node: made.done.append(f"wait for {node.name}"))
    monkeypatch.setattr(
        steps, "run_playbook", lambda _environment, playbook, **_options: made.done.append(f"play {playbook}")
    )
    return made


def environment() -> Environment:
    return Environment(
        name="test",
        inventory=Path("inventories/test"),
        nodes=(Node("node-1", 1, "192.0.2.11"), NODE, Node("node-3", 3, "192.0.2.13")),
        gateways=("192.0.2.21", "192.0.2.22", "192.0.2.23"),
        size="6",
        domains=("shop.example",),
    )


def replace(world: World) -> None:
    apply(world, Change(Kind.REPLACE, (NODE.name,)), Step.REPLACE)


def apply(world: World, change: Change, step: Step) -> None:
    nodes = cast(Nodes, world)
    priorities = cast(CorePriorities, world)
    told = world.told.append
    NodeSteps(environment(), nodes, StatusCache(nodes), NODE, change, "operator", told, priorities).apply(step)


@pytest.mark.parametrize(
    ("newest", "restarted"), [("6.1.0-1", []), ("6.1.0-2", ["stop node-2", "hang up on node-2", "start node-2"])]
)
def test_reboots_after_a_kernel_upgrade(
    newest: str, restarted: list[str], world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Plain Debian does not flag that a reboot is required."""
    monkeypatch.setattr(steps, "collect_facts", lambda *_: Machine(kernel="6.1.0-1", newest_kernel=newest))
    apply(world, Change(Kind.PATCH, (NODE.name,)), Step.PATCH)
    assert world.done == ["play rotation/patch.yml", *restarted]


@pytest.mark.parametrize("set_up", [0, UNREACHABLE_EXIT_CODE])
def test_new_machine_is_created_with_the_old_address(set_up: int, world: World) -> None:
    world.set_up = set_up
    replace(world)
    assert world.done == [
        "check node-2 6 192.0.2.12",
        "delete node-2",
        "hang up on node-2",
        "create node-2 6 192.0.2.12",
        "lower the priority of node-2",
        "wait for node-2",
        "play rotation/replace.yml",
        "admit node-2",
    ]


@pytest.mark.parametrize("answer", ["192.0.2.99", "node-2.example"])
def test_different_address_halts_before_setup(answer: str, world: World) -> None:
    world.answer = answer
    with pytest.raises(ChangeHalted, match=f"has the address {answer}, but its peers expect 192.0.2.12"):
        replace(world)
    assert world.done[-1].startswith("create")


def test_does_not_delete_a_machine_that_cannot_be_recreated(world: World) -> None:
    world.refused = "quota exceeded"
    with pytest.raises(TrivetError, match="quota exceeded"):
        replace(world)
    assert world.done == ["check node-2 6 192.0.2.12"]


def test_live_cluster_checks_creation_with_the_target_settings(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cluster, "provider_for", lambda _environment: world)
    with LiveCluster(environment()) as live:
        live.check_new((NODE.name,))
    assert world.done == ["check node-2 6 192.0.2.12"]


def test_keeps_a_machine_created_by_an_earlier_attempt(world: World) -> None:
    world.set_up = 1
    replace(world)
    assert world.done == [
        "lower the priority of node-2",
        "wait for node-2",
        "play rotation/replace.yml",
        "admit node-2",
    ]


def test_logs_provider_progress(world: World) -> None:
    replace(world)
    assert world.told == ["deleting the machine", "creating a new machine", "cloning the image"]


def test_a_restart_of_the_services_needs_no_provider(monkeypatch: pytest.MonkeyPatch) -> None:
    """`trivet init` sets the provider ``command`` without a program, and `status` suggests restarts."""
    monkeypatch.setattr(cluster, "check_secrets", lambda _environment: None)
    bare = dataclasses.replace(environment(), variables={"trivet_provider": "command"})
    live, restart = object.__new__(LiveCluster), Change(Kind.RESTART, (bare.nodes[0].name,))
    live.environment = bare
    live.check(restart.needs_machines)
    NodeSteps(bare, cast(Nodes, None), cast(StatusCache, None), bare.nodes[0], restart, "owner", print)
    with pytest.raises(TrivetError, match="trivet_provider_command"):
        live.check(dataclasses.replace(restart, reboot=True).needs_machines)


@pytest.mark.parametrize(("limit", "halts"), [(60.0, False), (0.0, True)])
def test_a_resized_machine_may_be_slow_to_accept_ssh(world: World, monkeypatch, limit: float, halts: bool) -> None:
    timeout = RemoteResult.unreachable(NODE.name, "Connection timed out during banner exchange")
    results = iter([timeout, timeout, RemoteResult(NODE.name, 0, "4\n7680\n", "")])
    world.run = lambda *_arguments: next(results)
    world.resize = lambda *_arguments: None
    world.target = size_named
    monkeypatch.setattr(steps, "POLL_SECONDS", 0.0)
    monkeypatch.setattr(steps, "BOOT_SECONDS", limit)
    with pytest.raises(ChangeHalted, match="banner exchange") if halts else nullcontext():
        apply(world, Change(Kind.RESIZE, (NODE.name,), size="12"), Step.RESIZE)


@pytest.mark.parametrize(("stderr", "is_full"), [("fallocate: No space left on device", True), ("", False)])
def test_a_failed_start_names_a_full_disk(world: World, monkeypatch, stderr: str, is_full: bool) -> None:
    def fail(*_arguments, **_options):
        raise RemoteError("MariaDB failed")

    monkeypatch.setattr(steps, "run_playbook", fail)
    world.run = lambda *_arguments: RemoteResult(NODE.name, 0, "", stderr)
    with pytest.raises(TrivetError, match="MariaDB failed") as raised:
        apply(world, Change(Kind.PATCH, (NODE.name,)), Step.START)
    assert ("the disk is full" in raised.value.message) == is_full
