# SPDX-License-Identifier: GPL-3.0-or-later
"""The healer's cached facts, and the launcher that reads them."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.agent.test_agent_heal import FakeCluster, agents
from tests.unit.health.clusters import healthy
from trivet.node.agent import heal, status_socket
from trivet.node.agent.lease import VoteFile
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.health.facts import NodeFacts
from trivet.node.services.database.facts import DatabaseFacts
from trivet.node.services.files import collect as files
from trivet.node.services.web import collect as web
from trivet.node.status.collect import refreshing_collectors

LAUNCHER = Path(__file__).parents[3] / "roles/agent/templates/trivet-agent.j2"
CONFIG = NodeConfig("test", "node-1", 1, "127.0.0.1", "lo", ())


def read_cached(path: Path) -> subprocess.CompletedProcess[str]:
    script = LAUNCHER.read_text().replace(str(status_socket.SOCKET), str(path))
    assert str(path) in script
    return subprocess.run(["sh", "-c", script, "trivet-agent", "collect", "--cached"], capture_output=True, text=True)


def test_launcher_prints_the_facts_or_nothing(tmp_path: Path) -> None:
    path, facts = tmp_path / "socket", {"node": "n1", "large": "x" * 500_000}
    assert read_cached(path).returncode == 1
    path.touch()  # Left by the previous healer.
    # The third call raises StopIteration.
    status_socket.listen(iter([facts, None]).__next__, path)
    assert json.loads(read_cached(path).stdout) == facts
    assert [read_cached(path).stdout for _ in range(3)] == ["", "", ""]


def test_healer_runs_without_the_socket(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    status_socket.listen(dict, tmp_path / "missing/socket")
    assert "cannot listen" in caplog.text


@pytest.fixture
def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeCluster]:
    made = FakeCluster(tmp_path)
    made.pulse, made.runs = (), {"nginx.service": 1}
    with agents(made, monkeypatch):
        made.rounds(1)
        yield made


def collections_for_status(world: FakeCluster) -> int:
    """Count the collections for one request: the cheap one, and a full one if the cache is invalid."""
    world.looks.clear()
    facts = world.healers["n1"].cached_facts()
    assert facts is not None and facts["node"] == "n1" and facts["age_seconds"] >= 0
    return len(world.looks)


@pytest.mark.parametrize(
    "change",
    [
        lambda world: world.runs.update({"nginx.service": 2}),
        lambda world: world.runs.clear(),
        lambda world: VoteFile(world.places("n1").lease).acquire("run", "deploy", 60),
    ],
    ids=["restarted unit", "stopped unit", "lease"],
)
def test_a_change_invalidates_the_cache_once(world: FakeCluster, change: Callable[[FakeCluster], object]) -> None:
    assert collections_for_status(world) == 1
    change(world)
    assert [collections_for_status(world), collections_for_status(world)] == [2, 1]


def test_old_facts_are_collected_again(world: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(heal, "MAX_STATUS_AGE_SECONDS", -1.0)
    assert collections_for_status(world) == 2


def test_no_facts_while_a_liveness_check_fails(world: FakeCluster) -> None:
    world.pulse = ("mariadb",)
    assert world.healers["n1"].cached_facts() is None


def cached_node() -> NodeFacts:
    facts = healthy()["node-1"]
    assert isinstance(facts, NodeFacts)
    return facts


def test_front_page_is_requested_and_the_database_is_not() -> None:
    cached = cached_node()
    collectors = refreshing_collectors(cached)
    assert collectors["web"][0] is web.collect
    assert collectors["database"][0](CONFIG, Deadline(1)) is cached.of(DatabaseFacts)


def test_host_gets_the_current_clock_and_units(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Deadline, "units", lambda _self: {"nginx.service": "failed"})
    cached = cached_node()
    cached = replace(cached, host=replace(cached.host, clock=1.0, falls={"nginx": (1.0,)}))
    host = vars(refreshing_collectors(cached)["host"][0](CONFIG, Deadline(1)))
    assert host["clock"] > 1.0
    assert (host["units"]["nginx"], host["falls"]) == ("failed", {"nginx": (1.0,)})


@pytest.mark.parametrize("pending", [False, True])
def test_files_get_the_current_heal_index(pending: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(files, "has_pending_heals", lambda _index: pending)
    facts = refreshing_collectors(cached_node())["files"][0](CONFIG, Deadline(1))
    assert vars(facts)["heal_index_empty"] is not pending
