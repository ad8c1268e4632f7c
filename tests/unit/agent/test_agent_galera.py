# SPDX-License-Identifier: GPL-3.0-or-later
"""One node's steps in forming a primary component, with real files and a fake MariaDB and systemd."""

from __future__ import annotations

import argparse
import math
import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import NoAnswer
from trivet.node.services.database import collect as database
from trivet.node.services.database import command as galera
from trivet.node.services.database.election import MemberReport
from trivet.node.services.database.facts import DatabaseFacts

UUID = "7d1a3c52-0a6e-11ef-9f3e-0242ac120002"
OTHER_UUID = "8e2b4d63-0a6e-11ef-9f3e-0242ac120002"
CONFIG = NodeConfig.from_mapping(
    {
        "environment": "test",
        "id": 1,
        "name": "n1",
        "address": "10.0.0.1",
        "interface": "eth0",
        "nodes": [{"name": f"n{n}", "id": n, "address": f"10.0.0.{n}"} for n in (1, 2, 3)],
    }
)


class FakeNode:
    """A data directory and its fake server."""

    def __init__(self, folder: Path) -> None:
        self.data = folder / "mysql"
        self.data.mkdir()
        for name in ("ibdata1", "ib_logfile0"):
            (self.data / name).write_bytes(b"InnoDB")
        (self.data / "store").mkdir()
        (self.data / "mysql").mkdir()
        self.processes = folder / "proc"
        self.processes.mkdir()
        self.unit = "inactive"
        self.values: dict[str, str] = {}
        self.transfer: str | None = None
        self.innodb = f"{UUID}:41"
        self.elsewhere: set[str] = set()
        self.deaf = False
        self.commands: list[str] = []
        self.save(f"uuid:    {UUID}", "seqno:   -1", "safe_to_bootstrap: 0")

    def save(self, *lines: str) -> None:
        (self.data / "grastate.dat").write_text("\n".join(("# GALERA saved state", "version: 2.1", *lines, "")))

    @property
    def saved(self) -> dict[str, str]:
        return database.read_grastate(self.data / "grastate.dat")

    def collect(self, *_unused: object) -> DatabaseFacts:
        running = self.unit in ("active", "activating")
        error = None if self.values else "no server"
        saved = {**self.saved, "seqno": "-1"} if running else self.saved
        return database.build_facts(self.values, saved, self.unit, self.transfer, error=error)

    def command(self, words: list[str], _seconds: float) -> subprocess.CompletedProcess[str]:
        self.commands.append(" ".join(words))
        told = ""
        if words[:2] == ["systemctl", "kill"] or (words[:2] == ["systemctl", "stop"] and not self.deaf):
            self.unit, self.values = "inactive", {}
        elif words[0] == "mariadbd":
            told = f"2026-01-01  0:00:00 0 [Note] WSREP: Recovered position: {self.innodb}\n"
        elif words == ["galera_new_cluster"]:
            if self.saved.get("safe_to_bootstrap") != "1":
                raise AgentError("galera_new_cluster: It may not be safe to bootstrap the cluster from this node")
            self.unit = "active"
            self.values = {"wsrep_on": "ON", "wsrep_cluster_status": "Primary"}
        return subprocess.CompletedProcess(words, 0, "", told)


@pytest.fixture
def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeNode:
    made = FakeNode(tmp_path)
    monkeypatch.setattr(galera, "MARIADB_DIRECTORY", made.data)
    monkeypatch.setattr(galera, "POSITION_FILE", tmp_path / "run" / "position.json")
    monkeypatch.setattr(database, "collect", made.collect)
    monkeypatch.setattr(galera, "run_command", made.command)
    monkeypatch.setattr(galera, "is_server_running", lambda: made.unit in ("active", "activating"))
    monkeypatch.setattr(galera, "is_listening", lambda address: address in made.elsewhere)
    monkeypatch.setattr(galera, "PROCESSES", made.processes)
    return made


