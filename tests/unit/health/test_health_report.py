# SPDX-License-Identifier: GPL-3.0-or-later
"""The health rules of every service: healthy, busy, broken and unknown."""

from __future__ import annotations

import json
from dataclasses import asdict, replace
from typing import Any

import pytest

from tests.unit.health.clusters import NOW, Facts, address, change, expectation, gateway, healthy
from trivet.node.health.facts import Disk, Drain, Flag, Pending, Unreachable, Vote
from trivet.node.health.findings import State
from trivet.node.services.database.facts import Client
from trivet.node.services.files.facts import Peer
from trivet.node.services.proxy.facts import Certificate, ProxiesFacts, ProxyServer
from trivet.node.services.redis.facts import RedisInstance
from trivet.node.services.web.facts import Page
from trivet.node.status.assess import HealthReport, assess

HEALTHY, BUSY, UNKNOWN, BROKEN = State.HEALTHY, State.BUSY, State.UNKNOWN, State.BROKEN
DRAIN = Drain(owner="rotation", reason="upscale to 12", since=NOW, expires=NOW + 600)


FULL = Disk(free_percent=3.0, free_mib=200, free_inodes_percent=90.0)


def assess_with(facts: Facts, changes: dict[str, Any], count: int = 3) -> HealthReport:
    """Return the health report after applying changes with paths such as ``node-1.database.state``."""
    for path, value in changes.items():
        facts = change(facts, path, value)
    return assess(expectation(count), facts)


def server_path(backend: str, node: str) -> str:
    servers = healthy()["node-1"].of(ProxiesFacts).servers  # type: ignore[union-attr]
    position = next(n for n, item in enumerate(servers) if (item.backend, item.server) == (backend, node))
    return f"proxies.servers.{position}.status"


def memory(node: str, used_mib: int, instance: str = "session", **more: int) -> dict[str, Any]:
    """Return the changes for a Redis instance with a limit of 128 MiB and the given usage."""
    values = {"used_memory": used_mib * 2**20, "max_memory": 128 * 2**20, **more}
    return {f"{node}.redis.instances.{instance}.{name}": value for name, value in values.items()}


def test_three_healthy_nodes_are_healthy() -> None:
    report = assess(expectation(), healthy())
    assert report.state is HEALTHY
    assert report.exit_code == 0
    assert report.problems == ()


def test_single_healthy_node_is_healthy() -> None:
    assert assess(expectation(1), healthy(1)).problems == ()


def test_one_node_needs_neither_sentinel_nor_green() -> None:
    changes: dict[str, Any] = {
        "node-1.redis.sentinels": {},
        "node-1.search.status": "yellow",
        "node-1.search.unassigned_shards": 2,
    }
    assert assess_with(healthy(1), changes, 1).problems == ()


