# SPDX-License-Identifier: GPL-3.0-or-later
"""Which failures the healer repairs, and which it must not touch."""

from __future__ import annotations

import itertools
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.unit import agent_views as views
from tests.unit.agent_views import CLOCK, NAMES, UUID, Cluster, with_services
from trivet.node.agent.repair import (
    Action,
    Decision,
    IncidentEvent,
    Memory,
    Policy,
    decide,
    memory_from_dict,
    memory_to_dict,
    repair_leader,
)
from trivet.node.agent.symptoms import symptoms
from trivet.node.common.symptom import KILL, START, RepairAction, View
from trivet.node.health.facts import Flag, LeaseMode
from trivet.node.services.database.election import elect
from trivet.node.services.database.facts import HUGE_ROWS, Client, DatabaseFacts
from trivet.node.services.database.repair import BOOTSTRAP, SETTLE
from trivet.node.services.files.facts import FilesFacts
from trivet.node.services.files.repair import RESET_CLIENTS, RESTART_BRICK, START_BRICK
from trivet.node.services.proxy.facts import Certificate
from trivet.node.services.redis.facts import RedisFacts, RedisInstance, SentinelView
from trivet.node.services.redis.repair import FOLLOW
from trivet.node.services.search.facts import SearchFacts
from trivet.node.services.search.repair import ALLOW_ALLOCATION, RETRY_ALLOCATION

POLICY = Policy()
LOOK_SECONDS = 5.0
UNITS = views.config(1).units
NODE = views.node(1)


def watch(view: View, looks: int, memory: Memory | None = None, start: float = 1000.0) -> list[Decision]:
    """Return the decisions of several checks with the same facts."""
    decisions = []
    for number in range(looks):
        decisions.append(decide(view, memory or {}, start + number * LOOK_SECONDS, POLICY))
        memory = decisions[-1].memory
    return decisions


def acts(view: View, looks: int = 14) -> list[Action]:
    return [action for decision in watch(view, looks) for action in decision.actions]


def repair_actions(view: View, looks: int = 15) -> set[tuple[str, tuple[str, ...]]]:
    return {
        (action.symptom.remedy.kind, action.symptom.remedy.arguments)
        for action in acts(view, looks)
        if action.symptom.remedy
    }


# ---------------------------------------------------------------- arbitrary facts

DATABASES = [
    NODE.of(DatabaseFacts),
    replace(NODE.of(DatabaseFacts), state="Donor/Desynced"),
    replace(NODE.of(DatabaseFacts), state="Joined"),
    replace(NODE.of(DatabaseFacts), state="Initialized", cluster_status="non-Primary", ready=False, connected=False),
    replace(NODE.of(DatabaseFacts), error="mariadb did not end in 3.0 s", cluster_status="", ready=False),
    replace(NODE.of(DatabaseFacts), error="mariadb: ERROR 1040 (HY000): Too many connections", cluster_status=""),
    replace(NODE.of(DatabaseFacts), error="ERROR 2002", down=True, cluster_status="", saved_uuid=UUID, saved_seqno=7),
    replace(NODE.of(DatabaseFacts), error="ERROR 2002", down=True, cluster_status="", saved_uuid=UUID, saved_seqno=-1),
    replace(NODE.of(DatabaseFacts), error="ERROR 2002", cluster_status="", transfer="wsrep_sst_mariabackup"),
]
INSTANCES = [
    RedisInstance(role="slave", primary_address="10.0.0.1", primary_link_up=True),
    RedisInstance(role="master"),
    RedisInstance(role="slave", loading=True),
    RedisInstance(role="slave", primary_sync_in_progress=True),
    RedisInstance(error="10.0.0.1:6380: timed out"),
    RedisInstance(role="master", failover_state="waiting-for-sync"),
]
SEARCHES = [
    NODE.of(SearchFacts),
    replace(NODE.of(SearchFacts), allocation="primaries"),
    replace(NODE.of(SearchFacts), allocation="primaries", allocation_flag=Flag(owner="rotation-1", expires=CLOCK + 60)),
    replace(NODE.of(SearchFacts), unassigned_shards=3),
    replace(NODE.of(SearchFacts), unassigned_shards=3, initializing_shards=1),
    replace(NODE.of(SearchFacts), error="10.0.0.1:9200/: timed out"),
]
FILES = [
    NODE.of(FilesFacts),
    replace(NODE.of(FilesFacts), brick_online=False),
    replace(NODE.of(FilesFacts), mounted=False, writable=False),
    replace(NODE.of(FilesFacts), writable=False, mount_error="no answer in 4.2 s"),
    replace(NODE.of(FilesFacts), writable=False, mount_error="[Errno 30] Read-only file system"),
]
STATES = ["active"] * 8 + ["inactive", "failed", "activating", "deactivating", "reloading", "unknown"]


