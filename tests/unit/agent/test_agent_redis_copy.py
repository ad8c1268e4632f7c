# SPDX-License-Identifier: GPL-3.0-or-later
"""Resynchronizing a Redis replica with corrupt files: the preconditions, and which files are kept."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit import agent_views as views
from trivet.node.agent.symptoms import symptoms
from trivet.node.common.command import ProgramFailed, run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.symptom import RepairAction, Symptom
from trivet.node.services.redis import recovery as redis_copy
from trivet.node.services.redis.facts import RedisFacts, RedisInstance, SentinelView
from trivet.node.services.redis.repair import RESYNC, TRUNCATE

PRIMARY = RedisInstance(role="master", used_memory=1000)
REPLICA = RedisInstance(role="slave", primary_address="10.0.0.1", primary_link_up=True)


def flapping(cluster: views.Cluster, name: str, unit: str = "redis-session") -> Symptom:
    moments = (views.CLOCK - 20.0, views.CLOCK - 10.0)
    fallen = views.change(views.unit(cluster, name, unit, "activating"), name, "host", falls={unit: moments})
    [found] = [item for item in symptoms(views.view(fallen, name)) if item.problem == "flapping"]
    return found


def test_crashing_replica_is_resynchronized_one_node_at_a_time() -> None:
    found = flapping(views.healthy(), "n2")
    assert found.remedy == RepairAction(RESYNC, ("session", "10.0.0.1"))
    assert found.alone


@pytest.mark.parametrize("unit", ["redis-sentinel", "nginx", "mariadb"])
def test_other_crashing_units_have_no_repair(unit: str) -> None:
    assert flapping(views.healthy(), "n2", unit).remedy is None


def test_never_resynchronizes_a_primary() -> None:
    assert flapping(views.healthy(), "n1").remedy is None


def test_single_node_truncates_its_session_log() -> None:
    assert flapping(views.healthy(count=1), "n1").remedy == RepairAction(TRUNCATE, ("session",))
    assert flapping(views.healthy(count=1), "n1", "redis-cache").remedy is None


def test_no_resync_without_a_working_primary() -> None:
    cluster = views.healthy()
    redis = cluster["n1"].of(RedisFacts)
    loading = {**redis.instances, "session": RedisInstance(role="master", loading=True)}
    assert flapping(views.change(cluster, "n1", "redis", instances=loading), "n2").remedy is None
    silent = {**redis.instances, "session": RedisInstance(error="no answer in 1.0 s")}
    assert flapping(views.change(cluster, "n1", "redis", instances=silent), "n2").remedy is None


def test_no_resync_during_a_failover() -> None:
    cluster = views.healthy()
    busy = SentinelView(address="10.0.0.1", flags=("master", "failover_in_progress"), other_sentinels=2, quorum="OK")
    sentinels = {**cluster["n3"].of(RedisFacts).sentinels, "session": busy}
    assert flapping(views.change(cluster, "n3", "redis", sentinels=sentinels), "n2").remedy is None


# ---- the repair action


class Node:
    """A fake node with responding Redis instances, which records its commands."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.ran: list[str] = []
        self.fails: set[str] = {"valkey-check-aof"}
        self.instances = {"10.0.0.1": PRIMARY, "10.0.0.2": REPLICA}
        home = folder / "session"
        (home / "appendonlydir").mkdir(parents=True)
        (home / "appendonlydir" / "appendonly.aof.manifest").write_text("damaged")
        (home / "dump.rdb").write_text("old")
        (home / "redis.conf").write_text("# Owned by Redis\nreplicaof 10.0.0.1 6390\n")
        self.home = home

    def command(self, words: list[str], _seconds: float) -> None:
        self.ran.append(" ".join([words[0].rpartition("/")[2], *words[1:2]]))
        if words[0] in self.fails:
            raise ProgramFailed(f"{words[0]}: AOF is not valid")

    def ask(self, _name: str, address: str, _config: object) -> RedisInstance | None:
        return self.instances.get(address)

    def take_anew(self, primary: str = "10.0.0.1") -> str:
        return redis_copy.resync_replica("session", primary, views.config(2), self.folder)

    @property
    def untouched(self) -> bool:
        """Return whether the files are unchanged, and the instance was started again if it was stopped."""
        stopped, started = self.ran.count("systemctl stop"), self.ran.count("systemctl start")
        return (self.home / "appendonlydir").is_dir() and not (self.home / "damaged").exists() and stopped == started


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Node:
    made = Node(tmp_path)
    monkeypatch.setattr(redis_copy, "run_command", made.command)
    monkeypatch.setattr(redis_copy, "_query_instance", made.ask)
    monkeypatch.setattr(redis_copy, "POLL_SECONDS", 0.01)
    monkeypatch.setattr(redis_copy, "COPY_SECONDS", 0.1)
    return made


def test_damaged_files_are_kept_and_the_instance_starts_without_them(node: Node) -> None:
    said = node.take_anew()
    assert node.ran == [
        "systemctl stop",
        f"valkey-check-aof {node.home / 'appendonlydir/appendonly.aof.manifest'}",
        "redis-node role",
        "systemctl start",
    ]
    [place] = (node.home / "damaged").iterdir()
    assert (place / "appendonlydir" / "appendonly.aof.manifest").read_text() == "damaged"
    assert (place / "dump.rdb").read_text() == "old"
    assert not (node.home / "appendonlydir").exists()
    assert said.startswith(
        f"appendonly.aof.manifest is corrupt; moved the files to {place}; session resynced from 10.0.0.1"
    )