def test_reports_the_position_after_a_clean_stop(world: FakeNode) -> None:
    world.save(f"uuid:    {UUID}", "seqno:   41", "safe_to_bootstrap: 1")
    said = galera.collect_report(CONFIG)
    assert (said.position, said.source, said.safe_to_bootstrap) == (f"{UUID}:41", "saved", True)
    assert said.databases == ("store",)
    assert galera.settle(CONFIG) == said
    assert world.commands == []


def test_report_retries_while_systemd_is_busy(world: FakeNode, monkeypatch: pytest.MonkeyPatch) -> None:
    timeouts = [NoAnswer("systemctl did not end in 3.0 s")] * (2 * galera.REPORT_ATTEMPTS - 1)

    def collect(*_unused: object) -> DatabaseFacts:
        if timeouts:
            raise timeouts.pop()
        return world.collect()

    monkeypatch.setattr(database, "collect", collect)
    monkeypatch.setattr(NodeConfig, "from_mapping", lambda _config: CONFIG)
    with pytest.raises(AgentError, match="cannot read the state of MariaDB: systemctl did not end"):
        galera.run_report(argparse.Namespace(), {})
    assert galera.run_report(argparse.Namespace(), {})["unit"] == "inactive"


def test_recovers_the_position_from_innodb_once_after_a_crash(world: FakeNode) -> None:
    assert galera.collect_report(CONFIG).position is None
    assert (galera.settle(CONFIG).position, galera.collect_report(CONFIG).source) == (f"{UUID}:41", "recovered")
    galera.settle(CONFIG)
    assert [words.split()[0] for words in world.commands] == ["mariadbd"]


def test_discards_a_recovered_position_after_the_server_ran(world: FakeNode) -> None:
    galera.settle(CONFIG)
    (world.data / "ib_logfile0").write_bytes(b"written by a server")
    assert galera.collect_report(CONFIG).position is None


def test_recovers_from_innodb_when_the_state_file_is_corrupt(world: FakeNode) -> None:
    (world.data / "grastate.dat").write_bytes(b"\0\xff\0")
    assert galera.settle(CONFIG).position == f"{UUID}:41"


def test_two_histories_on_one_disk_are_unreadable(world: FakeNode) -> None:
    world.innodb = f"{OTHER_UUID}:41"
    said = galera.settle(CONFIG)
    assert said.position is None
    assert said.unreadable and OTHER_UUID in said.unreadable


def test_data_without_a_position_is_unreadable(world: FakeNode) -> None:
    (world.data / "grastate.dat").unlink()
    world.innodb = "00000000-0000-0000-0000-000000000000:-1"
    assert "no position" in (galera.settle(CONFIG).unreadable or "")


def test_a_server_that_waits_for_its_cluster_is_stopped_for_its_position(world: FakeNode) -> None:
    world.unit = "activating"
    assert galera.settle(CONFIG).position == f"{UUID}:41"
    assert world.commands[:2] == ["systemctl stop --no-block mariadb.service", "systemctl stop mariadb.service"]


@pytest.mark.parametrize(
    ("argv", "recovering"),
    [
        ("/usr/sbin/mariadbd --user=mysql --wsrep_recover --disable-log-error", True),
        ("mariadbd --user=mysql --wsrep-recover --disable-log-error", True),
        (f"/usr/sbin/mariadbd --wsrep_start_position={UUID}:41", False),
        ("grep --wsrep-recover", False),
    ],
)
def test_reports_a_crash_recovery(world: FakeNode, argv: str, recovering: bool) -> None:
    (process := world.processes / "77").mkdir()
    (process / "comm").write_text(Path(argv.split()[0]).name + "\n")
    (process / "cmdline").write_text(argv.replace(" ", "\0") + "\0")
    assert galera.collect_report(CONFIG).recovering == recovering