@st.composite
def clusters(draw: st.DrawFn) -> Cluster:
    """Generate three nodes in arbitrary states."""
    cluster = views.healthy()
    for name in NAMES:
        found = draw(st.sampled_from(DATABASES))
        units = {unit: draw(st.sampled_from(STATES)) for unit in UNITS}
        cluster = views.change(cluster, name, "host", units=units)
        instances = {instance: draw(st.sampled_from(INSTANCES)) for instance in ("cache", "session")}
        sentinel = draw(st.sampled_from([SentinelView(address=f"10.0.0.{n}", flags=("master",)) for n in (1, 2, 3)]))
        facts = cluster[name]
        redis = replace(facts.of(RedisFacts), instances=instances, sentinels={"cache": sentinel, "session": sentinel})
        cluster[name] = with_services(
            facts,
            replace(found, unit=units["mariadb"]),
            redis,
            draw(st.sampled_from(SEARCHES)),
            draw(st.sampled_from(FILES)),
        )
        if draw(st.booleans()):
            for other in NAMES:
                cluster = views._proxies_see(cluster, other, "DOWN")
    return cluster


def actions_by_node(cluster: Cluster) -> dict[str, list[Action]]:
    return {name: acts(views.view(cluster, name)) for name in NAMES}


# ---------------------------------------------------------------- no repair


def test_healer_does_not_repair_itself() -> None:
    """The health report shows a stopped healer, but only that healer could start itself."""
    cluster = views.healthy()
    for state in ("inactive", "failed", "masked"):
        assert symptoms(views.view(views.unit(cluster, "n1", "trivet-heal", state), "n1")) == []


def test_a_healthy_cluster_is_left_alone() -> None:
    for count in (1, 3):
        cluster = views.healthy(count)
        for name in cluster:
            assert symptoms(views.view(cluster, name)) == []


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES), st.sampled_from(NAMES))
def test_nothing_is_repaired_during_a_rollout(cluster: Cluster, voter: str, name: str) -> None:
    assert acts(views.view(views.leased(cluster, voter), name)) == []


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES), st.sampled_from(NAMES))
def test_backup_does_not_block_repairs(cluster: Cluster, voter: str, name: str) -> None:
    beside = views.leased(cluster, voter, by="backup", mode=LeaseMode.NO_CHANGE)
    assert acts(views.view(beside, name)) == acts(views.view(cluster, name))


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES))
def test_nothing_is_repaired_during_a_pause(cluster: Cluster, name: str) -> None:
    assert acts(views.view(views.paused(cluster, name), name)) == []


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES), st.sampled_from(NAMES))
def test_paused_member_blocks_cluster_repairs(cluster: Cluster, idle: str, name: str) -> None:
    for action in acts(views.view(views.paused(cluster, idle), name)):
        assert not action.symptom.cluster_wide


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES), st.sampled_from(["web", "database", "redis", "search"]))
def test_drained_service_is_not_repaired(cluster: Cluster, name: str, service: str) -> None:
    drained = views.drained(cluster, name, service)
    assert all(action.symptom.service != service for action in acts(views.view(drained, name)))
    for other in set(NAMES) - {name}:
        for action in acts(views.view(drained, other)):
            assert action.symptom.service != service or not action.symptom.cluster_wide


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES))
def test_fully_drained_node_is_not_repaired(cluster: Cluster, name: str) -> None:
    assert acts(views.view(views.drained(cluster, name, "web", "database", "redis", "search"), name)) == []


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES))
def test_package_lock_blocks_repairs(cluster: Cluster, name: str) -> None:
    assert acts(views.view(views.change(cluster, name, "host", package_lock=True), name)) == []


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES))
def test_unknown_flags_block_repairs(cluster: Cluster, name: str) -> None:
    assert acts(views.view(views.change(cluster, name, "host", error="systemctl did not end in 3.0 s"), name)) == []


def test_growing_transaction_is_reported_once() -> None:
    keys = set()
    for rows in (HUGE_ROWS, 2 * HUGE_ROWS):
        client = Client(number=7, user="shop", host="10.0.0.2:4711", transaction_seconds=60, rows=rows)
        cluster = views.change(views.healthy(), "n1", "database", huge=(client,))
        [found] = symptoms(views.view(cluster, "n1"))
        assert found.remedy is None
        assert "shop from n2 (connection 7)" in found.reason
        assert found.next_command == "ssh 10.0.0.1 mariadb-admin kill 7"
        keys.add(found.key)
    assert len(keys) == 1


def test_crashing_member_is_reported_with_resync_advice_while_others_serve() -> None:
    moments = (views.CLOCK - 30.0, views.CLOCK - 15.0)
    fallen = views.change(
        views.unit(views.healthy(), "n1", "mariadb", "activating"), "n1", "host", falls={"mariadb": moments}
    )
    [found] = [item for item in symptoms(views.view(fallen, "n1")) if item.problem == "flapping"]
    assert found.remedy is None
    assert found.next_command == (
        "ssh 10.0.0.1 journalctl -u mariadb -n 50 --no-pager; if its data is corrupt, resync it from the other "
        "members: ssh 10.0.0.1 'systemctl stop mariadb && mv /var/lib/mysql /var/lib/mysql.damaged && "
        "install -d -o mysql -g mysql /var/lib/mysql && systemctl start mariadb'"
    )
    alone = views.change(
        views.unit(views.healthy(1), "n1", "mariadb", "activating"), "n1", "host", falls={"mariadb": moments}
    )
    [found] = [item for item in symptoms(views.view(alone, "n1")) if item.problem == "flapping"]
    assert found.next_command == "ssh 10.0.0.1 journalctl -u mariadb -n 50 --no-pager"


