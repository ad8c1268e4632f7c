# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks that converge runs before it changes anything."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from trivet.api import converge
from trivet.changes.run.tracked_run import TrackedRun
from trivet.errors import InputError, PlaybookError
from trivet.machines.ansible import secrets
from trivet.machines.ansible.playbook import PlaybookResult
from trivet.machines.doctor import Examination, Problem
from trivet.machines.remote import RemoteResult
from trivet.model import Environment, Node
from trivet.node.specs.registry import terms_of
from trivet.operations.drift import Drift

# In the package, the function `converge` shadows the module.
converge_module = sys.modules["trivet.operations.converge"]

NAMES = ("shop-1", "shop-2", "shop-3")
OURS: dict[str, Any] = {"environment": "shop", "search_engine": "opensearch"}


class World:
    """Fake nodes with their identity files, and a record of the operations."""

    def __init__(self, folder: Path) -> None:
        self.environment = Environment(
            name="shop",
            inventory=folder,
            nodes=tuple(Node(name, number, f"192.0.2.{10 + number}") for number, name in enumerate(NAMES, 1)),
            gateways=tuple(f"192.0.2.{20 + number}" for number in (1, 2, 3)),
            size="6",
            domains=("shop.example",),
        )
        self.identities: dict[str, str] = {}
        self.done: list[str] = []
        self.purposes: list[tuple[str, str, bool]] = []
        self.results: list[dict[str, Any]] = []
        self.agents = 0
        self.is_deployed = False
        self.limits: list[tuple[str, ...]] = []
        self.problems: tuple[Problem, ...] = ()
        self.drift: list[list[Drift]] = []
        """What the nodes report at first, and after each playbook."""
        self.recorded_tags: list[Sequence[str]] = []

    def set_up(self, **changed: Any) -> None:
        for number, name in enumerate(NAMES, 1):
            self.identities[name] = json.dumps({**OURS, "id": number, **changed})

    def playbook(self, *_arguments: object, limit: tuple[str, ...], **options: object) -> PlaybookResult:
        self.options = options
        self.done.append("playbook")
        self.limits.append(limit)
        return PlaybookResult(changed=3)

    # The interface of DriftRecords:
    def check(self) -> list[Drift]:
        return self.drift.pop(0) if self.drift else []

    def forget(self, tags: Sequence[str]) -> None:
        self.forgotten = tags

    def record(self, tags: Sequence[str], _checks: Path) -> list[Drift]:
        self.recorded_tags.append(tags)
        return self.check()

    # The interface of Nodes:
    def __enter__(self) -> World:
        return self

    def __exit__(self, *_: object) -> None:
        return None

    @contextmanager
    def recorded(self, nodes: World, kind: str, purpose: str, *, leased: bool) -> Iterator[TrackedRun]:
        self.purposes.append((kind, purpose, leased))
        run = TrackedRun(None, "alice@laptop:1", "journal")  # type: ignore[arg-type]
        yield run
        self.results.append(run.result)

    def run_on(self, nodes: Iterable[Node], command: Sequence[str], timeout: float = 30.0) -> list[RemoteResult]:
        if command[0] == "test":
            return [RemoteResult(node.name, int(count >= self.agents), "", "") for count, node in enumerate(nodes)]
        if command[0] == "ls":
            return [RemoteResult(node.name, int(not self.is_deployed), "", "") for node in nodes]
        if command[0] != "cat":
            return [RemoteResult(node.name, 0 if command == ["true"] else 1, "", "") for node in nodes]
        return [
            RemoteResult(node.name, 0 if node.name in self.identities else 1, self.identities.get(node.name, ""), "")
            for node in nodes
        ]


@pytest.fixture
def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> World:
    world = World(tmp_path)
    monkeypatch.setattr(converge_module, "Nodes", lambda _environment: world)
    monkeypatch.setattr(converge_module, "ensure_secrets", lambda *_given, **_options: world.done.append("secrets"))
    monkeypatch.setattr(converge_module, "check_secrets", lambda _environment: world.done.append("checked"))
    monkeypatch.setattr(converge_module, "run_playbook", world.playbook)
    monkeypatch.setattr(converge_module, "has_every_secret", lambda _environment: False)
    monkeypatch.setattr(converge_module, "DriftRecords", lambda *_given: world)
    monkeypatch.setattr(converge_module, "track_run", world.recorded)
    monkeypatch.setattr(converge_module, "examine", lambda *_nodes, **_options: Examination("shop", world.problems))
    return world