@pytest.mark.parametrize("engine", ["redis", "valkey"])
def test_checks_the_files_with_the_engine_specific_tool(node: Node, engine: str) -> None:
    manifest = node.home / "appendonlydir" / "appendonly.aof.manifest"
    assert list(redis_copy.check_commands(node.home, engine)) == [[f"{engine}-check-aof", str(manifest)]]
    manifest.unlink()
    assert list(redis_copy.check_commands(node.home, engine)) == [[f"{engine}-check-rdb", str(node.home / "dump.rdb")]]


def test_intact_files_stay_and_the_instance_is_started(node: Node) -> None:
    node.fails = set()
    with pytest.raises(AgentError, match="are not corrupt"):
        node.take_anew()
    assert node.untouched


@pytest.mark.parametrize(
    ("program", "said"),
    [
        ("#!/bin/sh\nsleep 9\n", "timed out"),
        ("#!/bin/sh\nkill -KILL $$\n", "exit code -9"),
        ("#!/nowhere/at-all\n", "No such file"),
        (None, "No such file"),
    ],
    ids=["does not end", "is killed", "cannot be started", "is not there"],
)
def test_inconclusive_check_does_not_count_as_corruption(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, program: str | None, said: str
) -> None:
    check = tmp_path / "valkey-check-aof"
    if program is not None:
        check.write_text(program)
        check.chmod(0o755)

    def command(words: list[str], seconds: float) -> None:
        if words[0] == "valkey-check-aof":
            run_command([str(check), *words[1:]], 0.5)
        node.command(words, seconds)

    monkeypatch.setattr(redis_copy, "run_command", command)
    with pytest.raises(AgentError, match=said):
        node.take_anew()
    assert node.untouched


@pytest.mark.parametrize(
    "role", ["", "replicaof 10.0.0.3 6390\n", "replicaof 10.0.0.1 6390\nreplicaof 10.0.0.3 6390\n"]
)
def test_skips_an_instance_that_would_not_start_as_a_replica(node: Node, role: str) -> None:
    (node.home / "redis.conf").write_text(f"# Owned by Redis\n{role}")
    with pytest.raises(AgentError, match="this may be a primary"):
        node.take_anew()
    assert node.untouched


@pytest.mark.parametrize("instance", [None, REPLICA, RedisInstance(role="master", loading=True)])
def test_changes_nothing_if_the_primary_was_demoted(node: Node, instance: RedisInstance | None) -> None:
    if instance is None:
        del node.instances["10.0.0.1"]
    else:
        node.instances["10.0.0.1"] = instance
    with pytest.raises(AgentError, match="no files were moved"):
        node.take_anew()
    assert node.untouched


@pytest.mark.parametrize("primary", ["10.0.0.2", "192.0.2.1"])
def test_only_another_member_can_be_the_primary(node: Node, primary: str) -> None:
    with pytest.raises(AgentError, match="is not another cluster member"):
        node.take_anew(primary)
    assert node.ran == []


def test_changes_nothing_without_enough_disk_space(node: Node) -> None:
    node.instances["10.0.0.1"] = RedisInstance(role="master", used_memory=2**60)
    with pytest.raises(AgentError, match="MiB free"):
        node.take_anew()
    assert node.untouched


def test_reports_a_resync_that_does_not_complete(node: Node) -> None:
    node.instances["10.0.0.2"] = RedisInstance(role="slave", primary_address="10.0.0.1", primary_link_up=False)
    with pytest.raises(AgentError, match="did not resync"):
        node.take_anew()
    assert node.ran[-1] == "systemctl start"


def test_a_bounded_number_of_sets_is_kept(node: Node) -> None:
    for moment in ("20260101T000000Z", "20260102T000000Z", "20260103T000000Z"):
        (node.home / "damaged" / moment).mkdir(parents=True)
    place = Path(redis_copy.quarantine_files(node.home))
    assert sorted(path.name for path in (node.home / "damaged").iterdir()) == ["20260103T000000Z", place.name]


def test_a_cluster_member_never_truncates_its_log(node: Node) -> None:
    with pytest.raises(AgentError, match="only on a single node"):
        redis_copy.truncate_log("session", views.config(1), node.folder)
    assert node.ran == []


def truncate(node: Node) -> str:
    config = views.config(1)
    return redis_copy.truncate_log("session", replace(config, members=config.members[:1]), node.folder)


def test_truncation_fails_if_the_instance_does_not_start(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    def command(words: list[str], seconds: float) -> None:
        if words == ["systemctl", "start", "redis-session"]:
            raise ProgramFailed("Job for redis-session.service failed")
        node.command(words, seconds)

    monkeypatch.setattr(redis_copy, "run_command", command)
    with pytest.raises(AgentError, match="Job for redis-session"):
        truncate(node)


def test_failed_copy_keeps_the_log_and_the_earlier_copies(node: Node) -> None:
    earlier = [node.home / "damaged" / name for name in ("20200101T000000Z", "20200102T000000Z")]
    for directory in earlier:
        directory.mkdir(parents=True)
    os.mkfifo(node.home / "appendonlydir/cannot-be-copied")
    with pytest.raises(OSError, match="named pipe"):
        truncate(node)
    assert all(directory.is_dir() for directory in earlier)
    assert "sh -c" not in node.ran and node.ran[-1] == "systemctl start"