@pytest.mark.parametrize("unit", ["mariadb", "trivet-shared"])
def test_unit_waiting_for_peers_flaps_only_when_they_are_up(unit: str) -> None:
    moments = (views.CLOCK - 30.0, views.CLOCK - 15.0)
    cluster = views.change(views.unit(views.healthy(), "n1", unit, "activating"), "n1", "host", falls={unit: moments})
    flaps = [item.subject for item in symptoms(views.view(cluster, "n1")) if item.problem == "flapping"]
    assert flaps == [unit]
    for name in views.NAMES:
        cluster = views.change(cluster, name, "files", mounted=False)
        cluster = views.change(cluster, name, "database", cluster_status="non-Primary", ready=False)
        cluster = views.change(cluster, name, "proxies", servers=())
    assert not [item for item in symptoms(views.view(cluster, "n1")) if item.problem == "flapping"]


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("unit", ["nginx", "php-fpm", "mariadb", "keepalived"])
def test_a_masked_unit_is_not_started(name: str, unit: str) -> None:
    assert not acts(views.view(views.unit(views.healthy(), name, unit, "masked"), name))


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES), st.sampled_from(UNITS))
def test_temporarily_disabled_unit_is_not_started(cluster: Cluster, name: str, unit: str) -> None:
    disabled = views.change(cluster, name, "host", disabled_units={unit: Flag(owner="rotation-1")})
    for action in acts(views.view(disabled, name)):
        assert action.symptom.subject != unit


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES))
def test_a_state_transfer_is_never_disturbed(cluster: Cluster, name: str) -> None:
    receiving = views.change(cluster, name, "database", transfer="wsrep_sst_mariabackup")
    assert all(action.symptom.service != "database" for action in acts(views.view(receiving, name)))
    for other in set(NAMES) - {name}:
        for action in acts(views.view(receiving, other)):
            assert action.symptom.remedy and action.symptom.remedy.kind not in (SETTLE, BOOTSTRAP)


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES))
def test_transitioning_unit_is_not_repaired_unless_the_cluster_is_down(cluster: Cluster, name: str) -> None:
    for action in acts(views.view(cluster, name)):
        remedy = action.symptom.remedy
        assert remedy is not None
        if remedy.kind in (START, KILL):
            assert all(cluster[name].host.units[unit] in ("active", "inactive", "failed") for unit in remedy.arguments)


@pytest.mark.parametrize(
    "error",
    [
        "mariadb: ERROR 1040 (HY000): Too many connections",
        "no time left for the query",
        "invalid facts: expected int, got str",
        "KeyError: 'name'",
    ],
)
def test_rejected_or_skipped_query_is_not_a_hang(error: str) -> None:
    cluster = views.change(views.healthy(), "n2", "database", error=error)
    assert acts(views.view(cluster, "n2")) == []


@pytest.mark.parametrize(
    "error",
    [
        "no response from rabbit@n2 within 3.0 s",
        "nothing is listening on 10.0.0.2:53",
        "10.0.0.2:6380: connection closed by the server",
    ],
)
def test_unresponsive_server_is_a_hang(error: str) -> None:
    cluster = views.change(views.healthy(), "n2", "database", error=error)
    assert [symptom.problem for symptom in symptoms(views.view(cluster, "n2"))] == ["hangs"]


def test_mount_that_rejects_writes_is_not_remounted() -> None:
    cluster = views.change(views.healthy(), "n2", "files", writable=False, mount_error="[Errno 5] Input/output error")
    assert acts(views.view(cluster, "n2")) == []


def test_slow_mount_is_reported_but_not_remounted() -> None:
    slow = {"writable": False, "mount_error": "no answer in 2.9 s", "mount_timed_out": True}
    decisions = watch(views.view(views.change(views.healthy(), "n2", "files", **slow), "n2"), 30)
    assert not any(decision.actions for decision in decisions)
    reasons = [notice.symptom.reason for decision in decisions for notice in decision.notices]
    assert reasons == ["the shared volume is slow: no answer in 2.9 s"]


def test_mount_that_was_not_checked_is_not_remounted() -> None:
    cluster = views.healthy()
    cluster["n2"] = with_services(cluster["n2"], FilesFacts(error="no answer in 4.8 s"))
    decisions = watch(views.view(cluster, "n2"), 30)
    assert {action.symptom.subject for decision in decisions for action in decision.actions} == {"glusterd"}


def test_many_hung_services_mean_overload() -> None:
    cluster = views.healthy()
    for service in ("database", "cache", "search"):
        cluster = views.hung(cluster, "n2", service)
    assert acts(views.view(cluster, "n2")) == []
    told = [notice for decision in watch(views.view(cluster, "n2"), 5) for notice in decision.notices]
    assert len(told) == 3 and all("overloaded" in notice.symptom.reason for notice in told)


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES))
def test_disruptive_repair_requires_a_serving_peer(cluster: Cluster, name: str) -> None:
    view = views.view(cluster, name)
    for action in acts(view):
        remedy = action.symptom.remedy
        if remedy is not None and remedy.kind == KILL:
            assert action.needs_lease
            if remedy.arguments == ("mariadb",):
                assert any(
                    peer.of(DatabaseFacts).ready and peer.of(DatabaseFacts).cluster_status == "Primary"
                    for peer in view.peers.values()
                )


