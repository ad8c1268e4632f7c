# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs that cannot be resumed: their journals, and that an interrupted one blocks nothing."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Any, cast

import pytest

from tests.unit.run.agents import Agents
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.journal import Journal, list_changes
from trivet.changes.run.lease import Lease, run_owner
from trivet.changes.run.runs import INTERRUPTED, UNKNOWN, RunSummary, list_runs, read_run
from trivet.changes.run.tracked_run import track_run
from trivet.errors import InputError, LeaseHeld
from trivet.machines.remote import Nodes
from trivet.node.agent.journal import OPEN_STATES, RETAINED_JOURNALS
from trivet.node.agent.lease import VoteFile

LABEL = "test"
RESIZE = {"kind": "resize", "summary": "resize to size 12", "nodes": ["node-1", "node-2", "node-3"]}


class Killed(BaseException):
    """Simulates SIGKILL of the runner."""


@pytest.fixture
def agents(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Agents:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    return Agents(tmp_path, monkeypatch)


def nodes_of(agents: Agents) -> Nodes:
    return cast("Nodes", agents)


def newest(agents: Agents) -> RunSummary:
    return list_runs(nodes_of(agents), 20)[0]


def kill(agents: Agents, kind: str, monkeypatch: pytest.MonkeyPatch, leased: bool = True) -> None:
    """Start a run and kill its runner, which leaves the journal open and the votes in place."""
    with monkeypatch.context() as patch:
        patch.setattr(Journal, "write", _dying(Journal.write))
        patch.setattr(Lease, "_release", lambda self: None)
        with pytest.raises(Killed), track_run(nodes_of(agents), kind, kind, leased=leased):
            raise Killed


def _dying(write: Any) -> Any:
    def dies(self: Journal, kind: str, **values: Any) -> None:
        if kind == "plan":
            write(self, kind, **values)

    return dies


def expire(tmp_path: Path) -> None:
    """Expire the lease of a dead runner."""
    for name in ("node-1", "node-2", "node-3"):
        VoteFile(tmp_path / name / "lease.json").release(run_owner())


def test_records_owner_purpose_duration_and_result(agents: Agents) -> None:
    with track_run(nodes_of(agents), "converge", "converge") as run:
        seen = newest(agents)
        assert (seen.state, seen.kind, seen.owner) == ("running", "converge", run_owner())
        run.result = {"changed": 3}
    seen = newest(agents)
    assert (seen.state, seen.what, seen.result, seen.error) == ("done", "converge", {"changed": 3}, None)
    assert seen.began and time.time() - seen.began < 60 and seen.seconds is not None
    for name, lines in NodeJournals(nodes_of(agents)).read(seen.id).items():
        assert [line["kind"] for line in lines] == ["plan", "done"], name


@pytest.mark.parametrize("raised", [True, False])
def test_failed_run_records_its_error(agents: Agents, *, raised: bool) -> None:
    if raised:
        with pytest.raises(InputError), track_run(nodes_of(agents), "recover", "recover redis"):
            raise InputError("node-3 is paused")
    else:
        with track_run(nodes_of(agents), "recover", "recover redis") as run:
            run.failure = "node-3 is paused"
    assert (newest(agents).state, newest(agents).error) == ("failed", "node-3 is paused")


def test_refused_run_writes_no_journal(agents: Agents, tmp_path: Path) -> None:
    for name in ("node-1", "node-2"):
        VoteFile(tmp_path / name / "lease.json").acquire("bob@desk:1", "resize to size 12", 60.0)
    with pytest.raises(LeaseHeld, match=r"test is locked by bob@desk:1 since .* UTC \(resize to size 12\)"):
        track_run(nodes_of(agents), "clean", "clean").__enter__()
    assert list_runs(nodes_of(agents), 20) == ()


def test_first_converge_is_only_local_until_nodes_have_agents(agents: Agents) -> None:
    agents.silent = {"node-1", "node-2", "node-3"}
    with track_run(nodes_of(agents), "converge", "converge", leased=False):
        assert newest(agents).state == "running"
        agents.silent = set()
    run = newest(agents)
    assert run.state == "done"
    for lines in NodeJournals(nodes_of(agents)).read(run.id).values():
        assert [line["kind"] for line in lines] == ["plan", "done"]


@pytest.mark.parametrize("leased", [True, False])
def test_killed_converge_is_interrupted_after_lease_expiry_and_blocks_nothing(
    agents: Agents, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, *, leased: bool
) -> None:
    kill(agents, "converge", monkeypatch, leased)
    assert newest(agents).state == "running", "its lease or its process still exists"
    expire(tmp_path)
    if not leased:
        monkeypatch.setattr("trivet.changes.run.runs._is_running_locally", lambda process: False)
    assert newest(agents).state == INTERRUPTED
    open_changes = [item for item in list_changes(NodeJournals(nodes_of(agents))) if item["state"] in OPEN_STATES]
    assert open_changes == []
    with track_run(nodes_of(agents), "converge", "converge"):
        pass
    assert [run.state for run in list_runs(nodes_of(agents), 20)] == ["done", INTERRUPTED]


def test_state_is_unknown_without_a_majority(agents: Agents, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    kill(agents, "converge", monkeypatch)
    expire(tmp_path)
    agents.silent = {"node-1", "node-2"}
    assert newest(agents).state == UNKNOWN


def test_many_converges_do_not_evict_rollout_journals(agents: Agents) -> None:
    copies = NodeJournals(nodes_of(agents))
    begun = {}
    for state in ("done", "halted"):
        journal = Journal.begin(LABEL, "alice@laptop:1", copies)
        journal.write("plan", owner="alice@laptop:1", plan={"environment": "test", "change": RESIZE})
        journal.write(state, error="in vain")
        begun[journal.id] = state
    for _ in range(100):
        with track_run(nodes_of(agents), "converge", "converge", leased=False):
            pass
    for known in copies.summaries().values():
        found = {item["id"]: item for item in known}
        assert len(found) == RETAINED_JOURNALS + 2
        assert {name: found[name]["state"] for name in begun} == begun


def test_reads_one_run_and_rejects_an_unknown_id(agents: Agents) -> None:
    with track_run(nodes_of(agents), "clean", "clean") as run:
        run.result = {"flags": []}
    details = read_run(nodes_of(agents), run.journal)
    assert [line["kind"] for line in details.lines] == ["plan", "done"]
    assert details.to_dict()["state"] == "done"
    with pytest.raises(InputError, match="has no run 20200101-000000-nobody") as raised:
        read_run(nodes_of(agents), "20200101-000000-nobody")
    assert raised.value.next_command == "trivet activity runs test"


def test_limit_returns_the_newest_runs(agents: Agents) -> None:
    ids = []
    for _ in range(3):
        with track_run(nodes_of(agents), "clean", "clean") as run:
            ids.append(run.journal)
    assert [run.id for run in list_runs(nodes_of(agents), 2)] == ids[:0:-1]