@pytest.mark.parametrize(
    ("service", "node", "state", "words", "changes"),
    [
        # Gateway
        ("gateway", None, BROKEN, "not held by any reachable node", {"node-2.gateway.held": ()}),
        ("gateway", None, BROKEN, "2 nodes at once", {"node-2.gateway.held": (gateway(1), gateway(2))}),
        (
            "gateway",
            None,
            UNKNOWN,
            "not held by any reachable node",
            {"node-2.gateway.held": (), "node-2.gateway.error": "ip did not end in 3.0 s"},
        ),
        (
            "gateway",
            None,
            BUSY,
            "2 nodes at once",
            {"node-2.gateway.held": (gateway(1), gateway(2)), "node-1.gateway.handover": True},
        ),
        ("gateway", "node-1", BUSY, "being forwarded", {"node-1.gateway.handover": True}),
        ("gateway", "node-1", BUSY, "reloading", {"node-1.gateway.haproxy": "reloading"}),
        ("gateway", "node-1", BROKEN, "haproxy is failed", {"node-1.gateway.haproxy": "failed"}),
        ("gateway", "node-1", BROKEN, "keepalived is inactive", {"node-1.gateway.keepalived": "inactive"}),
        ("gateway", "node-1", UNKNOWN, "state cannot be read", {"node-1.proxies.error": "no answer"}),
        (
            "gateway",
            "node-1",
            BROKEN,
            "keepalived is running but hung: no answer in 11 s",
            {"node-1.gateway.keepalived_silent": 11.0},
        ),
        # Web
        ("web", "node-1", BROKEN, "nginx is failed", {"node-1.web.nginx": "failed"}),
        ("web", "node-1", BROKEN, "php*-fpm is missing", {"node-1.web.php_fpm": "missing"}),
        ("web", "node-1", BROKEN, "returns 500", {"node-1.web.direct": Page(status=500)}),
        ("web", "node-1", BROKEN, "returns 503", {"node-1.web.proxied": Page(status=503)}),
        ("web", "node-1", BROKEN, "refuses", {"node-1.web.direct": Page(error="refuses")}),
        (
            "web",
            "node-1",
            BUSY,
            "php*-fpm is reloading",
            {"node-1.web.php_fpm": "reloading", "node-1.web.direct": Page(status=502)},
        ),
        ("web", "node-1", UNKNOWN, "not responding", {"node-1.web.error": "no time left"}),
        (
            "web",
            "node-2",
            BROKEN,
            "node-1 reports this node as down",
            {f"node-1.{server_path('web', 'node-2')}": "DOWN"},
        ),
        (
            "web",
            "node-2",
            BUSY,
            "reports this node as coming up",
            {f"node-1.{server_path('web', 'node-2')}": "DOWN 1/2"},
        ),
        ("web", "node-2", BROKEN, "in maintenance", {f"node-1.{server_path('web', 'node-2')}": "MAINT"}),
        ("web", "node-2", BUSY, "is draining this node", {f"node-1.{server_path('web', 'node-2')}": "DRAIN (agent)"}),
        # Database
        ("database", "node-2", BUSY, "Donor/Desynced", {"node-2.database.state": "Donor/Desynced"}),
        ("database", "node-2", BUSY, "Joined", {"node-2.database.state": "Joined"}),
        ("database", "node-2", BUSY, "Joining", {"node-2.database.state": "Joining: receiving State Transfer"}),
        ("database", "node-2", BUSY, "wsrep_sst", {"node-2.database.transfer": "wsrep_sst_mariabackup"}),
        ("database", "node-2", BUSY, "flow control", {"node-2.database.flow_control": True}),
        (
            "database",
            "node-2",
            BUSY,
            "mariadb is activating",
            {
                "node-2.database.unit": "activating",
                "node-2.database.error": "refused",
                "node-2.database.down": True,
                "node-1.database.size": 2,
                "node-3.database.size": 2,
                f"node-1.{server_path('db_writer', 'node-2')}": "DOWN",
            },
        ),
        ("database", "node-2", BROKEN, "primary component", {"node-2.database.cluster_status": "non-Primary"}),
        ("database", "node-2", BROKEN, "Initialized", {"node-2.database.state": "Initialized"}),
        ("database", "node-2", BROKEN, "not connected", {"node-2.database.connected": False}),
        ("database", "node-2", BROKEN, "not ready", {"node-2.database.ready": False}),
        ("database", "node-2", BROKEN, "replication is disabled", {"node-2.database.wsrep": False}),
        (
            "database",
            "node-2",
            BROKEN,
            "is not running",
            {"node-2.database.error": "refused", "node-2.database.down": True, "node-2.database.unit": "failed"},
        ),
        ("database", "node-2", UNKNOWN, "not responding", {"node-2.database.error": "did not end in 3.0 s"}),
        ("database", None, BROKEN, "more than one cluster", {"node-2.database.cluster_uuid": "other"}),
        ("database", None, BROKEN, "should have 3 members", {"node-1.database.size": 2}),
        ("database", None, BUSY, "disagree", {"node-3.proxies.sticky_writer": "node-2"}),
        # Redis
        ("redis", "node-2", BUSY, "cache: is loading", {"node-2.redis.instances.cache.loading": True}),
        (
            "redis",
            "node-2",
            BUSY,
            "full resync",
            {
                "node-2.redis.instances.session.primary_sync_in_progress": True,
                "node-2.redis.instances.session.primary_link_up": False,
            },
        ),
        ("redis", "node-2", BUSY, "wait_bgsave", {"node-1.redis.instances.cache.replicas.0.state": "wait_bgsave"}),
        ("redis", "node-2", BUSY, "behind", {"node-1.redis.instances.cache.offset": 100_000_000}),
        (
            "redis",
            "node-3",
            BUSY,
            "not listed by its primary yet",
            {"node-1.redis.instances.cache.replicas.1.address": "10.9.9.9"},
        ),
        ("redis", "node-2", BROKEN, "no link", {"node-2.redis.instances.cache.primary_link_up": False}),
        ("redis", "node-2", BROKEN, "replicates from", {"node-2.redis.instances.cache.primary_address": address(3)}),
        ("redis", "node-2", BROKEN, "neither", {"node-2.redis.instances.cache.role": "sentinel"}),
        (
            "redis",
            "node-2",
            BROKEN,
            "cache: redis-cache is not running",
            {"node-2.redis.instances.cache": RedisInstance(error="refuses", down=True)},
        ),
        (
            "redis",
            "node-2",
            UNKNOWN,
            "session: not responding",
            {"node-2.redis.instances.session": RedisInstance(error="timed out")},
        ),
        ("redis", "node-1", BROKEN, "session: uses 97.7 % of its 128 MiB and does not evict", memory("node-1", 125)),
        ("redis", "node-2", BROKEN, "session: uses 100.0 % of its 128 MiB and does not evict", memory("node-2", 128)),
        ("redis", None, BROKEN, "2 nodes have the primary role", {"node-2.redis.instances.cache.role": "master"}),
        ("redis", None, BROKEN, "no node is primary", {"node-1.redis.instances.cache.role": "slave"}),
        (
            "redis",
            None,
            UNKNOWN,
            "no node is primary",
            {"node-1.redis.instances.cache": RedisInstance(error="timed out")},
        ),
        ("redis", None, BUSY, "failover", {"node-1.redis.instances.cache.failover_state": "failover-in-progress"}),
        ("redis", None, BROKEN, "disagree", {"node-2.redis.sentinels.cache.address": address(2)}),
        ("redis", "node-2", BROKEN, "no quorum", {"node-2.redis.sentinels.cache.quorum": "NOQUORUM 1 usable"}),
        ("redis", "node-2", BROKEN, "1 of 2 other Sentinels", {"node-2.redis.sentinels.cache.other_sentinels": 1}),
        (
            "redis",
            "node-2",
            BROKEN,
            "considers the primary down",
            {"node-2.redis.sentinels.cache.flags": ("master", "s_down")},
        ),
        ("redis", "node-2", BUSY, "TILT", {"node-2.redis.sentinels.cache.tilt": True}),
        (
            "redis",
            "node-3",
            BROKEN,
            "routes to no node",
            {f"node-3.{server_path('redis_cache_primary', 'node-1')}": "DOWN"},
        ),
        (
            "redis",
            "node-3",
            BROKEN,
            "routes to no node",
            {
                f"node-3.{server_path('redis_cache_primary', 'node-1')}": "DRAIN (agent)",
                "node-1.host.drains": {"redis": DRAIN},
            },
        ),
        (
            "redis",
            "node-3",
            BROKEN,
            "routes to node-1, node-2",
            {f"node-3.{server_path('redis_cache_primary', 'node-2')}": "UP"},
        ),
        # Search
        (
            "search",
            None,
            BUSY,
            "2 shards initializing",
            {"node-1.search.status": "yellow", "node-1.search.initializing_shards": 2},
        ),
        ("search", None, BUSY, "relocating", {"node-1.search.relocating_shards": 1}),
        (
            "search",
            None,
            BUSY,
            "waiting to be assigned",
            {"node-1.search.status": "yellow", "node-1.search.delayed_shards": 1},
        ),
        ("search", None, BROKEN, "is yellow", {"node-1.search.status": "yellow"}),
        ("search", None, BROKEN, "is red", {"node-1.search.status": "red"}),
        ("search", None, BROKEN, "limited to primaries", {"node-1.search.allocation": "primaries"}),
        ("search", None, BROKEN, "should have 3 nodes", {"node-1.search.nodes": 2}),
        ("search", None, BROKEN, "more than one cluster", {"node-1.search.cluster_uuid": "other"}),
        ("search", "node-1", BROKEN, "has not joined a cluster", {"node-1.search.cluster_uuid": "_na_"}),
        (
            "search",
            "node-1",
            BUSY,
            "opensearch is activating",
            {"node-1.search.error": "refused", "node-1.search.down": True, "node-1.search.unit": "activating"},
        ),
        (
            "search",
            "node-1",
            BROKEN,
            "is not running",
            {"node-1.search.error": "refused", "node-1.search.down": True, "node-1.search.unit": "inactive"},
        ),
        ("search", "node-1", UNKNOWN, "not responding", {"node-1.search.error": "/ answered 503"}),
        # Files
        ("files", "node-1", BROKEN, "1 of 2 peers", {"node-1.files.peers": (Peer(name="node-2", connected=True),)}),
        ("files", "node-1", BROKEN, "not connected to node-2", {"node-1.files.peers.0.connected": False}),
        ("files", "node-1", BROKEN, "not in state 'Peer in Cluster'", {"node-1.files.peers.0.state": "Peer Rejected"}),
        ("files", "node-1", BROKEN, "brick is offline", {"node-1.files.brick_online": False}),
        ("files", "node-1", BROKEN, "self-heal daemon", {"node-1.files.self_heal_online": False}),
        ("files", "node-1", BROKEN, "Stopped", {"node-1.files.volume_status": "Stopped"}),
        ("files", "node-1", BROKEN, "has 2 replicas", {"node-1.files.replicas": 2}),
        ("files", "node-1", BROKEN, "cannot reach the brick", {"node-1.files.heal.1.connected": False}),
        (
            "files",
            "node-1",
            BROKEN,
            "disconnected from the brick on node-2",
            {"node-1.files.bricks_unheard": (address(2),)},
        ),
        ("files", "node-1", BROKEN, "sees 0 of 3 bricks", {"node-1.files.heal": ()}),
        ("files", None, BUSY, "4 files to heal (reported by node-2)", {"node-1.files.heal.1.pending": 4}),
        ("files", None, BROKEN, "1 file in split-brain", {"node-3.files.heal.*.split_brain": 1}),
        (
            "files",
            None,
            UNKNOWN,
            "no node was queried",
            {f"node-{number}.files.heal_asked": False for number in (1, 2, 3)},
        ),
        (
            "files",
            "node-1",
            UNKNOWN,
            "cannot read the heal status",
            {"node-1.files.heal_error": "Another transaction is in progress"},
        ),
        ("files", "node-1", BROKEN, "not mounted", {"node-1.files.mounted": False, "node-1.files.writable": False}),
        ("files", "node-1", BROKEN, "is not writable", {"node-1.files.writable": False}),
        ("files", None, BROKEN, "from node-1 is not visible on node-2", {"node-2.files.seen": {"node-3": NOW}}),
        ("files", "node-1", BUSY, "glusterd is activating", {"node-1.files.glusterd": "activating"}),
        (
            "files",
            "node-1",
            BROKEN,
            "is not running",
            {"node-1.files.error": "refused", "node-1.files.down": True, "node-1.files.glusterd": "inactive"},
        ),
        ("files", "node-1", UNKNOWN, "not responding", {"node-1.files.error": "gluster did not end in 3.0 s"}),
        # Host
        ("host", "node-1", BROKEN, "3.0 % free", {"node-1.host.disks./.free_percent": 3.0}),
        ("host", "node-1", BROKEN, "inodes", {"node-1.host.disks./.free_inodes_percent": 1.0}),
        (
            "host",
            "node-1",
            BROKEN,
            "/var/lib/mysql has 3.0 % free (200 MiB)",
            {"node-1.host.disks./var/lib/mysql": FULL},
        ),
        ("host", "node-1", BROKEN, "MiB of memory are available", {"node-1.host.memory_available_mib": 20}),
        ("host", "node-1", BUSY, "package manager", {"node-1.host.package_lock": True}),
        ("host", "node-1", BROKEN, "+1.00 s off", {"node-1.host.clock_offset_seconds": 1.0}),
        ("host", "node-1", BROKEN, "firewall is not loaded", {"node-1.gateway.firewall": False}),
        ("host", "node-1", BROKEN, "trivet-agent is inactive", {"node-1.host.units.trivet-agent": "inactive"}),
        ("host", "node-1", BROKEN, "trivet-heal is failed", {"node-1.host.units.trivet-heal": "failed"}),
        ("host", "node-1", BUSY, "trivet-heal is activating", {"node-1.host.units.trivet-heal": "activating"}),
        ("host", "node-1", UNKNOWN, "not responding", {"node-1.host.error": "no /proc"}),
        ("host", "node-1", BROKEN, "identifies itself as node-2", {"node-1.node": "node-2"}),
        ("host", None, BROKEN, "the same hostname", {"node-1.host.hostname": "node-2"}),
        ("host", None, BROKEN, "apart", {"node-1.host.clock": NOW + 30}),
        ("host", "node-2", BROKEN, "is unreachable", {"node-2": Unreachable("SSH: timed out")}),
    ],
)
def test_each_fault_is_found(service: str, node: str | None, state: State, words: str, changes: dict[str, Any]) -> None:
    report = assess_with(healthy(), changes)
    found = [item for item in report.problems if (item.service, item.node) == (service, node)]
    assert any(item.state is state and words in item.reason for item in found), report.problems
    assert report.of(service).severity >= state.severity