# ---------------------------------------------------------------- repairs


@pytest.mark.parametrize("unit", UNITS)
def test_a_service_that_stays_down_is_started(unit: str) -> None:
    cluster = views.stopped(views.healthy(), "n2", unit)
    if unit == "mariadb":
        cluster = views.database_down(views.healthy(), "n2")
    decisions = watch(views.view(cluster, "n2"), 2)
    assert decisions[0].actions == ()
    assert [action.symptom.remedy.arguments for action in decisions[1].actions if action.symptom.remedy] == [(unit,)]
    assert acts(views.view(cluster, "n1")) == []


@pytest.mark.parametrize(
    ("service", "units"),
    [
        ("database", ("mariadb",)),
        ("cache", ("redis-cache",)),
        ("session", ("redis-session",)),
        ("search", ("opensearch",)),
        ("web", ("php-fpm", "nginx")),
        ("mount", ("trivet-shared",)),
        ("files", ("glusterd",)),
    ],
)
def test_hung_service_is_restarted_after_consecutive_checks(service: str, units: tuple[str, ...]) -> None:
    hung, healthy = views.view(views.hung(views.healthy(), "n2", service), "n2"), views.view(views.healthy(), "n2")
    memory: Memory = {}
    for number, view in enumerate([hung, hung, hung, healthy, hung, hung, hung]):
        decision = decide(view, memory, 1000.0 + number * LOOK_SECONDS, POLICY)
        memory = decision.memory
        assert decision.actions == ()
    actions = decide(hung, memory, 1100.0, POLICY).actions
    assert [action.symptom.remedy for action in actions] and actions[0].needs_lease
    assert actions[0].symptom.remedy and actions[0].symptom.remedy.arguments == units


def test_hung_proxy_is_restarted_sooner() -> None:
    cluster = views.hung(views.healthy(), "n2", "proxies")
    first, second = watch(views.view(cluster, "n2"), 2)
    assert first.actions == ()
    assert [action.symptom.remedy for action in second.actions] == [RepairAction(KILL, ("haproxy",))]
    assert all(action.needs_lease for action in second.actions)
    assert acts(views.view(cluster, "n1")) == []


def test_hung_keepalived_is_killed_if_a_peer_can_take_the_addresses() -> None:
    cluster = views.change(views.healthy(), "n2", "gateway", keepalived_silent=30.0)
    assert repair_actions(views.view(cluster, "n2")) == {(KILL, ("keepalived",))}
    assert acts(views.view(cluster, "n1")) == []
    for name in ("n1", "n3"):
        cluster = views.change(cluster, name, "gateway", keepalived_silent=30.0)
    assert acts(views.view(cluster, "n2")) == []


def test_last_serving_node_is_not_killed() -> None:
    cluster = views.hung(views.hung(views.healthy(), "n1", "search"), "n2", "search")
    assert repair_actions(views.view(cluster, "n1")) == {(KILL, ("opensearch",))}
    cluster = views.hung(cluster, "n3", "search")
    for name in NAMES:
        assert acts(views.view(cluster, name)) == []
    decisions = watch(views.view(cluster, "n1"), 5)
    told = [notice for decision in decisions for notice in decision.notices]
    assert [notice.symptom.next_command for notice in told] == ["ssh 10.0.0.1 systemctl restart opensearch"]


def test_single_node_needs_no_serving_peer() -> None:
    cluster = views.hung(views.healthy(1), "n1", "search")
    assert repair_actions(views.view(cluster, "n1")) == {(KILL, ("opensearch",))}
    assert repair_actions(views.view(views.database_down(views.healthy(1), "n1"), "n1")) == {(START, ("mariadb",))}


@pytest.mark.parametrize(
    ("nodes", "error", "checks"),
    [(3, "it did not end in 3.0 s", 4), (1, "it did not end in 3.0 s", 12), (1, "nothing is listening", 4)],
)
def test_single_node_waits_longer_for_a_service_that_may_be_slow(nodes, error, checks) -> None:
    cluster = views.change(views.healthy(nodes), "n1", "search", error=error)
    assert [item.looks for item in symptoms(views.view(cluster, "n1")) if item.problem == "hangs"] == [checks]


def test_restarts_brick_self_heal_daemon_and_mount() -> None:
    cluster = views.healthy()
    for facts in ({"brick_online": False}, {"self_heal_online": False}):
        broken = views.change(cluster, "n2", "files", **facts)
        assert repair_actions(views.view(broken, "n2")) == {(START_BRICK, ())}
    # With a frozen brick, the heal report hangs too.
    unheard = {"bricks_unheard": ("10.0.0.2",), "heal": (), "heal_error": "gluster did not end in 3.0 s"}
    assert repair_actions(views.view(views.change(cluster, "n2", "files", **unheard), "n2")) == {(RESTART_BRICK, ())}
    assert repair_actions(views.view(views.change(cluster, "n1", "files", **unheard), "n1")) == set()
    stale = views.change(cluster, "n1", "files", bricks_unheard=("10.0.0.2",))
    assert [repair_actions(views.view(stale, name)) for name in ("n2", "n3")] == [{(RESET_CLIENTS, ())}, set()]
    two = views.change(cluster, "n2", "files", bricks_unheard=("10.0.0.1", "10.0.0.2"))
    assert repair_actions(views.view(two, "n2")) == set(), "the other two copies must be there"
    lost = views.change(cluster, "n2", "files", mounted=False, writable=False)
    assert repair_actions(views.view(lost, "n2")) == {(KILL, ("trivet-shared",))}


