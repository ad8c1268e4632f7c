# SPDX-License-Identifier: GPL-3.0-or-later
"""Acquiring, renewing, losing and taking over the lease."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any, cast

import pytest

from tests.unit.environments import environment
from trivet.changes.run import lease as lease_module
from trivet.changes.run.lease import Lease
from trivet.errors import LeaseHeld, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Node
from trivet.node.health.facts import LeaseMode

OWN, OTHER = "operator@laptop:1", "operator@desk:2"


class Votes:
    """The owner that each of three nodes votes for; None for an unreachable node."""

    def __init__(self) -> None:
        self.environment = environment()
        self.owners: dict[str, str | None] = dict.fromkeys(("node-1", "node-2", "node-3"), OWN)
        self.renewals = 0
        self.asked: list[tuple[str, ...]] = []

    def agent(self, node: Node, *words: str, timeout: float) -> dict[str, Any]:
        self.asked.append(words)
        owner = self.owners[node.name]
        if owner is None:
            raise RemoteError(f"{node.name} does not answer")
        if words[1] == "acquire":
            self.renewals += 1
            if owner != OWN:
                raise RemoteError(f"the lease is held by {owner}")
            return {}
        return {"lease": {"owner": owner, "purpose": "resize", "since_text": "12:00", "expires": time.time() + 90}}

    def run(self, *_words: object, **_options: object) -> None:
        return None


@pytest.fixture
def votes(monkeypatch: pytest.MonkeyPatch) -> Votes:
    monkeypatch.setattr(lease_module, "RENEW_SECONDS", 0.01)
    return Votes()


def wait_until(done: Callable[[], bool]) -> bool:
    deadline = time.monotonic() + 10
    while not done():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.01)
    return True


def lost(lease: Lease) -> bool:
    try:
        lease.check()
    except LeaseHeld:
        return True
    return False


def test_lease_is_lost_immediately_when_taken_over(votes: Votes) -> None:
    with Lease(cast("Nodes", votes), OWN, "resize") as lease:
        assert not lost(lease)
        votes.owners = dict.fromkeys(votes.owners, OTHER)
        assert wait_until(lambda: lost(lease))
        with pytest.raises(LeaseHeld, match=OTHER):
            lease.check()


def test_lease_survives_a_short_outage(votes: Votes) -> None:
    with Lease(cast("Nodes", votes), OWN, "resize") as lease:
        votes.owners = dict.fromkeys(votes.owners)
        time.sleep(0.2)
        assert not lost(lease)
        votes.owners = dict.fromkeys(votes.owners, OWN)
        renewals = votes.renewals
        assert wait_until(lambda: votes.renewals > renewals)
        assert not lost(lease)


def test_lease_is_lost_when_renewal_fails_until_expiry(votes: Votes, monkeypatch: pytest.MonkeyPatch) -> None:
    with Lease(cast("Nodes", votes), OWN, "resize") as lease:
        votes.owners = dict.fromkeys(votes.owners)
        later = lease_module._now() + lease_module.LEASE_SECONDS
        monkeypatch.setattr(lease_module, "_now", lambda: later)
        assert lost(lease)


def test_refusal_names_holder_start_purpose_and_next_command(votes: Votes) -> None:
    votes.owners = dict.fromkeys(votes.owners, OTHER)
    with pytest.raises(LeaseHeld) as raised, Lease(cast("Nodes", votes), OWN, "backup"):
        pass
    assert raised.value.message == f"test is locked by {OTHER} since 12:00 UTC (resize)"
    assert raised.value.next_command == "wait, or see: trivet activity runs test"


def test_refusal_names_unreachable_nodes_when_lease_is_free(votes: Votes) -> None:
    votes.owners = dict.fromkeys(votes.owners)
    with pytest.raises(LeaseHeld, match="no majority of the nodes of test granted the lease: node-1 does not answer"):
        Lease(cast("Nodes", votes), OWN, "backup").__enter__()


@pytest.mark.parametrize(("mode", "said"), [(LeaseMode.HANDS_OFF, ()), (LeaseMode.NO_CHANGE, ("--mode", "no-change"))])
def test_default_mode_is_not_sent_to_agents(votes: Votes, mode: LeaseMode, said: tuple[str, ...]) -> None:
    with Lease(cast("Nodes", votes), OWN, "backup", mode=mode):
        assert votes.asked[-1][8:] == said


def test_takes_over_from_a_dead_local_run_immediately(votes: Votes, monkeypatch: pytest.MonkeyPatch) -> None:
    votes.owners = dict.fromkeys(votes.owners, OTHER)
    told: list[str] = []

    def run(node: Node, command: list[str], **_options: object) -> None:
        if command[1:3] == ["lease", "release"] and command[-1] == votes.owners[node.name]:
            votes.owners[node.name] = OWN

    monkeypatch.setattr(votes, "run", run)
    monkeypatch.setattr(lease_module, "is_dead_local_run", lambda owner, since: owner == OTHER)
    with Lease(cast("Nodes", votes), OWN, "deploy", take_over=True, at_once=True, log=told.append) as lease:
        assert not lost(lease)
    assert told == [f"took over the lease from dead local process {OTHER}"]
