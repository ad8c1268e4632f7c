# SPDX-License-Identifier: GPL-3.0-or-later
"""Debian upgrades: preconditions, warnings and results."""

from __future__ import annotations

import dataclasses
from types import SimpleNamespace
from typing import Any

import pytest

from tests.unit.environments import NAMES, environment
from tests.unit.rollout.simulation import Handle, World, change_of
from trivet.changes.rollout.change import Change, Kind, Step
from trivet.changes.rollout.cluster_state import debian_releases
from trivet.changes.rollout.engine import check_upgrade
from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.rotations import Rotations
from trivet.changes.run.events import Event, Noted
from trivet.errors import ChangeHalted, InputError, RemoteError
from trivet.model import Environment, Node
from trivet.node.health.facts import IdentityFacts
from trivet.node.specs.registry import terms_of

UPGRADE = change_of(Kind.UPGRADE)
BOOKWORM = dict.fromkeys(NAMES, "bookworm")


def described(**variables: Any) -> Environment:
    return dataclasses.replace(environment(), variables=variables, terms=terms_of(variables))


def refusals(of: Environment, releases: dict[str, str] | None = None, release: str = "trixie") -> list[str]:
    return [item.reason for item in check_upgrade(of, release, releases or BOOKWORM) if isinstance(item, Refusal)]


def rotations(world: World, events: list[Event] | None = None) -> Rotations:
    return Rotations(environment(), (events if events is not None else []).append, connect=Handle(world))


def test_upgrades_every_node_and_updates_the_inventory() -> None:
    world, events = World(), []
    assert rotations(world).behind("trixie") == NAMES
    rotations(world, events).apply(UPGRADE)
    assert {machine.release for machine in world.machines.values()} == {"trixie"}
    assert all(machine.serves for machine in world.machines.values())
    assert (world.recorded, world.least_serving) == ("trixie", 2)
    assert not [event for event in events if isinstance(event, Noted)]
    assert rotations(world).behind("trixie") == ()


def test_asks_the_operator_to_update_an_unmanaged_inventory() -> None:
    events: list[Event] = []
    rotations(World(keeps_inventory=False), events).apply(UPGRADE)
    (note,) = [event for event in events if isinstance(event, Noted)]
    assert note.text == "now set base_debian_release: trixie in inventories/test"


def test_partly_upgraded_node_can_be_resumed_but_not_aborted() -> None:
    world = World(fails={("node-2", Step.UPGRADE): RemoteError("no answer")})
    with pytest.raises(ChangeHalted, match="the node stays drained"):
        rotations(world).apply(UPGRADE)
    with pytest.raises(ChangeHalted, match="node-2 is only partly upgraded"):
        rotations(world).abort()
    rotations(world).resume()
    assert {machine.release for machine in world.machines.values()} == {"trixie"}


def test_new_upgrade_continues_one_aborted_between_nodes() -> None:
    world = World(fails={("node-3", Step.DRAIN): RemoteError("no answer")})
    with pytest.raises(ChangeHalted):
        rotations(world).apply(UPGRADE)
    rotations(world).abort()
    left = rotations(world).behind("trixie")
    assert left == ("node-1", "node-3")
    rotations(world).apply(Change(Kind.UPGRADE, left, release="trixie"))
    assert {machine.release for machine in world.machines.values()} == {"trixie"}


def test_failed_apt_check_changes_nothing() -> None:
    world = World(refused_upgrade="node-2: its package sources do not lead to Debian 13")
    for verb in (rotations(world).plan, rotations(world).apply):
        with pytest.raises(RemoteError, match="do not lead to Debian 13"):
            verb(UPGRADE)
    assert world.acts == []


def test_node_without_a_recorded_release_is_debian_12() -> None:
    said: dict[str, dict[str, Any]] = {"node-1": {}, "node-2": {"base_debian_release": "trixie"}}
    looked: Any = SimpleNamespace(
        facts={name: SimpleNamespace(identity=IdentityFacts(settings=settings)) for name, settings in said.items()}
    )
    assert debian_releases(looked) == {"node-1": "bookworm", "node-2": "trixie"}


def test_an_unknown_release_is_refused() -> None:
    with pytest.raises(InputError, match="the Debian release must be bookworm or trixie, not 'sid'"):
        rotations(World()).plan(Change(Kind.UPGRADE, NAMES, release="sid"))


def test_plan_warns_of_irreversibility_and_version_changes() -> None:
    plan = rotations(World()).plan(UPGRADE)
    assert plan.refusals == ()
    told = " ".join(plan.warnings)
    assert "an upgrade cannot be rolled back" in told
    assert "runs the application on PHP 8.4 instead of 8.2" in told
    assert "must fit into database_gcache_mib" in told
    assert "OpenSearch changes from 2.19.4 to 3.8.0" in told


@pytest.mark.parametrize(
    ("variables", "packages", "unavailable"),
    [
        ({}, {"php8.2-cli", "php8.2-gmp"}, "PHP 8.2"),
        ({}, {"php8.4-cli", "php8.4-imap"}, "php8.4-imap"),
        ({}, {"php8.4-cli", "php8.4-gmp"}, None),
        ({"php_source": "sury"}, {"php8.2-cli", "php8.4-imap"}, None),
    ],
)
def test_php_of_a_retained_release_must_be_available(
    variables: dict[str, Any], packages: set[str], unavailable: str | None
) -> None:
    results = check_upgrade(described(**variables), "trixie", BOOKWORM, frozenset(packages))
    reasons = [item.reason for item in results if isinstance(item, Refusal)]
    assert reasons == (
        [f"a retained release needs {unavailable}, which Debian 13 does not have"] if unavailable else []
    )


def test_pinned_search_version_gives_no_warning() -> None:
    environment = described(search_version="2.19.4")
    assert not [told for told in check_upgrade(environment, "trixie", BOOKWORM) if "OpenSearch" in str(told)]


@pytest.mark.parametrize(
    ("variables", "words"),
    [
        ({"rabbitmq_enabled": True}, "RabbitMQ 4.0 cannot join a 3.10 cluster"),
        ({"php_fpm_version": "8.2"}, "php_fpm_version is 8.2 in the inventory, but Debian 13 has PHP 8.4"),
        (
            {"search_engine": "elasticsearch", "search_repository_local_directory": "/var/cache/trivet/search"},
            "Elasticsearch from packaging/search needs Java 17, but Debian 13 has 21",
        ),
    ],
)
def test_refuses_incompatible_versions(variables: dict[str, Any], words: str) -> None:
    (reason,) = refusals(described(**variables))
    assert words in reason


def test_accepts_a_configured_php_that_the_target_release_has() -> None:
    assert refusals(described(php_fpm_version="8.4")) == []


def test_refuses_web_nodes_and_downgrades() -> None:
    with_web = dataclasses.replace(environment(), web_nodes=(Node("web-1", 11, "192.0.2.41"),))
    assert "web-1 would keep the old Debian" in refusals(with_web)[0]
    (reason,) = refusals(environment(), {**BOOKWORM, "node-2": "trixie"}, release="bookworm")
    assert reason == "node-2 has a newer Debian than bookworm"