def test_one_node_lifts_an_allocation_limit_without_an_owner() -> None:
    cluster = views.healthy()
    for name in NAMES:
        cluster = views.change(cluster, name, "search", allocation="primaries")
    acting = {name: repair_actions(views.view(cluster, name)) for name in NAMES}
    assert acting == {"n1": {(ALLOW_ALLOCATION, ())}, "n2": set(), "n3": set()}
    owned = Flag(owner="alice", expires=CLOCK + 60)
    for name in NAMES:
        cluster = views.change(cluster, name, "search", allocation_flag=owned)
    assert acts(views.view(cluster, "n1")) == []


def test_retries_failed_allocations_when_no_shard_moves() -> None:
    cluster = views.healthy()
    for name in NAMES:
        cluster = views.change(cluster, name, "search", unassigned_shards=2, status="yellow")
    assert repair_actions(views.view(cluster, "n1")) == {(RETRY_ALLOCATION, ())}
    for busy in ({"initializing_shards": 1}, {"relocating_shards": 1}, {"delayed_shards": 1}, {"nodes": 2}):
        assert acts(views.view(views.change(cluster, "n1", "search", **busy), "n1")) == []


def second_primary() -> Cluster:
    cluster = views.healthy()
    instances = {**cluster["n2"].of(RedisFacts).instances, "cache": RedisInstance(role="master")}
    return views.change(cluster, "n2", "redis", instances=instances)


def test_a_second_redis_primary_follows_the_one_that_most_sentinels_name() -> None:
    cluster = second_primary()
    assert repair_actions(views.view(cluster, "n2")) == {(FOLLOW, ("cache", "10.0.0.1"))}
    assert acts(views.view(cluster, "n1")) == [] == acts(views.view(cluster, "n3"))


def test_primary_is_not_demoted_by_a_minority_of_sentinels() -> None:
    cluster = second_primary()
    assert acts(views.view(cluster, "n2", heard=set())) == []
    doubtful = views.change(
        cluster, "n3", "redis", sentinels={name: SentinelView(error="timed out") for name in ("cache", "session")}
    )
    assert acts(views.view(doubtful, "n2", heard={"n3"})) == []
    for changes in ({"tilt": True}, {"failover_state": "wait_start"}, {"flags": ("master", "failover_in_progress")}):
        sentinels = {name: replace(view, **changes) for name, view in cluster["n3"].of(RedisFacts).sentinels.items()}  # type: ignore[arg-type]
        assert acts(views.view(views.change(cluster, "n3", "redis", sentinels=sentinels), "n2")) == []
    gone = views.change(cluster, "n1", "redis", instances={"cache": RedisInstance(error="timed out")})
    assert acts(views.view(gone, "n2")) == []


@pytest.mark.slow
@given(clusters())
def test_at_most_one_primary_is_left_without_being_demoted(cluster: Cluster) -> None:
    """Regardless of what the Sentinels report, the primary that a node is told to follow is not demoted."""
    acting = actions_by_node(cluster)
    for instance in ("cache", "session"):
        demoted, followed = set(), set()
        for name, actions in acting.items():
            for action in actions:
                remedy = action.symptom.remedy
                if remedy is not None and remedy.kind == FOLLOW and remedy.arguments[0] == instance:
                    demoted.add(name)
                    followed.add(remedy.arguments[1])
        assert len(followed) <= 1
        assert not {f"10.0.0.{name[1:]}" for name in demoted} & followed


# ---------------------------------------------------------------- two agents


@pytest.mark.slow
@given(clusters(), st.sets(st.sampled_from(NAMES)))
def test_only_one_agent_repairs_a_cluster_incident(cluster: Cluster, heard: set[str]) -> None:
    acting: dict[str, set[str]] = {}
    for name in heard:
        for action in acts(views.view(cluster, name, heard)):
            if action.symptom.cluster_wide and not action.symptom.each_its_part:
                assert action.needs_lease
                acting.setdefault(action.symptom.key, set()).add(name)
    assert all(len(names) == 1 for names in acting.values())


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES))
def test_isolated_agent_makes_no_cluster_repair(cluster: Cluster, name: str) -> None:
    for action in acts(views.view(cluster, name, heard=set())):
        assert not action.symptom.cluster_wide


def test_repair_leader_is_the_lowest_eligible_node() -> None:
    cluster = views.healthy()
    assert repair_leader(views.view(cluster, "n3")) == "n1"
    assert repair_leader(views.view(cluster, "n3", heard={"n2"})) == "n2"
    assert repair_leader(views.view(cluster, "n3", heard=set())) is None
    assert repair_leader(views.view(views.paused(cluster, "n1"), "n3")) == "n2"


# ---------------------------------------------------------------- Galera after an outage