def test_a_joining_member_makes_the_environment_busy_and_no_worse() -> None:
    changes: dict[str, Any] = {
        "node-2.database.unit": "activating",
        "node-2.database.error": "no socket",
        "node-2.database.down": True,
        "node-2.database.transfer": "wsrep_sst_mariabackup",
        "node-1.database.state": "Donor/Desynced",
        "node-1.database.size": 2,
        "node-3.database.size": 2,
        f"node-1.{server_path('db_writer', 'node-2')}": "DOWN",
    }
    assert assess_with(healthy(), changes).state is BUSY


def test_database_outage_names_the_recovery_command() -> None:
    down = {"unit": "inactive", "error": "refused", "down": True, "cluster_status": ""}
    changes = {f"node-{n}.database.{name}": value for n in (1, 2, 3) for name, value in down.items()}
    command = "trivet recover test database --plan"
    assert command in [finding.next_command for finding in assess_with(healthy(), changes).problems]
    # A starting member may find the others, a remaining one can be joined, and a slow one may be in the cluster.
    for better in (
        {"node-3.database.unit": "activating"},
        {"node-3.database.error": None, "node-3.database.cluster_status": "Primary"},
        {"node-3.database.unit": "active", "node-3.database.error": "no answer", "node-3.database.down": False},
    ):
        assert command not in [finding.next_command for finding in assess_with(healthy(), changes | better).problems]


