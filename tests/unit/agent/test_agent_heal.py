# SPDX-License-Identifier: GPL-3.0-or-later
"""Three healers that communicate over loopback and repair a simulated cluster."""

from __future__ import annotations

import contextlib
import random
import socket
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from tests.unit import agent_views as views
from tests.unit.agent_views import NAMES, UUID, Cluster
from trivet.node.agent import actions, heal, liveness
from trivet.node.agent.alerts import Alerts
from trivet.node.agent.events import EventJournal
from trivet.node.agent.heal import Healer, HealerPaths, Settings
from trivet.node.agent.lease import LeaseRefused, VoteFile
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.common.symptom import START, RepairAction
from trivet.node.health.config import Member, NodeConfig
from trivet.node.health.facts import LeaseMode
from trivet.node.services.database import command as galera
from trivet.node.services.database.repair import BOOTSTRAP
from trivet.node.services.files import collect as files

SECRET = "a-secret-of-this-environment"
MEMBERS = tuple(Member(name, number, f"127.0.0.{number}") for number, name in enumerate(NAMES, 1))


class FakeCluster:
    """Three simulated machines, each with its own disk."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.cluster: Cluster = views.healthy()
        self.acts: list[tuple[str, RepairAction]] = []
        self.alerts: list[dict[str, Any]] = []
        self.pulse: tuple[str, ...] = ("something",)
        self.runs: dict[str, int] = {}
        self.looks: list[str] = []
        self.heal_reports: list[str] = []
        self.slow = 0.0
        self.look_seconds = 0.0
        self.doing: set[str] = set()
        self.most_at_once = 0
        self.healers: dict[str, Healer] = {}
        self.listeners: dict[str, socket.socket] = {}

    # Replacements for the functions that would touch a real machine.

    def collect(self, config: NodeConfig, collectors: Mapping[str, tuple[object, object]]) -> dict[str, Any]:
        self.looks.append(config.name)
        if collectors["files"][0] is files.collect:
            self.heal_reports.append(config.name)
        return self.cluster[config.name].to_dict()

    def report(self, config: NodeConfig) -> Any:
        return views.reports(self.cluster)[config.name]

    def perform(self, remedy: RepairAction, config: NodeConfig, _data: Mapping[str, Any]) -> str:
        self.doing.add(config.name)
        self.most_at_once = max(self.most_at_once, len(self.doing))
        time.sleep(self.slow)
        self.acts.append((config.name, remedy))
        self.doing.discard(config.name)
        return "done"

    def kill(self, name: str) -> None:
        """Stop an agent without notifying the others."""
        self.healers.pop(name, None)
        if listener := self.listeners.pop(name, None):
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def rounds(self, count: int) -> None:
        """Run ``count`` checks on every agent, and wait for the repairs."""
        for _ in range(count):
            threads = [threading.Thread(target=healer.step) for healer in self.healers.values()]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join(20)
            end = time.monotonic() + 20
            while any(healer.busy for healer in self.healers.values()) and time.monotonic() < end:
                time.sleep(0.01)

    def places(self, name: str) -> HealerPaths:
        folder = self.folder / name
        return HealerPaths(folder / "events", folder / "pause", folder / "lease.json", folder / "memory.json")

    def events(self, name: str) -> list[str]:
        return [event["kind"] for event in EventJournal(self.places(name).events).read()]


class Recorder(Alerts):
    """Keeps alerts instead of sending them."""

    sent: list[dict[str, Any]] = []  # noqa: RUF012

    def send(self, alert: Mapping[str, Any]) -> list[str]:
        self.sent.append(dict(alert))
        return []


@contextmanager
def agents(world: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeCluster]:
    """Start the three agents against the simulated machines."""
    monkeypatch.setattr(heal, "collect_node", world.collect)
    monkeypatch.setattr(galera, "collect_report", world.report)
    monkeypatch.setattr(galera, "build_report", lambda node, _facts: views.reports(world.cluster)[node])
    monkeypatch.setattr(actions, "perform", world.perform)
    monkeypatch.setattr(liveness, "find_failures", lambda _config: world.pulse)
    monkeypatch.setattr(liveness, "start_markers", lambda _units: world.runs)
    Recorder.sent = world.alerts
    with contextlib.ExitStack() as stack:
        port = free_port()
        for name in NAMES:
            config = NodeConfig("test", name, int(name[1:]), f"127.0.0.{name[1:]}", "lo", MEMBERS)
            settings = Settings(SECRET, 0.0, world.look_seconds, Recorder())
            healer = Healer(config, {}, settings, port, world.places(name))
            listener = healer.listen()
            world.healers[name] = healer
            world.listeners[name] = listener
            stack.callback(world.kill, name)
        yield world


def free_port() -> int:
    """Return a port that is free on every address, and that the kernel does not assign by itself."""
    while True:
        # Below the ephemeral port range.
        port = random.randrange(20000, 30000)
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("", port))
            return port


@pytest.fixture
def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeCluster]:
    with agents(FakeCluster(tmp_path), monkeypatch) as made:
        yield made


def test_healthy_cluster_is_checked_and_not_repaired(world: FakeCluster) -> None:
    world.rounds(3)
    assert world.acts == []
    assert set(world.looks) == set(NAMES)


def test_healthy_node_does_not_get_a_full_check_every_time(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    made = FakeCluster(tmp_path)
    made.look_seconds = 3600.0
    made.pulse = ()
    with agents(made, monkeypatch) as world:
        world.rounds(1)
        first = len(world.looks)
        world.rounds(5)
        assert len(world.looks) == first
        world.pulse = ("mariadb",)
        world.rounds(1)
        assert len(world.looks) > first


def test_restart_between_liveness_checks_triggers_a_full_check(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    made = FakeCluster(tmp_path)
    made.look_seconds = 3600.0
    made.pulse = ()
    made.runs = {"nginx.service": 1, "haproxy.service": 2}
    with agents(made, monkeypatch) as world:
        world.rounds(2)
        looked = len(world.looks)
        world.rounds(2)
        assert len(world.looks) == looked
        world.runs = {"nginx.service": 3, "haproxy.service": 2}
        world.rounds(2)
        assert len(world.looks) == looked + len(NAMES)


def test_restart_loop_is_reported_at_once_and_needs_an_operator(world: FakeCluster) -> None:
    moments = (views.CLOCK - 20.0, views.CLOCK - 10.0)
    fallen = views.change(world.cluster, "n2", "host", falls={"nginx": moments})
    world.cluster = views.unit(fallen, "n2", "nginx", "activating")
    world.rounds(1)
    assert world.acts == []
    assert "noticed" in world.events("n2")
    end = time.monotonic() + 5
    while not world.alerts and time.monotonic() < end:
        time.sleep(0.01)
    [alert] = world.alerts
    assert (alert["service"], alert["subject"], alert["problem"], alert["human_needed"]) == (
        "web",
        "nginx",
        "flapping",
        True,
    )
    assert alert["reason"] == "nginx keeps crashing: 2 starts in 20 s"
    assert alert["next_command"] == "ssh 127.0.0.2 journalctl -u nginx -n 50 --no-pager"


def test_heal_report_is_requested_periodically_and_during_problems(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = FakeCluster(tmp_path)
    made.pulse = ()
    with agents(made, monkeypatch) as world:
        world.rounds(4)
        assert world.looks.count("n1") >= 4
        assert world.heal_reports.count("n1") == 1
        world.pulse = ("heal",)
        world.rounds(2)
        assert world.heal_reports.count("n1") == 3


def test_unchanged_problem_stops_the_frequent_checks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    made = FakeCluster(tmp_path)
    made.look_seconds = 3600.0
    monkeypatch.setattr(heal, "FREQUENT_CHECKS_SECONDS", 0.5)
    with agents(made, monkeypatch) as world:
        world.kill("n3")
        world.rounds(2)
        time.sleep(0.6)
        world.rounds(1)
        looked = len(world.looks)
        world.rounds(5)
        assert len(world.looks) == looked
        # A change in the liveness failures triggers a full check again.
        world.pulse = ("something", "mariadb")
        world.rounds(1)
        assert len(world.looks) > looked


def test_lease_voted_only_by_peers_blocks_a_repair(world: FakeCluster) -> None:
    world.cluster = views.stopped(world.cluster, "n2", "nginx")
    for name in ("n1", "n3"):
        VoteFile(world.places(name).lease).acquire("rotation-1", "upscale", 60.0)
    world.rounds(3)
    assert world.acts == []
    assert "repair deferred" in world.events("n2")


def test_repairs_a_node_during_a_backup(world: FakeCluster) -> None:
    world.cluster = views.stopped(world.cluster, "n2", "nginx")
    for name in ("n1", "n2", "n3"):
        VoteFile(world.places(name).lease).acquire("backup", "nightly", 60.0, LeaseMode.NO_CHANGE)
    world.rounds(4)
    assert world.acts == [("n2", RepairAction(START, ("nginx",)))]


def test_bootstraps_during_a_backup(world: FakeCluster) -> None:
    world.cluster = views.outage(7, 9, 8)
    files = [VoteFile(world.places(name).lease) for name in ("n1", "n2", "n3")]
    for file in files:
        file.acquire("backup", "nightly", 60.0, LeaseMode.NO_CHANGE)
    world.rounds(5)
    assert world.acts == [("n2", RepairAction(BOOTSTRAP, (f"{UUID}:9",)))]
    # The healer released its vote, and the backup still has its own.
    for file in files:
        assert [file.release("agent@n2"), file.release("backup")] == [False, True]


def test_rollout_is_refused_during_a_repair(world: FakeCluster) -> None:
    file = VoteFile(world.places("n1").lease)
    file.acquire("agent@n2", "repair of galera", 60.0, LeaseMode.REPAIR)
    with pytest.raises(LeaseRefused, match="agent@n2"):
        file.acquire("rotation-1", "upscale", 60.0)
    file.acquire("backup", "nightly", 60.0, LeaseMode.NO_CHANGE)


def test_stopped_service_is_started_and_reported_once(world: FakeCluster) -> None:
    world.cluster = views.stopped(world.cluster, "n2", "nginx")
    world.rounds(4)
    assert world.acts == [("n2", RepairAction(START, ("nginx",)))]
    world.cluster = views.healthy()
    world.rounds(1)
    assert world.events("n2") == ["noticed", "repairs", "repaired", "resolved"]
    assert world.events("n1") == []
    wait_for(lambda: len(world.alerts) == 2)
    assert [alert["state"] for alert in world.alerts] == ["noticed", "resolved"]


def test_only_the_elected_member_bootstraps(world: FakeCluster) -> None:
    world.cluster = views.outage(7, 9, 8)
    world.rounds(5)
    assert world.acts == [("n2", RepairAction(BOOTSTRAP, (f"{UUID}:9",)))]
    wait_for(lambda: len(world.alerts) == 1)
    assert world.alerts[0]["incident"] == "test/cluster/database/galera/no primary component"
    assert (world.alerts[0]["node"], world.alerts[0]["human_needed"]) == ("n1", False)


def test_does_not_bootstrap_after_the_reports_changed(world: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    world.cluster = views.outage(7, 9, 8)
    further = views.reports(views.outage(7, 9, 11))
    monkeypatch.setattr(galera, "collect_report", lambda config: further[config.name])
    world.rounds(5)
    assert world.acts == []
    assert "repair failed" in world.events("n2")


def test_does_not_bootstrap_while_an_agent_is_down(world: FakeCluster) -> None:
    world.cluster = views.outage(7, 9, 8)
    world.kill("n3")
    world.rounds(5)
    assert world.acts == []
    wait_for(lambda: len(world.alerts) == 1)
    assert world.alerts[0]["human_needed"] and "no report from n3" in world.alerts[0]["reason"]


def test_two_nodes_do_not_restart_the_same_service_at_once(world: FakeCluster) -> None:
    world.cluster = views.hung(views.hung(world.cluster, "n1", "search"), "n2", "search")
    world.slow = 0.3
    world.rounds(6)
    assert world.acts
    assert world.most_at_once == 1


def test_waiting_for_the_repair_of_a_peer_costs_no_attempt(world: FakeCluster) -> None:
    world.cluster = views.hung(world.cluster, "n3", "search")
    votes = [VoteFile(world.places(name).lease) for name in ("n1", "n2")]
    for vote in votes:
        vote.acquire("agent@n1", "repair of rabbitmq-server", 60.0, LeaseMode.REPAIR)
    world.rounds(12)
    assert world.acts == []
    assert "repair deferred" in world.events("n3")
    assert [incident.attempts for incident in heal.load_incidents(world.places("n3").memory).values()] == [0]
    for vote in votes:
        vote.release("agent@n1")
    world.rounds(12)
    assert [node for node, _ in world.acts] == ["n3"]


def test_lease_without_a_majority_costs_an_attempt(world: FakeCluster) -> None:
    """Otherwise the healer would never give up, and send no alert about that."""
    world.cluster = views.hung(world.cluster, "n3", "search")
    for name in ("n1", "n2"):
        FlagFiles(world.places(name).pause).set("agent", "alice", 60.0)
    world.rounds(12)
    assert world.acts == []
    assert world.events("n3").count("repair failed") == 1


def test_lease_taken_after_the_check_blocks_the_repair(world: FakeCluster) -> None:
    world.cluster = views.stopped(world.cluster, "n2", "nginx")
    VoteFile(world.places("n2").lease).acquire("rotation-1", "upscale", 60.0)
    world.rounds(3)
    assert world.acts == []
    assert "repair deferred" in world.events("n2")


def test_rollout_with_a_majority_denies_the_healer_the_lease(world: FakeCluster) -> None:
    world.cluster = views.hung(world.cluster, "n1", "search")
    for name in ("n2", "n3"):
        VoteFile(world.places(name).lease).acquire("rotation-1", "upscale", 60.0)
    world.rounds(5)
    assert world.acts == []
    # The one vote that the agent got is released.
    assert VoteFile(world.places("n1").lease).vote() is None


def test_pause_set_after_the_check_blocks_the_repair_and_the_vote(world: FakeCluster) -> None:
    world.cluster = views.stopped(world.cluster, "n2", "nginx")
    FlagFiles(world.places("n2").pause).set("agent", "alice", 60.0)
    world.rounds(3)
    assert world.acts == []
    with pytest.raises(AgentError, match="paused by alice"):
        world.healers["n2"].answer("n1", "vote", {"purpose": "x", "seconds": 5})


def test_vote_is_limited_to_the_sender_and_a_maximum_duration(world: FakeCluster) -> None:
    given = world.healers["n2"].answer("n1", "vote", {"purpose": "x", "seconds": 1e9})
    assert given["owner"] == "agent@n1" and given["expires"] - time.time() < 1000
    with pytest.raises(RuntimeError, match="held by agent@n1"):
        world.healers["n2"].answer("n3", "vote", {"purpose": "y", "seconds": 5})
    assert world.healers["n2"].answer("n3", "return vote", {}) is False
    assert world.healers["n2"].answer("n1", "return vote", {}) is True
    with pytest.raises(AgentError, match="unknown request"):
        world.healers["n2"].answer("n1", "reboot", {})


def test_attempt_limit_survives_an_agent_restart(world: FakeCluster) -> None:
    world.cluster = views.stopped(world.cluster, "n2", "nginx")
    world.rounds(2)
    old = world.healers["n2"]
    again = Healer(old._config, {}, old._settings, 1, world.places("n2"))
    assert [incident.attempts for incident in again._memory.values()] == [1]


def test_unreadable_incident_file_is_ignored(tmp_path: Path) -> None:
    for text in ("", "[]", '{"a": 1}', '{"a": {"symptom": {}}}'):
        (tmp_path / "memory.json").write_text(text)
        assert heal.load_incidents(tmp_path / "memory.json") == {}
    assert heal.load_incidents(tmp_path / "none.json") == {}


def test_validates_the_settings() -> None:
    data = {"secret": SECRET, "pulse_seconds": 5, "look_seconds": 30, "alert_command": [], "alert_webhook": ""}
    assert Settings.from_mapping(data) == Settings(SECRET, 5.0, 30.0, Alerts())
    with pytest.raises(ValueError, match="secret"):
        Settings.from_mapping({})


def wait_for(condition: Callable[[], bool]) -> None:
    end = time.monotonic() + 10
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.01)