@pytest.mark.slow
@given(clusters())
def test_only_the_elected_member_bootstraps_and_only_after_an_outage(cluster: Cluster) -> None:
    reports = views.reports(cluster)
    winners = []
    for name, actions in actions_by_node(cluster).items():
        for action in actions:
            remedy = action.symptom.remedy
            if remedy is None or remedy.kind not in (BOOTSTRAP, SETTLE):
                continue
            assert not any(report.primary for report in reports.values())
            if remedy.kind == BOOTSTRAP:
                election = elect(views.config(1).members, reports)
                assert election.acts(name) and remedy.arguments == (election.position,)
                assert action.needs_lease
                winners.append(name)
    assert len(set(winners)) <= 1


def test_after_a_clean_stop_of_all_the_most_advanced_bootstraps() -> None:
    cluster = views.outage(7, 9, 8)
    acting = {name: repair_actions(views.view(cluster, name)) for name in NAMES}
    assert acting == {"n1": set(), "n2": {(BOOTSTRAP, (f"{UUID}:9",))}, "n3": set()}


@pytest.mark.parametrize("missing", NAMES)
def test_missing_member_blocks_the_bootstrap_and_is_reported(missing: str) -> None:
    cluster = views.outage(7, 9, 8)
    others = set(NAMES) - {missing}
    for name in others:
        view = views.view(cluster, name, others)
        assert acts(view) == []
        told = [notice for decision in watch(view, 5) for notice in decision.notices]
        assert len(told) == 1
        assert f"no report from {missing}" in told[0].symptom.reason and "seqno" in told[0].symptom.reason
        assert told[0].symptom.next_command and "database bootstrap" in told[0].symptom.next_command
        assert told[0].alert == (name == min(others))


def test_waiting_members_are_stopped_before_the_winner_bootstraps() -> None:
    cluster = views.outage(-1, 9, 8)
    waiting = views.database_down(cluster, "n3", 8, state="activating")
    assert repair_actions(views.view(waiting, "n3")) == {(SETTLE, ())}
    assert repair_actions(views.view(waiting, "n1")) == {(SETTLE, ())}
    assert repair_actions(views.view(waiting, "n2")) == set()
    settled = views.outage(10, 9, 8)
    decisions = watch(views.view(waiting, "n1"), 4)
    memory = decisions[-1].memory
    after = decide(views.view(settled, "n1"), memory, 1030.0, POLICY)
    assert [action.symptom.remedy.kind for action in after.actions if action.symptom.remedy] == [BOOTSTRAP]


def after_power_cut(heard: set[str] | None = None, **changes: dict[str, Any]) -> View:
    """Return the view of n1 while every member waits with its saved view, except for the changes to its report."""
    cluster = views.healthy()
    for name in NAMES:
        cluster = views.database_down(cluster, name, -1, state="activating")
    said = {
        name: replace(report, **{"view_saved": True, **changes.get(name, {})})
        for name, report in views.reports(cluster).items()
    }
    return views.view(cluster, "n1", heard, said)


def with_host(view: View, **values: Any) -> View:
    return replace(view, own=replace(view.own, host=replace(view.own.host, **values)))


def first_acting_check(view: View, memory: Memory | None = None) -> int | None:
    return next((number for number, decision in enumerate(watch(view, 40, memory), 1) if decision.actions), None)


def test_pc_recovery_comes_first() -> None:
    assert first_acting_check(after_power_cut()) == 12


@pytest.mark.parametrize("uptime", [9000.0, 8.0])
@pytest.mark.parametrize(
    ("changes", "check"),
    [
        ({"n1": {"view_size": 3}, "n2": {"view_size": 3}, "n3": {"view_size": 3}}, 12),
        ({"n1": {"view_size": 3}, "n2": {"view_size": 2}, "n3": {"view_size": 2}}, 2),
        ({"n3": {"view_saved": False}}, 2),
        ({"n3": {"unit": "failed", "process": False}}, 2),
        ({"n2": {"view_size": 2, "initializing": True}}, 12),
        ({"n2": {"view_size": 2, "unit": "active", "answers": True, "component": "non-Primary"}}, 12),
    ],
)
def test_the_election_waits_only_while_galera_may_recover(changes: dict[str, Any], check: int, uptime: float) -> None:
    assert first_acting_check(with_host(after_power_cut(**changes), uptime_seconds=uptime)) == check


def test_a_member_that_boots_later_is_not_reported_at_once() -> None:
    decisions = watch(with_host(after_power_cut(heard={"n2"}), uptime_seconds=8.0), 10)
    assert {(decision.held_back, decision.actions, decision.notices) for decision in decisions} == {
        ("the machine has just booted", (), ())
    }


@pytest.mark.parametrize(
    "earlier",
    [
        after_power_cut(n1={"recovering": True}),
        after_power_cut(n3={"recovering": True}),
        after_power_cut(heard={"n2"}),
    ],
)
def test_pc_recovery_gets_its_checks_after_the_last_member_is_ready(earlier: View) -> None:
    decisions = watch(earlier, 40)
    assert not any(decision.actions for decision in decisions)
    assert [notice.news for decision in decisions for notice in decision.notices if notice.symptom.each_its_part] == [
        IncidentEvent.NOTICED
    ]
    assert first_acting_check(after_power_cut(), decisions[-1].memory) == 12