def test_a_running_crash_recovery_finishes_before_the_stop(world: FakeNode, monkeypatch: pytest.MonkeyPatch) -> None:
    world.unit = "activating"
    polls = [True] * 3

    def is_recovering() -> bool:
        assert not (polls and world.commands), "the recovery was interrupted"
        return bool(polls and polls.pop())

    monkeypatch.setattr(galera, "STOP_POLL_SECONDS", 0.0)
    monkeypatch.setattr(galera, "is_recovering", is_recovering)
    assert galera.settle(CONFIG).position == f"{UUID}:41"
    assert polls == []


@pytest.mark.parametrize(("listens", "transfer"), [(True, False), (False, False), (True, True)])
def test_kills_only_a_waiting_server_that_does_not_stop(
    world: FakeNode, monkeypatch: pytest.MonkeyPatch, listens: bool, transfer: bool
) -> None:
    monkeypatch.setattr(galera, "KILL_GRACE_SECONDS", 0.0)
    monkeypatch.setattr(galera, "STOP_POLL_SECONDS", 0.01)
    monkeypatch.setattr(galera, "STOP_SECONDS", 0.1)
    world.unit, world.deaf = "activating", True
    world.elsewhere = {"10.0.0.1"} if listens else set()
    killed = listens and not transfer

    def found_its_cluster(_address: str) -> bool:
        world.transfer = "wsrep_sst_mariabackup" if transfer else None
        return listens

    monkeypatch.setattr(galera, "is_listening", found_its_cluster)
    if killed:
        assert galera.settle(CONFIG).position == f"{UUID}:41"
    else:
        with pytest.raises(AgentError, match="MariaDB is still running"):
            galera.settle(CONFIG)
    assert [words for words in world.commands if " kill " in words] == (
        ["systemctl kill --signal=KILL mariadb.service"] if killed else []
    )


@pytest.mark.parametrize("data_open", [True, False])
def test_only_a_server_with_open_data_gets_a_grace_period(
    world: FakeNode, monkeypatch: pytest.MonkeyPatch, data_open: bool
) -> None:
    monkeypatch.setattr(galera, "KILL_GRACE_SECONDS", math.inf)
    monkeypatch.setattr(galera, "STOP_POLL_SECONDS", 0.01)
    monkeypatch.setattr(galera, "STOP_SECONDS", 0.1 if data_open else math.inf)
    monkeypatch.setattr(galera, "is_locked", lambda path: data_open and path == world.data / "aria_log_control")
    world.unit, world.deaf, world.elsewhere = "activating", True, {"10.0.0.1"}
    assert galera.collect_report(CONFIG).initializing == data_open
    galera.stop_server(CONFIG, may_kill=True)
    assert ("systemctl kill --signal=KILL mariadb.service" in world.commands) != data_open


def test_reports_the_size_of_the_saved_view(world: FakeNode) -> None:
    assert (galera.collect_report(CONFIG).view_saved, galera.collect_report(CONFIG).view_size) == (False, 0)
    header = f"my_uuid: {UUID}\n#vwbeg\nview_id: 3 {UUID} 4\nbootstrap: 0\n"
    (world.data / "gvwstate.dat").write_text(f"{header}member: {UUID} 0\nmember: {OTHER_UUID} 0\n#vwend\n")
    assert (galera.collect_report(CONFIG).view_saved, galera.collect_report(CONFIG).view_size) == (True, 2)


