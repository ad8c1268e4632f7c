# SPDX-License-Identifier: GPL-3.0-or-later
"""Solr's leader lock, tested on a real directory, and its health rules."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from trivet.node.health.cluster import Cluster
from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.health.facts import NodeFacts, by_name
from trivet.node.health.findings import State
from trivet.node.services.solr import leader_lock
from trivet.node.services.solr.facts import SolrFacts
from trivet.node.services.solr.leader_lock import LockCandidate
from trivet.node.services.solr.rules import findings


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leader_lock, "HEARTBEAT_SECONDS", 0.05)
    monkeypatch.setattr(leader_lock, "FENCE_SECONDS", 2.0)
    monkeypatch.setattr(leader_lock, "TAKEOVER_SECONDS", 2.5)


def test_only_one_candidate_acquires_the_lock_until_it_is_released(tmp_path: Path) -> None:
    queues = [LockCandidate(tmp_path, f"node-{number}") for number in range(8)]
    with ThreadPoolExecutor(8) as pool:
        (lock,) = filter(None, pool.map(LockCandidate.take, queues))
    other = LockCandidate(tmp_path, "other")
    assert other.take() is None
    time.sleep(3)
    assert other.take() is None and lock.is_held
    lock.release()
    successor = other.take()
    assert successor is not None and successor.is_held
    successor.release()


def test_leader_with_a_stalled_heartbeat_steps_down_before_the_takeover(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leader_lock, "HEARTBEAT_SECONDS", 60.0)
    lock, other = LockCandidate(tmp_path, "one").take(), LockCandidate(tmp_path, "other")
    assert lock is not None
    while (successor := other.take()) is None:
        time.sleep(0.05)
    assert not lock.is_held
    lock.release()
    assert LockCandidate(tmp_path, "third").take() is None, "releasing a lost lock must not free the new one"
    successor.release()


def test_node_reacquires_its_own_lock_immediately_after_a_crash(tmp_path: Path) -> None:
    (tmp_path / "7").write_text("one 1")
    assert LockCandidate(tmp_path, "other").take() is None
    lock = LockCandidate(tmp_path, "one").take()
    assert lock is not None and lock.is_held
    (tmp_path / "9").touch()
    time.sleep(1)
    assert not lock.is_held, "a newer lock supersedes it"
    lock.release()


@pytest.mark.parametrize(
    ("first", "second", "states"),
    [
        (SolrFacts(role="active"), SolrFacts(failure="lost the leader lock"), []),
        (SolrFacts(role="active", failed_cores=("a",)), SolrFacts(), [State.BROKEN]),
        (SolrFacts(role="active"), SolrFacts(error="gone", down=True), [State.BROKEN]),
        (SolrFacts(role="starting"), SolrFacts(), [State.BUSY, State.BUSY]),
        (SolrFacts(role="starting", failure="Solr exited"), SolrFacts(), [State.BROKEN, State.BUSY]),
    ],
)
def test_health_rules_distinguish_a_switchover_from_a_failure(
    first: SolrFacts, second: SolrFacts, states: list[State]
) -> None:
    expected = DesiredState("test", (ExpectedNode("n1", "192.0.2.1"), ExpectedNode("n2", "192.0.2.2")))
    facts = {name: NodeFacts(node=name, services=by_name(own)) for name, own in (("n1", first), ("n2", second))}
    assert [item.state for item in findings(Cluster(expected, facts))] == states