def test_a_member_is_not_stopped_for_an_election_during_its_crash_recovery() -> None:
    assert first_acting_check(after_power_cut(n1={"recovering": True}, n2={"view_saved": False})) is None
    assert first_acting_check(after_power_cut(n3={"recovering": True}, n2={"view_saved": False})) is not None


def test_a_member_in_a_crash_loop_does_not_delay_the_election() -> None:
    view = with_host(after_power_cut(n3={"recovering": True}), falls={"mariadb": (CLOCK - 30, CLOCK - 15)})
    assert repair_actions(view) == {(SETTLE, ())}


def test_a_cluster_whose_agents_are_dead_is_not_down() -> None:
    """The local HAProxy sees the other databases as ready, so a stopped member joins them normally."""
    cluster = views.database_down(views.healthy(), "n2")
    assert repair_actions(views.view(cluster, "n2", heard=set())) == {(START, ("mariadb",))}


@pytest.mark.parametrize("name", NAMES)
def test_drained_or_disabled_member_blocks_the_recovery(name: str) -> None:
    for withheld in (
        views.drained(views.outage(7, 9, 8), name, "database"),
        views.change(views.outage(7, 9, 8), name, "host", disabled_units={"mariadb": Flag(owner="rotation-1")}),
    ):
        assert all(acts(views.view(withheld, other)) == [] for other in NAMES)


def test_servers_that_hang_are_not_stopped_for_an_election() -> None:
    cluster = views.outage(7, 9, 8)
    hung = views.unit(cluster, "n1", "mariadb", "active")
    hung = views.change(hung, "n1", "database", unit="active", error="mariadb did not end in 3.0 s", down=False)
    assert all(acts(views.view(hung, name)) == [] for name in NAMES)


# ---------------------------------------------------------------- retries and notifications


def test_failing_repair_backs_off_and_gives_up() -> None:
    view = views.view(views.stopped(views.healthy(), "n2", "nginx"), "n2")
    decisions = watch(view, 1000)
    moments = [number * LOOK_SECONDS for number, decision in enumerate(decisions) if decision.actions]
    pauses = [later - earlier for earlier, later in itertools.pairwise(moments)]
    assert pauses == [30, 60, 120, 240]
    news = [(notice.news, notice.attempts) for decision in decisions for notice in decision.notices]
    assert news == [(IncidentEvent.NOTICED, 0), (IncidentEvent.GAVE_UP, 5)]


def test_incident_and_resolution_are_each_reported_once() -> None:
    broken, healthy = views.view(views.stopped(views.healthy(), "n2", "nginx"), "n2"), views.view(views.healthy(), "n2")
    news, memory = [], {}
    for number, view in enumerate([broken] * 4 + [healthy] * 4):
        decision = decide(view, memory, 1000.0 + 5 * number, POLICY)
        memory = dict(decision.memory)
        news += [notice.news for notice in decision.notices]
    assert news == [IncidentEvent.NOTICED, IncidentEvent.RESOLVED]


def test_repeated_crashes_do_not_reset_the_attempts() -> None:
    broken, healthy = views.view(views.stopped(views.healthy(), "n2", "nginx"), "n2"), views.view(views.healthy(), "n2")
    memory: Memory = {}
    attempts = 0
    for number in range(600):
        decision = decide(healthy if number % 10 < 5 else broken, memory, 1000.0 + 5 * number, POLICY)
        memory = decision.memory
        attempts += len(decision.actions)
    assert attempts == POLICY.attempts
    quiet = decide(healthy, memory, 9000.0, POLICY)
    assert decide(healthy, quiet.memory, 9000.0 + POLICY.attempts * POLICY.earn_back, POLICY).memory == {}


def test_stable_period_restores_an_attempt() -> None:
    broken, healthy = views.view(views.stopped(views.healthy(), "n2", "nginx"), "n2"), views.view(views.healthy(), "n2")
    memory: Memory = {}
    attempts = []
    now = 1000.0
    for _outage in range(10):
        for view, seconds in ((broken, 20.0), (healthy, POLICY.earn_back + 5.0)):
            end = now + seconds
            while now < end:
                decision = decide(view, memory, now, POLICY)
                memory = decision.memory
                attempts += [action.attempt for action in decision.actions]
                now += 5.0
    assert attempts == [1] * 10


def test_abandoned_repair_is_retried_after_a_stable_period() -> None:
    broken, healthy = views.view(views.stopped(views.healthy(), "n2", "nginx"), "n2"), views.view(views.healthy(), "n2")
    memory = watch(broken, 1000)[-1].memory
    assert [incident.gave_up for incident in memory.values()] == [True]
    gone = decide(healthy, memory, 10_000.0, POLICY).memory
    again = decide(broken, gone, 10_000.0 + POLICY.earn_back + 1, POLICY).memory
    assert [(incident.attempts, incident.gave_up) for incident in again.values()] == [(4, False)]


def test_checks_during_a_rollout_do_not_count() -> None:
    cluster = views.stopped(views.healthy(), "n2", "nginx")
    memory = watch(views.view(cluster, "n2"), 1)[-1].memory
    held = decide(views.view(views.leased(cluster, "n1"), "n2"), memory, 1010.0, POLICY)
    assert held.actions == () and held.held_back and "upscale" in held.held_back
    assert decide(views.view(cluster, "n2"), held.memory, 1015.0, POLICY).actions == ()