def test_never_kills_a_responding_server(world: FakeNode, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(galera, "KILL_GRACE_SECONDS", 0.0)
    monkeypatch.setattr(galera, "STOP_POLL_SECONDS", 0.01)
    monkeypatch.setattr(galera, "STOP_SECONDS", 0.1)
    world.unit, world.deaf, world.elsewhere = "active", True, {"10.0.0.1"}
    world.values = {"wsrep_on": "ON", "wsrep_cluster_status": "non-Primary"}
    with pytest.raises(AgentError, match="MariaDB is still running"):
        galera.settle(CONFIG)
    assert not [words for words in world.commands if " kill " in words]


@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ({"unit": "active", "values": {"wsrep_on": "ON", "wsrep_cluster_status": "Primary"}}, "primary component"),
        ({"unit": "activating", "transfer": "wsrep_sst_mariabackup"}, "state transfer"),
        ({"unit": "active"}, "running but not responding"),
    ],
)
def test_does_not_stop_a_possible_cluster_member(world: FakeNode, changes: dict[str, Any], words: str) -> None:
    for name, value in changes.items():
        setattr(world, name, value)
    with pytest.raises(AgentError, match=words):
        galera.settle(CONFIG)
    assert world.commands == []


def test_bootstraps_the_elected_position_and_cleans_up(world: FakeNode) -> None:
    galera.settle(CONFIG)
    assert galera.bootstrap(CONFIG, f"{UUID}:41").primary
    assert world.commands[-2:] == ["galera_new_cluster", "systemctl unset-environment _WSREP_NEW_CLUSTER"]
    assert world.saved["uuid"] == UUID


def test_bootstraps_despite_a_corrupt_state_file(world: FakeNode) -> None:
    (world.data / "grastate.dat").write_bytes(b"\0\xff\0")
    galera.settle(CONFIG)
    assert galera.bootstrap(CONFIG, f"{UUID}:41").primary
    assert world.saved == {"version": "2.1", "uuid": UUID, "seqno": "-1", "safe_to_bootstrap": "1"}


@pytest.mark.parametrize(
    ("position", "changes", "words"),
    [
        (f"{UUID}:42", {}, "not at"),
        (f"{OTHER_UUID}:41", {}, "not at"),
        (f"{UUID}:41", {"unit": "activating"}, "MariaDB is running;"),
        (f"{UUID}:41", {"elsewhere": {"10.0.0.3"}}, "MariaDB is running on n3"),
    ],
)
def test_refuses_any_other_bootstrap(world: FakeNode, position: str, changes: dict[str, Any], words: str) -> None:
    galera.settle(CONFIG)
    world.commands.clear()
    for name, value in changes.items():
        setattr(world, name, value)
    with pytest.raises(AgentError, match=words):
        galera.bootstrap(CONFIG, position)
    assert world.commands == []
    assert world.saved["safe_to_bootstrap"] == "0"


def test_interrupted_bootstrap_removes_its_marker(world: FakeNode, monkeypatch: pytest.MonkeyPatch) -> None:
    galera.settle(CONFIG)
    plain = world.command

    def interrupted(words: list[str], seconds: float) -> subprocess.CompletedProcess[str]:
        if words == ["galera_new_cluster"]:
            raise KeyboardInterrupt
        return plain(words, seconds)

    monkeypatch.setattr(galera, "run_command", interrupted)
    with pytest.raises(KeyboardInterrupt):
        galera.bootstrap(CONFIG, f"{UUID}:41")
    assert world.commands[-1] == "systemctl unset-environment _WSREP_NEW_CLUSTER"


def test_election_command(world: FakeNode) -> None:
    del world
    reports = {
        f"n{n}": replace(MemberReport(node=f"n{n}"), unit="inactive", uuid=UUID, seqno=n).to_dict() for n in (1, 2, 3)
    }
    config = {
        "environment": "test",
        "id": 1,
        "name": "n1",
        "address": "10.0.0.1",
        "interface": "eth0",
        "nodes": [{"name": f"n{n}", "id": n, "address": f"10.0.0.{n}"} for n in (1, 2, 3)],
    }
    answer = galera.run_elect(argparse.Namespace(reports=reports), config)
    assert (answer["outcome"], answer["winner"], answer["formation"]) == ("elected", "n3", None)
    with pytest.raises(AgentError, match="invalid member report"):
        galera.run_elect(argparse.Namespace(reports={"n1": {"node": 7}}), config)