def test_a_failover_in_progress_makes_redis_busy_and_no_worse() -> None:
    changes: dict[str, Any] = {
        "node-2.redis.sentinels.cache.flags": ("master", "o_down", "failover_in_progress"),
        "node-2.redis.instances.cache.primary_link_up": False,
        "node-3.redis.instances.cache.primary_link_up": False,
        "node-2.redis.sentinels.cache.address": address(2),
        "node-2.redis.instances.cache.role": "master",
    }
    assert assess_with(healthy(), changes).of("redis") is BUSY


def test_a_gateway_on_a_foreign_node_is_healthy_with_a_note() -> None:
    changes = {"node-1.gateway.held": (), "node-2.gateway.held": (gateway(1), gateway(2))}
    report = assess_with(healthy(), changes)
    assert report.state is HEALTHY
    assert any("10.0.0.101 of node-1 is held by node-2" in item.reason for item in report.findings)


def test_notes_do_not_make_a_host_unhealthy() -> None:
    changes: dict[str, Any] = {
        "node-1.host.failed_units": ("logrotate.service",),
        "node-1.host.pending": (Pending(service="database", kind="restart", reason="changed: 90-trivet.cnf"),),
        "node-1.host.pause": Flag(owner="alice", expires=NOW + 600),
        "node-1.host.mail_waiting": 12,
    }
    report = assess_with(healthy(), changes)
    assert report.state is HEALTHY
    notes = [item for item in report.findings if item.node == "node-1" and item.service == "host"]
    assert len(notes) == 4
    assert any(note.reason.endswith("queued for the mail relay: 12") for note in notes)
    assert any("paused by alice" in note.reason for note in notes)


@pytest.mark.parametrize(("days", "expected"), [(31, []), (29, ["expires"]), (-1, ["expired"])])
def test_an_expiring_signing_key_is_reported_once(days: int, expected: list[str]) -> None:
    expiries = {"php_source": NOW + days * 86400}
    report = assess_with(healthy(), {f"node-{number}.host.key_expiries": expiries for number in (1, 2, 3)})
    assert report.state is HEALTHY
    assert [note.reason.removeprefix("the signing key of php_source ").split()[0] for note in report.notes] == expected


def test_pending_reload_is_reported_with_its_time_and_command() -> None:
    reload = Pending(service="haproxy", kind="reload", reason="changed: /etc/haproxy/haproxy.cfg", since=NOW)
    restart = Pending(service="mariadb", kind="restart", since=NOW)
    report = assess_with(healthy(), {"node-1.host.pending": (reload, restart), "node-1.proxies.older_seconds": 60.0})
    assert report.state is HEALTHY
    assert [(note.node, note.reason, note.next_command) for note in report.notes] == [
        (
            "node-1",
            "haproxy is waiting for a reload since 2027-01-15 08:00:00 UTC: changed: /etc/haproxy/haproxy.cfg",
            "trivet converge test",
        ),
        (
            "node-1",
            "mariadb is waiting for a restart by the next rollout since 2027-01-15 08:00:00 UTC",
            "trivet node restart test",
        ),
    ]