def test_lease_of_another_agent_does_not_block_local_repairs() -> None:
    cluster = views.leased(views.stopped(views.healthy(), "n2", "nginx"), "n2", by="agent@n1")
    assert repair_actions(views.view(cluster, "n2")) == {(START, ("nginx",))}


def test_only_one_disruptive_repair_at_a_time() -> None:
    cluster = views.hung(views.hung(views.healthy(), "n2", "search"), "n2", "cache")
    decisions = watch(views.view(cluster, "n2"), 6)
    assert [len(decision.actions) for decision in decisions] == [0, 0, 0, 1, 1, 0]


def test_no_repairs_right_after_boot() -> None:
    cluster = views.change(views.stopped(views.healthy(), "n2", "nginx"), "n2", "host", uptime_seconds=20.0)
    assert acts(views.view(cluster, "n2")) == []


@pytest.mark.slow
@given(clusters(), st.sampled_from(NAMES))
def test_incidents_survive_an_agent_restart(cluster: Cluster, name: str) -> None:
    view = views.view(cluster, name)
    memory = watch(view, 5)[-1].memory
    again = memory_from_dict(memory_to_dict(memory))
    kept = decide(view, memory, 2000.0, POLICY)
    assert [action.symptom.key for action in decide(view, again, 2000.0, POLICY).actions] == [
        action.symptom.key for action in kept.actions
    ]


def test_primary_component_reported_by_a_member_counts() -> None:
    cluster = views.database_down(views.healthy(), "n2")
    cluster = views.change(cluster, "n2", "proxies", error="nobody listens on /run/haproxy/admin.sock", down=True)
    cluster = views.stopped(cluster, "n2", "haproxy")
    assert repair_actions(views.view(cluster, "n2")) == {(START, ("mariadb",)), (START, ("haproxy",))}


def test_php_is_not_restarted_when_the_shared_files_hang() -> None:
    cluster = views.hung(views.hung(views.healthy(), "n2", "web"), "n2", "mount")
    assert repair_actions(views.view(cluster, "n2")) == {(KILL, ("trivet-shared",))}


def test_php_is_not_restarted_when_the_proxy_hangs() -> None:
    # The error of a frozen HAProxy, whose socket queue is full.
    error = "/run/haproxy/admin.sock: [Errno 11] Resource temporarily unavailable"
    cluster = views.change(views.hung(views.healthy(), "n2", "web"), "n2", "proxies", error=error)
    assert repair_actions(views.view(cluster, "n2")) == {(KILL, ("haproxy",))}


def test_php_is_not_restarted_without_a_database_writer() -> None:
    web = {("web", "php-fpm", "hangs")}
    for seqnos in ((9, 9, 9), None):
        cluster = views.outage(*seqnos) if seqnos else views.database_down(views.healthy(), "n2")
        found = symptoms(views.view(views.hung(cluster, "n2", "web"), "n2"))
        hangs = {(item.service, item.subject, item.problem) for item in found} & web
        # With one member left there is a writer, so the pages should load.
        assert hangs == (set() if seqnos else web)


def notices_of(view: View, looks: int = 8) -> list[tuple[str, bool, str | None]]:
    notices = [notice for decision in watch(view, looks) for notice in decision.notices]
    return [(notice.symptom.key, notice.alert, notice.symptom.next_command) for notice in notices]


def test_unreachable_member_is_reported_by_one_peer() -> None:
    cluster = views.healthy()
    command = "ssh 10.0.0.3 systemctl status trivet-heal"
    assert notices_of(views.view(cluster, "n1", heard={"n2"})) == [("host/n3/not heard", True, command)]
    assert notices_of(views.view(cluster, "n2", heard={"n1"})) == [("host/n3/not heard", False, command)]
    assert acts(views.view(cluster, "n1", heard={"n2"})) == []


def test_split_brain_needs_an_operator_and_names_the_command() -> None:
    cluster = views.healthy()
    for name in NAMES:
        heal = tuple(replace(brick, split_brain=2) for brick in cluster[name].of(FilesFacts).heal)
        cluster = views.change(cluster, name, "files", heal=heal)
    command = "ssh 10.0.0.1 gluster volume heal shared info split-brain"
    assert notices_of(views.view(cluster, "n1")) == [("files/shared/split-brain", True, command)]
    assert [alert for _, alert, _ in notices_of(views.view(cluster, "n3"))] == [False]
    assert all(acts(views.view(cluster, name)) == [] for name in NAMES)


@pytest.mark.parametrize(("days", "problem"), [(31, None), (3, "ends"), (-3, "over")])
def test_alerts_on_an_expiring_certificate(days: int, problem: str | None) -> None:
    cluster = views.healthy()
    for name in NAMES:
        certificate = Certificate(ends=CLOCK + days * 86400)
        cluster = views.change(cluster, name, "proxies", certificate=certificate)
    told = [
        (name, notice.symptom.problem, notice.alert)
        for name in NAMES
        for decision in watch(views.view(cluster, name), looks=14)
        for notice in decision.notices
    ]
    # Every node records it, and one sends the alert.
    assert told == ([] if problem is None else [(name, problem, name == "n1") for name in NAMES])
    assert not acts(views.view(cluster, "n1"))