def with_secrets(world: World) -> None:
    path = world.environment.inventory / "group_vars" / "all" / "secrets.yml"
    path.parent.mkdir(parents=True)
    path.write_text("---\n", encoding="utf-8")


def test_generates_secrets_and_sets_up_bare_nodes(world: World) -> None:
    converge(world.environment)
    assert world.done == ["secrets", "playbook"]
    assert world.purposes == [("converge", "converge", False)]
    assert world.results == [{"changed": 3}]


def test_preflight_problem_stops_before_any_change(world: World) -> None:
    world.problems = (Problem("shop-2", "its clock is wrong", "timedatectl"),)
    with pytest.raises(InputError, match="shop-2: its clock is wrong; nothing was changed"):
        converge(world.environment)
    assert world.done == []


def test_limit_requires_a_previous_converge(world: World) -> None:
    with pytest.raises(InputError, match="first converge must include every node"):
        converge(world.environment, limit=["shop-2"])
    with pytest.raises(InputError, match="no node 'shop-9'"):
        converge(world.environment, limit=["shop-9"])
    assert world.done == []
    world.agents, world.drift = 3, [[Drift("nginx", "shop-2", "differs")]]
    converge(world.environment, limit=["shop-2"])
    assert world.done == ["secrets", "playbook"] and world.limits == [("shop-2",)]


def test_tags_require_a_previous_converge(world: World) -> None:
    with pytest.raises(InputError, match="first converge must include every node and role"):
        converge(world.environment, tags=["haproxy"])
    world.agents = 3
    converge(world.environment, tags=["haproxy", "nginx"])
    assert world.options["tags"] == ("haproxy", "nginx", "grid")
    assert world.purposes == [("converge", "converge --tags haproxy,nginx", True)]
    converge(world.environment, full=True)
    assert world.options["tags"] == ()


@pytest.mark.parametrize("tag", ["HAProxy", "php-fpm", "", "always", "nginx --check", "nginx,haproxy"])
def test_rejects_an_unknown_tag(world: World, tag: str) -> None:
    world.agents = 3
    with pytest.raises(
        InputError, match=f"unknown tag '{tag}'; valid tags: acme, agent, .* edge, .* grid, .* php_fpm, "
    ):
        converge(world.environment, tags=["nginx", tag])
    assert world.done == []


@pytest.mark.parametrize(("agents", "leased"), [(1, False), (2, True), (3, True)])
def test_takes_the_lease_once_a_majority_has_an_agent(world: World, agents: int, *, leased: bool) -> None:
    world.agents = agents
    converge(world.environment)
    assert world.purposes == [("converge", "converge", leased)]


def test_converges_existing_nodes_again(world: World) -> None:
    with_secrets(world)
    world.set_up()
    converge(world.environment)
    assert world.done == ["secrets", "playbook"]


@pytest.mark.parametrize("check", [False, True])
def test_refuses_existing_nodes_without_the_secrets_file(check: bool, world: World) -> None:
    world.set_up()
    with pytest.raises(InputError, match=r"secrets\.yml is missing") as raised:
        converge(world.environment, check=check)
    assert "vault password" in str(raised.value.next_command)
    assert world.done == []


@pytest.mark.parametrize(
    ("changed", "words"),
    [
        ({"environment": "other"}, "trivet_environment of shop-1 is 'shop', but the node was set up with 'other'"),
        ({"settings": {"trivet_gateway_mode": "balancer"}}, "trivet_gateway_mode of shop-1 is 'arp', but the node"),
        ({"id": 9}, "trivet_node_id of shop-1 is 1, but the node was set up with 9"),
        ({"search_engine": "elasticsearch"}, "search_engine of shop-1 is 'opensearch'"),
        (
            {"settings": {"database_port": 3407}},
            "database_port of shop-1 is '3307', but the node was set up with '3407'",
        ),
    ],
)
def test_refuses_a_changed_node_identity(changed: dict[str, Any], words: str, world: World) -> None:
    with_secrets(world)
    world.set_up(**changed)
    with pytest.raises(InputError, match=words):
        converge(world.environment)
    assert world.done == []