def test_single_node_is_advised_to_restart_with_downtime() -> None:
    pending = (Pending(service="mariadb", kind="restart"),)
    (note,) = assess_with(healthy(1), {"node-1.host.pending": pending}, 1).notes
    assert note.reason == "mariadb is waiting for a restart (with downtime)"
    assert note.next_command == "trivet node restart test"


def test_missing_redundancy_is_only_a_note() -> None:
    facts = change(change(healthy(1), "node-1.gateway.held", ()), "node-1.gateway.keepalived", "inactive")
    report = assess(expectation(1, gateways=(), lacks_redundancy=True), facts)
    assert report.state is HEALTHY
    (note,) = report.notes
    assert note.reason.startswith("no redundancy") and note.next_command == "trivet grow --help"


def test_outdated_haproxy_is_reported_without_a_marker() -> None:
    report = assess_with(healthy(), {"node-2.proxies.older_seconds": 3723.4})
    assert report.state is HEALTHY
    (note,) = report.notes
    assert (note.service, note.node) == ("gateway", "node-2")
    assert note.reason == "HAProxy has not loaded /etc/haproxy/haproxy.cfg, modified 3723 s after it started"
    assert note.next_command == "trivet converge test"


DAY = 86400.0
BY_HAND = "set haproxy_certificate to a new certificate, then: trivet converge test"


@pytest.mark.parametrize(
    ("days", "self_signed", "state", "command"),
    [
        (31, True, None, None),
        (29, True, HEALTHY, "trivet converge test"),
        (29, False, HEALTHY, BY_HAND),
        (-1, True, BROKEN, "trivet converge test"),
        (-1, False, BROKEN, BY_HAND),
    ],
)
def test_certificate_is_a_note_before_expiry_and_broken_after(
    days: int, self_signed: bool, state: State | None, command: str | None
) -> None:
    certificate = Certificate(ends=NOW + days * DAY, self_signed=self_signed)
    report = assess_with(healthy(), {"*.proxies.certificate": certificate})
    found = [(item.state, item.next_command) for item in report.findings if "certificate" in item.reason]
    assert found == ([] if state is None else [(state, command)])


