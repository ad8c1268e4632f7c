# SPDX-License-Identifier: GPL-3.0-or-later
"""Who has the turn to run Solr, on a real folder, and what the verdict makes of it."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from trivet.node.health.cluster import Cluster
from trivet.node.health.desired_state import DesiredState, NodeExpectation
from trivet.node.health.facts import NodeFacts, by_name
from trivet.node.health.findings import State
from trivet.node.services.solr import leader_lock
from trivet.node.services.solr.facts import SolrFacts
from trivet.node.services.solr.leader_lock import Queue
from trivet.node.services.solr.rules import findings


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    for name, seconds in {"BEAT_SECONDS": 0.05, "FENCE_SECONDS": 2.0, "LOST_SECONDS": 2.5}.items():
        monkeypatch.setattr(leader_lock, name, seconds)


def test_one_of_many_gets_the_turn_and_keeps_it_until_it_ends(tmp_path: Path) -> None:
    queues = [Queue(tmp_path, f"node-{number}") for number in range(8)]
    with ThreadPoolExecutor(8) as pool:
        (turn,) = filter(None, pool.map(Queue.take, queues))
    other = Queue(tmp_path, "other")
    assert other.take() is None
    time.sleep(3)
    assert other.take() is None and turn.holds
    turn.end()
    following = other.take()
    assert following is not None and following.holds
    following.end()


def test_a_node_whose_beat_hangs_gives_up_before_another_takes_over(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leader_lock, "BEAT_SECONDS", 60.0)
    turn, other = Queue(tmp_path, "one").take(), Queue(tmp_path, "other")
    assert turn is not None
    while (following := other.take()) is None:
        time.sleep(0.05)
    assert not turn.holds
    turn.end()
    assert Queue(tmp_path, "third").take() is None, "the end of a lost turn frees nothing"
    following.end()


def test_a_node_takes_its_own_turn_back_at_once_after_a_crash(tmp_path: Path) -> None:
    (tmp_path / "7").write_text("one 1")
    assert Queue(tmp_path, "other").take() is None
    turn = Queue(tmp_path, "one").take()
    assert turn is not None and turn.holds
    (tmp_path / "9").touch()
    time.sleep(1)
    assert not turn.holds, "a later turn ends it"
    turn.end()


@pytest.mark.parametrize(
    ("first", "second", "states"),
    [
        (SolrFacts(role="active"), SolrFacts(failure="it lost its turn"), []),
        (SolrFacts(role="active", failed_cores=("a",)), SolrFacts(), [State.BROKEN]),
        (SolrFacts(role="active"), SolrFacts(error="gone", down=True), [State.BROKEN]),
        (SolrFacts(role="starting"), SolrFacts(), [State.BUSY, State.BUSY]),
        (SolrFacts(role="starting", failure="Solr ended"), SolrFacts(), [State.BROKEN, State.BUSY]),
    ],
)
def test_the_verdict_tells_a_hand_over_from_a_failure(first: SolrFacts, second: SolrFacts, states: list[State]) -> None:
    expected = DesiredState("test", (NodeExpectation("n1", "192.0.2.1"), NodeExpectation("n2", "192.0.2.2")))
    facts = {name: NodeFacts(node=name, services=by_name(own)) for name, own in (("n1", first), ("n2", second))}
    assert [item.state for item in findings(Cluster(expected, facts))] == states