def test_refuses_a_balancer_for_nodes_without_a_recorded_mode(world: World) -> None:
    with_secrets(world)
    world.set_up()
    nodes = tuple(replace(node, variables={"trivet_gateway_mode": "balancer"}) for node in world.environment.nodes)
    world.environment = replace(world.environment, nodes=nodes)
    with pytest.raises(InputError, match="mode of shop-1 is 'balancer', but the node was set up with 'arp'"):
        converge(world.environment)
    assert world.done == []


def test_accepts_a_changed_version(world: World) -> None:
    with_secrets(world)
    world.set_up(settings={"php_fpm_version": "8.4", "search_version": "2.18.0", "of_a_later_release": 1})
    converge(world.environment)
    assert world.done == ["secrets", "playbook"]


def test_ignores_a_truncated_or_older_identity_file(world: World) -> None:
    with_secrets(world)
    world.identities = {"shop-1": "{", "shop-2": "[]", "shop-3": json.dumps({"environment": "shop"})}
    converge(world.environment)
    assert world.done == ["secrets", "playbook"]


@pytest.mark.parametrize(
    ("lost", "enabled", "is_deployed", "is_refused"),
    [
        ("backup_password", "backup_enabled", False, True),
        ("backup_password", "metrics_enabled", False, False),
        ("metrics_password", "metrics_enabled", False, True),
        ("rabbitmq_erlang_cookie", "rabbitmq_enabled", False, True),
        ("application_key", "backup_enabled", True, True),
        ("application_key", "backup_enabled", False, False),
        ("mesh_secret", "mesh_enabled", True, False),
    ],
)
def test_does_not_regenerate_a_secret_in_use(world, monkeypatch, lost, enabled, is_deployed, is_refused):
    everything = dict.fromkeys(("backup_enabled", "metrics_enabled", "rabbitmq_enabled", "mesh_enabled"), True)
    world.environment = replace(world.environment, terms=terms_of(everything))
    vault = {"trivet_secrets": {name: "old" for name in secrets.secret_names(world.environment) if name != lost}}
    monkeypatch.setattr(secrets, "read_vault", lambda _path: vault)
    monkeypatch.setattr(secrets, "write_vault", lambda _path, content: vault.update(content))
    monkeypatch.setattr(converge_module, "ensure_secrets", secrets.ensure_secrets)
    with_secrets(world)
    world.set_up(settings={enabled: True})
    world.is_deployed, generated = is_deployed, []
    if is_refused:
        with pytest.raises(InputError, match=f"lacks {lost}, which the nodes already use") as raised:
            converge(world.environment)
        assert f"--regenerate-secret {lost}" in raised.value.next_command
        assert lost not in vault["trivet_secrets"] and world.done == []
    with pytest.raises(InputError, match=f"lacks; missing: {lost}"):
        converge(world.environment, regenerate_secrets=["redis_password"])
    converge(world.environment, regenerate_secrets=[lost] * is_refused, on_generated_secrets=generated.extend)
    assert generated == [name for name, value in vault["trivet_secrets"].items() if value != "old"] == [lost]


@pytest.mark.parametrize(
    ("reports", "expected"),
    [
        ([], []),
        ([["nginx", "agent"]], [["agent", "nginx"]]),
        # A role that one run has made differ runs next. One that always differs runs once.
        ([["agent", "backup"], ["backup", "php_fpm"], ["backup"]], [["agent", "backup"], ["php_fpm"]]),
    ],
)
def test_runs_each_role_that_differs_once(world: World, reports: list[list[str]], expected: list[list[str]]) -> None:
    world.agents, shown = 3, []
    world.drift = [[Drift(role, "shop-1", "differs") for role in roles] for roles in reports]
    result = converge(world.environment, on_drift=lambda drift: shown.append(sorted(item.role for item in drift)))
    assert world.recorded_tags == shown == expected
    assert result.changed == 3 * len(expected)


def test_check_mode_records_nothing(world: World) -> None:
    world.agents, world.drift = 3, [[Drift("nginx", "shop-1", "differs")]]
    converge(world.environment, check=True)
    assert (world.options["tags"], world.recorded_tags) == (["nginx"], [])


def test_roles_of_a_failed_playbook_are_no_longer_recorded(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    world.agents, world.drift = 3, [[Drift("solr", "shop-1", "differs")]]
    monkeypatch.setattr(converge_module, "run_playbook", Mock(side_effect=PlaybookError("Solr does not respond")))
    with pytest.raises(PlaybookError):
        converge(world.environment)
    assert (world.forgotten, world.recorded_tags) == (["solr"], [])