def test_different_certificates_are_reported_separately() -> None:
    facts = {f"node-{n}.proxies.certificate": Certificate(ends=NOW + n // 3 * DAY) for n in (1, 2, 3)}
    reasons = [item.reason for item in assess_with(healthy(), facts).findings if "certificate" in item.reason]
    assert reasons == [
        "the HTTPS certificate expired on 2027-01-15 08:00:00 UTC (node-1, node-2)",
        "the HTTPS certificate expires on 2027-01-16 08:00:00 UTC (node-3)",
    ]


def test_transaction_limit_is_only_a_note() -> None:
    report = assess_with(healthy(), {"node-2.database.transaction_limit_bytes": 512 * 2**20})
    assert report.state is HEALTHY
    (note,) = report.notes
    assert note.reason.startswith("transaction size is limited to 512 MiB; with any limit, MariaDB rejects")


def test_huge_transaction_is_reported_with_its_connection() -> None:
    client = Client(number=7, user="shop", host=f"{address(3)}:4711", idle=True, transaction_seconds=90, rows=2_000_000)
    report = assess_with(healthy(), {"node-1.database.huge": (client,)})
    assert report.state is HEALTHY
    (note,) = report.notes
    assert note.reason.startswith(
        "very large transaction: shop from node-3 (connection 7): in a transaction with 2000000"
    )
    assert note.next_command == f"ssh {address(1)} mariadb-admin kill 7"


@pytest.mark.parametrize(("count", "told"), [(3, 1), (1, 0)])
def test_index_without_a_replica_is_reported_only_with_several_nodes(count: int, told: int) -> None:
    report = assess_with(healthy(count), {"node-1.search.single_copies": ("old_product_1",)}, count)
    assert report.state is HEALTHY
    assert len([note for note in report.notes if "old_product_1" in note.reason]) == told


def test_disk_that_blocks_replicas_is_reported_instead_of_awaited() -> None:
    """A node that is expected back would make it busy, and a readiness check would wait for an hour."""
    stuck: dict[str, Any] = {"status": "yellow", "unassigned_shards": 2, "full_nodes": ("node-2",)}
    told = {f"node-1.search.{name}": value for name, value in {**stuck, "pending_tasks": 1}.items()}
    (problem,) = assess_with(healthy(), told).problems
    assert problem.state is BROKEN and "the disk of node-2 is above the engine's watermark" in problem.reason
    assert str(problem.next_command).endswith("df -h /var/lib")


def test_replica_waiting_for_an_upgrade_does_not_halt_the_rollout() -> None:
    told = {"status": "yellow", "unassigned_shards": 1, "older_nodes": ("node-2", "node-3")}
    report = assess_with(healthy(), {f"node-1.search.{name}": value for name, value in told.items()})
    assert report.state is HEALTHY
    (note,) = report.notes
    assert note.reason == "is yellow: 1 replica unassigned until the upgrade of node-2, node-3"


def test_filling_session_store_is_noted_early() -> None:
    report = assess_with(healthy(), memory("node-1", 120))
    assert report.state is HEALTHY
    (note,) = [item for item in report.findings if item.service == "redis" and item.node == "node-1"]
    assert note.reason == "session: uses 93.8 % of its 128 MiB"
    assert note.next_command == "raise redis_session_maxmemory_mib, then: trivet converge test"


@pytest.mark.parametrize(
    "changes",
    [
        memory("node-1", 100),
        memory("node-1", 128, "cache"),
        memory("node-1", 128, max_memory=0),
        memory("node-1", 160, uncounted_memory=64 * 2**20),
    ],
    ids=["room", "a cache evicts", "unlimited", "buffers of replicas do not count"],
)
def test_redis_with_free_memory_or_eviction_has_no_finding(changes: dict[str, Any]) -> None:
    found = assess_with(healthy(), changes).findings
    assert not [item for item in found if "% of its" in item.reason]


@pytest.mark.parametrize("units", [{}, {"trivet-agent": "active"}])
def test_healer_is_not_required_if_the_node_does_not_list_it(units: dict[str, str]) -> None:
    """Healing is disabled on the node, or its agent is too old to report it."""
    assert assess_with(healthy(), {"node-1.host.units": units}).problems == ()


def test_firewall_is_not_required_from_an_older_agent() -> None:
    assert assess_with(healthy(), {"*.gateway.firewall": None}).problems == ()


def test_unchecked_firewall_is_not_reported_as_missing() -> None:
    report = assess_with(
        healthy(), {"node-1.gateway.firewall": False, "node-1.gateway.error": "nft did not end in 3.0 s"}
    )
    assert report.of("gateway", "node-1") is UNKNOWN
    assert report.of("host", "node-1") is HEALTHY


def test_a_missing_firewall_names_the_command_that_loads_it() -> None:
    (found,) = assess_with(healthy(), {"node-2.gateway.firewall": False}).problems
    assert found.next_command == f"ssh {address(2)} systemctl reload-or-restart nftables"


def test_drain_does_not_excuse_a_stopped_healer() -> None:
    changes = {**drained_node(), "node-2.host.units.trivet-heal": "inactive"}
    found = [item for item in assess_with(healthy(), changes).problems if item.service == "host"]
    assert [(item.node, item.state, item.by_drain) for item in found] == [("node-2", BROKEN, False)]
    assert found[0].next_command == f"ssh {address(2)} journalctl -u trivet-heal -n 50 --no-pager"


def drained_node() -> dict[str, Any]:
    """Return the changes for node-2 being drained and stopped, as during a rollout step."""
    return {
        "node-2.host.drains": dict.fromkeys(("web", "database", "redis", "search"), DRAIN),
        "node-2.web.nginx": "inactive",
        "node-2.web.direct": Page(error="refuses"),
        "node-2.database.error": "no socket",
        "node-2.database.down": True,
        "node-2.database.unit": "inactive",
        "node-1.database.size": 2,
        "node-3.database.size": 2,
        "node-2.search.error": "refuses",
        "node-2.search.down": True,
        "node-2.search.unit": "inactive",
        "node-1.search.nodes": 2,
        "node-3.search.nodes": 2,
        "node-1.search.status": "yellow",
        "node-1.search.unassigned_shards": 5,
        "node-1.search.allocation": "primaries",
    }


MAINTENANCE: dict[str, Any] = {
    "node-2.web.direct": Page(status=503),
    "node-2.web.proxied": Page(status=503),
    f"node-1.{server_path('web', 'node-2')}": "DOWN",
}


def test_a_page_that_is_not_200_is_an_outage_unless_a_change_has_announced_it() -> None:
    assert {item.state for item in assess_with(healthy(), MAINTENANCE).problems} == {BROKEN}
    announced = {"node-2.host.announced": Flag(owner="deploy@desk", since=NOW, expires=NOW + 600)}
    report = assess_with(healthy(), {**MAINTENANCE, **announced})
    assert [(item.node, item.state) for item in report.problems] == [("node-2", BUSY)] * 2
    assert "the local nginx returns 503, as announced by deploy@desk" in report.problems[0].reason
    # The other node has no announcement.
    assert assess_with(healthy(), {**announced, "node-1.web.direct": Page(status=503)}).state is BROKEN


def test_no_response_is_an_outage_despite_an_announcement() -> None:
    announced = {"node-2.host.announced": Flag(owner="deploy@desk", since=NOW, expires=NOW + 600)}
    silent = {"node-2.web.direct": Page(error="connection refused")}
    assert assess_with(healthy(), {**silent, **announced}).state is BROKEN


def test_a_drained_node_is_busy_with_owner_and_reason() -> None:
    report = assess_with(healthy(), drained_node())
    assert report.state is BUSY
    reasons = [item.reason for item in report.problems if item.node == "node-2"]
    told = "drained by rotation: upscale to 12, until 2027-01-15 08:10:00 UTC; no run of that owner holds the lease"
    assert told in reasons
    softened = [item for item in report.problems if item.softened]
    assert any("mariadb is not running" in item.reason and "(drained by rotation)" in item.reason for item in softened)
    assert not any(item.by_drain for item in softened)


def test_flags_of_the_lease_holder_are_not_stale() -> None:
    vote = Vote(owner="rotation", since=NOW, expires=NOW + 180, purpose="upscale to 12")
    report = assess_with(healthy(), {**drained_node(), "node-1.host.vote": vote})
    told = [item for item in report.problems if item.reason.startswith("drained by")]
    assert {item.reason for item in told} == {
        "drained by rotation: upscale to 12, whose run holds the lease for: upscale to 12"
    }
    assert {item.next_command for item in told} == {None}


def test_no_cleanup_is_advised_during_a_resumed_run() -> None:
    vote = Vote(owner="another", since=NOW, expires=NOW + 180, purpose="resume")
    report = assess_with(healthy(), {**drained_node(), "node-1.host.vote": vote})
    told = [item for item in report.problems if item.reason.endswith("another holds the lease now, for: resume")]
    assert {item.next_command for item in told} == {None}


LEFT = Flag(owner="gone@laptop:1", since=NOW, expires=NOW + 600)


@pytest.mark.parametrize(
    ("service", "node", "changes"),
    [
        ("host", "node-2", {"node-2.host.disabled_units": {"mariadb": LEFT}}),
        ("gateway", "node-2", {"node-2.gateway.releases": {"192.0.2.21": LEFT}}),
        ("gateway", "node-2", {"node-2.gateway.handover": True, "node-2.gateway.forwards": {"192.0.2.22": LEFT}}),
        (
            "search",
            None,
            {
                **{f"node-{n}.search.allocation": "primaries" for n in (1, 2, 3)},
                **{f"node-{n}.search.allocation_flag": LEFT for n in (1, 2, 3)},
            },
        ),
        ("web", "node-2", {"node-2.host.drains": {"web": Drain(**asdict(LEFT))}}),
    ],
)
def test_stale_flag_names_its_owner_expiry_and_next_command(
    service: str, node: str | None, changes: dict[str, Any]
) -> None:
    problems = assess_with(healthy(), changes).problems
    found = [item for item in problems if (item.service, item.node) == (service, node) and "gone@laptop" in item.reason]
    assert len(found) == 1
    assert "2027-01-15 08:10:00 UTC; no run of that owner holds the lease" in found[0].reason
    assert found[0].next_command is not None
    assert found[0].next_command.startswith("trivet lock clean ")


def without_drains(report: HealthReport) -> State:
    """Return the state without the findings that only a drain flag causes."""
    return replace(report, findings=tuple(item for item in report.findings if not item.by_drain)).state


def test_a_disabled_unit_of_a_drained_service_is_part_of_its_drain() -> None:
    changes = {"node-2.host.disabled_units": {"mariadb": LEFT}}
    assert without_drains(assess_with(healthy(), changes)) is BUSY
    changes |= {"node-2.host.drains": {"database": DRAIN}}
    assert without_drains(assess_with(healthy(), changes)) is HEALTHY


def test_an_expired_drain_excuses_nothing() -> None:
    flags = {name: replace(DRAIN, expires=NOW) for name in ("web", "database", "redis", "search")}
    report = assess_with(healthy(), {**drained_node(), "node-2.host.drains": flags})
    assert report.of("database", "node-2") is BROKEN
    assert report.of("database") is BROKEN


def test_a_drain_excuses_no_other_node_and_no_unknown() -> None:
    changes = {**drained_node(), "node-3.web.direct": Page(status=500)}
    assert assess_with(healthy(), changes).state is BROKEN
    changes = {**drained_node(), "node-2.web.nginx": "active", "node-2.web.error": "no time left"}
    assert assess_with(healthy(), changes).state is UNKNOWN


def test_drained_node_is_healthy_apart_from_its_drain() -> None:
    changes: dict[str, Any] = {
        "node-2.host.drains": {"web": DRAIN, "database": DRAIN},
        f"node-1.{server_path('web', 'node-2')}": "DRAIN (agent)",
        f"node-3.{server_path('db_writer', 'node-2')}": "MAINT",
    }
    report = assess_with(healthy(), changes)
    assert report.state is BUSY
    assert without_drains(report) is HEALTHY
    broken_too = assess_with(healthy(), {**changes, "node-2.web.direct": Page(status=500)})
    assert without_drains(broken_too) is BUSY


def web_drained(*nodes: str) -> dict[str, Any]:
    """Return changes that set only the flags: every service runs, and every page loads."""
    return {f"{node}.host.drains": {"web": DRAIN} for node in nodes}


@pytest.mark.parametrize(("by_role", "recorded"), [(False, None), (True, None), (False, "shop-1")])
def test_missing_page_before_the_first_deploy_suggests_a_deploy(by_role: bool, recorded: str | None) -> None:
    facts = healthy(1)
    changes = {"web.direct": Page(status=404), "web.proxied": Page(status=503)}
    changes |= {"application.recorded": recorded, "application.current": recorded}
    for path, value in changes.items():
        facts = change(facts, f"node-1.{path}", value)
    found = assess(expectation(1, served_by_release=not by_role), facts).findings
    commands = {item.next_command for item in found if item.service == "web" and item.state is BROKEN}
    assert (commands == {"trivet deploy test DIR"}) is (not by_role and recorded is None), commands


def test_a_shop_that_is_drained_everywhere_is_down() -> None:
    report = assess_with(healthy(), web_drained("node-1", "node-2", "node-3"))
    assert report.state is BROKEN
    (found,) = [item for item in report.problems if item.node is None]
    assert found.reason == "no node serves the shop: web is drained everywhere"
    assert found.next_command == "trivet lock clean test"
    # The flags are the only cause.
    assert without_drains(report) is HEALTHY


def test_a_shop_of_one_node_that_is_drained_is_down() -> None:
    assert assess_with(healthy(1), web_drained("node-1"), 1).of("web") is BROKEN


def test_a_shop_that_one_node_serves_is_only_busy() -> None:
    assert assess_with(healthy(), web_drained("node-1", "node-2")).state is BUSY
    expired = {"node-3.host.drains": {"web": replace(DRAIN, expires=NOW)}}
    assert assess_with(healthy(), web_drained("node-1", "node-2") | expired).state is BUSY
    other = {"node-3.host.drains": {"database": DRAIN, "search": DRAIN}}
    assert assess_with(healthy(), web_drained("node-1", "node-2") | other).state is BUSY


def test_unreachable_node_does_not_count_as_serving() -> None:
    changes = {**web_drained("node-1", "node-2"), "node-3": Unreachable("SSH: timed out")}
    (found,) = [item for item in assess_with(healthy(), changes).problems if (item.service, item.node) == ("web", None)]
    assert found.reason == "no node serves the shop: web is drained on node-1, node-2, and no other node is reachable"
    gone = {f"node-{n}": Unreachable("SSH: timed out") for n in (1, 2, 3)}
    assert not [item for item in assess_with(healthy(), gone).problems if item.service == "web"]


def test_held_connections_are_busy() -> None:
    facts = healthy()
    servers = facts["node-1"].of(ProxiesFacts).servers  # type: ignore[union-attr]
    held = tuple(
        replace(item, status="MAINT") if (item.backend, item.server) == ("handover", "db_writer") else item
        for item in servers
    )
    report = assess_with(facts, {"node-1.proxies.servers": held})
    assert report.of("database", "node-1") is BUSY


def test_an_unreachable_node_is_broken_everywhere_and_named_once() -> None:
    report = assess_with(healthy(), {"node-3": Unreachable("SSH: timed out")})
    assert report.exit_code == 2
    assert report.unreachable == ("node-3",)
    assert report.of("search", "node-3") is BROKEN
    about = [item for item in report.findings if item.node == "node-3"]
    assert [item.reason for item in about] == ["node-3 is unreachable: SSH: timed out"]
    assert about[0].next_command.endswith("docs/how-to/outages.md")


def test_node_without_facts_is_unreachable() -> None:
    facts = healthy()
    del facts["node-2"]
    assert assess(expectation(), facts).unreachable == ("node-2",)


def test_clocks_are_compared_only_with_request_times() -> None:
    changes: dict[str, Any] = {"*.asked_at": None, "node-1.host.clock": NOW + 30}
    assert assess_with(healthy(), changes).state is HEALTHY
    # A difference within the request's duration is inconclusive.
    assert assess_with(healthy(), {"node-1.host.clock": NOW + 2, "node-2.host.clock": NOW}).state is HEALTHY


def test_markers_are_not_compared_after_a_clock_was_set_back() -> None:
    changes: dict[str, Any] = {"node-1.files.previous": NOW + 90, "node-2.files.seen": {"node-3": NOW}}
    assert assess_with(healthy(), changes).of("files") is HEALTHY


def test_a_server_that_a_proxy_does_not_know_is_broken() -> None:
    web = ProxyServer(backend="web", server="node-1", server_id=1, status="UP")
    report = assess_with(healthy(), {"node-1.proxies.servers": (web,)})
    assert report.of("web", "node-2") is BROKEN
    assert any("has no server for this node in web" in item.reason for item in report.problems)


def test_report_round_trips_through_json() -> None:
    report = assess_with(healthy(), {"node-3": Unreachable("gone"), "node-1.web.direct": Page(status=500)})
    data = json.loads(json.dumps(report.to_dict()))
    assert HealthReport.from_dict(data) == report
    assert data["state"] == "broken"
    assert data["exit_code"] == 2
    assert data["nodes"]["node-2"]["web"] == "healthy"
    assert data["services"]["web"] == "broken"


def test_every_problem_of_a_node_names_the_next_command() -> None:
    report = assess_with(healthy(), {"node-1.database.connected": False, "node-2.files.brick_online": False})
    assert all(item.next_command for item in report.problems)


def test_states_rank_and_translate_to_exit_codes() -> None:
    assert sorted(State, key=lambda state: state.severity) == [HEALTHY, BUSY, UNKNOWN, BROKEN]
    assert [state.exit_code for state in (HEALTHY, BUSY, BROKEN, UNKNOWN)] == [0, 1, 2, 3]


def test_skipped_heal_report_causes_no_finding() -> None:
    unasked = {
        f"node-{number}.files.{key}": value for number in (2, 3) for key, value in (("heal_asked", False), ("heal", ()))
    }
    assert assess_with(healthy(3), unasked).state is State.HEALTHY


@pytest.mark.parametrize(
    ("checked", "uptime", "state"),
    [(3, 900, HEALTHY), (None, 20, HEALTHY), (200, 900, BROKEN), (None, 900, BROKEN)],
)
def test_behind_a_balancer_a_node_must_be_checked_and_needs_no_keepalived(
    checked: int | None, uptime: int, state: State
) -> None:
    facts = healthy()
    for name in list(facts):
        facts = change(change(facts, f"{name}.gateway.keepalived", "inactive"), f"{name}.gateway.held", ())
        facts = change(facts, f"{name}.proxies.checked_seconds", checked if name == "node-2" else 1)
        facts = change(facts, f"{name}.proxies.uptime_seconds", uptime)
    report = assess(expectation(gateways=(), checked_within_seconds=110), facts)
    assert report.state is report.of("gateway", "node-2") is state
    assert all("no balancer has requested /health on port 10081" in item.reason for item in report.problems)
