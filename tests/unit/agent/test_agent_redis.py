# SPDX-License-Identifier: GPL-3.0-or-later
"""Switchover of a Redis primary, against fake instances and Sentinels."""

from __future__ import annotations

import argparse
import time
from pathlib import Path
from typing import Any

import pytest

from trivet.node.agent import flags
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import NoAnswer
from trivet.node.services.redis import command as redis
from trivet.node.services.redis import flags as redis_flags
from trivet.node.services.redis.collect import RedisReplyError
from trivet.node.services.redis.command import BLOCKED_COMMAND, Failover, UnknownPrimaryError
from trivet.node.specs import redis as contract

ADDRESSES = ONE, TWO, THREE = ("10.0.0.1", "10.0.0.2", "10.0.0.3")
NODE = {
    "environment": "test",
    "name": "one",
    "id": 1,
    "address": ONE,
    "interface": "eth0",
    "nodes": [
        {"name": name, "id": number, "address": address}
        for number, (name, address) in enumerate(zip(("one", "two", "three"), ADDRESSES, strict=True), 1)
    ],
}
CONFIG = NodeConfig.from_mapping(NODE)
STATES = ("wait_start", "select_slave", "send_slaveof_noone", "wait_promotion")


class FakeCluster:
    """Three instances and three Sentinels. The first Sentinel advances its failover by one step per query."""

    def __init__(self) -> None:
        self.following: dict[str, str | None] = {ONE: None, TWO: ONE, THREE: ONE}
        self.sentinels = dict.fromkeys(ADDRESSES, ONE)
        self.silent: set[tuple[str, int]] = set()
        self.lagging = 0
        self.stubborn: set[str] = set()
        self.stalled: set[str] = set()
        self.slow: set[str] = set()
        self.tilt = False
        self.stands_still = False
        self.candidate: str | None = TWO
        self.step: int | None = None
        self.slaveof = "SLAVEOF"
        self.told: list[str] = []

    def ask(self, _config: NodeConfig, address: str, port: int, *words: str) -> Any:
        if (address, port) in self.silent:
            raise NoAnswer(f"{address}:{port}: timed out")
        if words == ("INFO", "sentinel"):
            return f"sentinel_tilt:{int(self.tilt)}\n"
        if port == contract.SENTINEL_PORT.default:
            return self.sentinel(address, *words[1:])
        if words == ("INFO",):
            return self.info(address)
        self.told.append(f"{address} {' '.join(words)}")
        if words[0] == "REPLICAOF":
            if address in self.stubborn:
                raise RedisReplyError("NOPERM no permissions")
            if address in self.stalled:
                # It has received the command, and executes it when it resumes.
                raise NoAnswer(f"{address}:{port}: timed out")
            if address in self.slow:
                self.following[address] = None
                raise NoAnswer(f"{address}:{port}: timed out")
            self.following[address] = None if words[1] == "NO" else words[1]
        return "OK"

    def sentinel(self, address: str, *words: str) -> Any:
        match words[0]:
            case "GET-MASTER-ADDR-BY-NAME":
                return [self.sentinels[address], "6380"]
            case "SET":
                self.slaveof = words[4]
                self.told.append(f"Sentinel SLAVEOF is {words[4]}")
                return "OK"
            case "FAILOVER":
                self.told.append("Sentinel FAILOVER")
                self.step = 0
                return "OK"
            case "MASTER":
                return self.master()
        promoted = {address: ",promoted" if self.chosen == address else "" for address in (TWO, THREE)}
        return [["ip", address, "flags", f"slave{flag}"] for address, flag in promoted.items()]

    @property
    def chosen(self) -> str | None:
        return self.candidate if self.step and self.step >= 2 else None

    def master(self) -> list[str]:
        flags = "master" if self.step is None else "master,failover_in_progress"
        state = [] if self.step is None else ["failover-state", STATES[self.step]]
        answer = ["ip", ONE, "flags", flags, "failover-timeout", "15000", *state]
        if self.step == 1 and self.candidate is None:
            self.step = None
        elif self.step is not None and self.step < 3 and not self.stands_still:
            self.step += 1
            if self.step == 3 and self.slaveof == "SLAVEOF":
                self.told.append("Sentinel promoted")
        return answer

    def info(self, address: str) -> str:
        primary = self.following[address]
        if primary:
            return f"role:slave\nmaster_host:{primary}\nmaster_link_status:up\nslave_repl_offset:{10 - self.lagging}\n"
        replicas = [other for other, place in self.following.items() if place == address]
        lines = [f"slave{n}:ip={other},port=6380,state=online,offset=10,lag=0" for n, other in enumerate(replicas)]
        return "\n".join(["role:master", "master_repl_offset:10", *lines])


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> FakeCluster:
    made = FakeCluster()
    monkeypatch.setattr(redis, "send_command", made.ask)
    monkeypatch.setattr(redis, "POLL_SECONDS", 0.001)
    monkeypatch.setattr(redis, "CATCH_UP_SECONDS", 0.05)
    monkeypatch.setattr(redis, "FOLLOW_SECONDS", 0.05)
    return made


@pytest.fixture
def noted(tmp_path: Path) -> FlagFiles:
    return FlagFiles(tmp_path / "nomination")


@pytest.fixture
def failover(world: FakeCluster, noted: FlagFiles) -> Failover:
    return Failover(CONFIG, "cache", 0.2, noted)


def test_sentinel_selects_a_replica_without_promoting_it(
    world: FakeCluster, noted: FlagFiles, failover: Failover
) -> None:
    answer = failover.nominate("a run")
    assert (answer["to"], answer["usable_seconds"]) == ("two", 10.0)
    withheld = f"Sentinel SLAVEOF is {BLOCKED_COMMAND}"
    assert world.told == [withheld, "Sentinel FAILOVER", withheld, "Sentinel SLAVEOF is SLAVEOF"]
    assert world.following == {ONE: None, TWO: ONE, THREE: ONE}
    flag = noted.get("cache")
    assert flag is not None
    assert flag.owner == "a run"
    assert flag.expires - time.time() == pytest.approx(10.0, abs=1)


def test_redis_promotes_the_nominated_replica(world: FakeCluster, noted: FlagFiles, failover: Failover) -> None:
    failover.nominate("a run")
    world.told.clear()
    answer = failover.run("two")
    assert (answer["from"], answer["to"]) == ("one", "two")
    assert world.told == [
        f"{ONE} CLIENT PAUSE 30000 WRITE",
        f"{TWO} REPLICAOF NO ONE",
        f"{ONE} REPLICAOF {TWO} 6380",
        f"{ONE} CLIENT UNPAUSE",
    ]
    assert (world.following[ONE], world.following[TWO]) == (TWO, None)
    assert noted.names() == []


def test_no_promotion_without_a_nomination(world: FakeCluster, noted: FlagFiles, failover: Failover) -> None:
    with pytest.raises(AgentError, match=r"two is not nominated .* `trivet-agent redis nominate cache` first"):
        failover.run("two")
    failover.nominate("a run")
    with pytest.raises(AgentError, match="three is not nominated"):
        failover.run("three")
    # Sentinel may abort the failover before it sees the replica as the primary.
    noted.set("cache", "a run", -1.0)
    with pytest.raises(AgentError, match="two is not nominated"):
        failover.run("two")
    assert not any("REPLICAOF" in words for words in world.told)


def test_a_replica_that_lacks_writes_does_not_become_the_primary(world: FakeCluster, failover: Failover) -> None:
    failover.nominate("a run")
    world.lagging = 1
    with pytest.raises(AgentError, match="cache: two did not catch up within"):
        failover.run("two")
    assert not any("REPLICAOF" in words for words in world.told)
    assert world.told[-1] == f"{ONE} CLIENT UNPAUSE"


def test_reports_the_error_from_redis(world: FakeCluster, failover: Failover) -> None:
    failover.nominate("a run")
    world.stubborn = {TWO}
    with pytest.raises(AgentError, match="cache: cannot promote two: NOPERM no permissions"):
        failover.run("two")
    assert world.told[-1] == f"{ONE} CLIENT UNPAUSE"


def test_writes_stay_paused_while_the_promotion_is_uncertain(world: FakeCluster, failover: Failover) -> None:
    failover.nominate("a run")
    world.stalled = {TWO}
    with pytest.raises(UnknownPrimaryError, match="two did not respond to the promotion"):
        failover.run("two")
    assert f"{ONE} CLIENT UNPAUSE" not in world.told


def test_follows_a_replica_that_was_promoted_without_confirming(world: FakeCluster, failover: Failover) -> None:
    failover.nominate("a run")
    world.slow = {TWO}
    failover.run("two")
    assert world.told[-2:] == [f"{ONE} REPLICAOF {TWO} 6380", f"{ONE} CLIENT UNPAUSE"]


@pytest.mark.parametrize("how", ["stubborn", "stalled"])
def test_writes_stay_paused_on_an_old_primary_that_does_not_follow(
    how: str, world: FakeCluster, failover: Failover
) -> None:
    failover.nominate("a run")
    setattr(world, how, {ONE})
    with pytest.raises(UnknownPrimaryError, match="the old primary was not demoted within"):
        failover.run("two")
    # Retried, and never unpaused: any write that it acknowledged now would be lost.
    assert world.told.count(f"{ONE} REPLICAOF {TWO} 6380") > 1
    assert f"{ONE} CLIENT UNPAUSE" not in world.told


def test_ignores_a_nomination_that_sentinel_aborted(
    world: FakeCluster, failover: Failover, monkeypatch: pytest.MonkeyPatch
) -> None:
    failover.nominate("a run")
    caught_up = failover._is_caught_up

    def late(old: str, new: str) -> bool:
        world.step = None
        return caught_up(old, new)

    monkeypatch.setattr(failover, "_is_caught_up", late)
    with pytest.raises(AgentError, match="two is not nominated"):
        failover.run("two")
    assert not any("REPLICAOF" in words for words in world.told)
    assert world.told[-1] == f"{ONE} CLIENT UNPAUSE"


def test_sentinel_cannot_promote_after_a_selection_timeout(
    world: FakeCluster, noted: FlagFiles, failover: Failover, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(redis, "SELECTION_SECONDS", 0.02)
    monkeypatch.setattr(redis_flags, "NOMINATION_DIRECTORY", noted.directory)
    world.stands_still = True
    with pytest.raises(AgentError, match=r"cannot re-enable promotions for cache: .* in state wait_start"):
        failover.nominate("a run")
    assert world.slaveof == BLOCKED_COMMAND
    # The expiry timer does not lift the block either until the selection has ended.
    cleared, failed = flags.clear_flags(redis_flags.list_nominations(NODE), NODE)
    assert (cleared, len(failed), world.slaveof) == ([], 1, BLOCKED_COMMAND)
    world.stands_still = False
    while world.step != 3:
        world.master()
    assert "Sentinel promoted" not in world.told
    assert flags.clear_flags(redis_flags.list_nominations(NODE), NODE)[1] == []
    assert (world.slaveof, noted.names()) == ("SLAVEOF", [])


def test_refuses_while_sentinel_is_in_tilt_mode(world: FakeCluster, noted: FlagFiles, failover: Failover) -> None:
    world.tilt = True
    with pytest.raises(AgentError, match="in TILT"):
        failover.nominate("a run")
    assert (world.told, noted.names()) == ([], [])


def test_skips_a_primary_that_moved_during_the_wait(
    world: FakeCluster, failover: Failover, monkeypatch: pytest.MonkeyPatch
) -> None:
    def moved() -> bool:
        world.sentinels = dict.fromkeys(ADDRESSES, TWO)
        return False

    monkeypatch.setattr(failover, "_in_progress", moved)
    with pytest.raises(AgentError, match="changed during the nomination"):
        failover.nominate("a run")
    assert world.told == []


def test_standalone_failover_nominates_first(
    world: FakeCluster, noted: FlagFiles, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(redis, "NOMINATION_DIRECTORY", noted.directory)
    args = argparse.Namespace(instance="cache", to=None, owner="by hand", timeout=0.2)
    assert redis.run_failover(args, NODE)["to"] == "two"
    assert "Sentinel FAILOVER" in world.told


def test_sentinel_may_promote_again_when_it_finds_no_replica(world: FakeCluster, failover: Failover) -> None:
    world.candidate = None
    with pytest.raises(AgentError, match="cache: Sentinel found no replica"):
        failover.nominate("a run")
    assert world.slaveof == "SLAVEOF"


def test_waits_for_a_running_failover(world: FakeCluster, failover: Failover) -> None:
    world.step, world.candidate = 0, None
    with pytest.raises(AgentError, match="Sentinel found no replica"):
        failover.nominate("a run")
    # It was requested only after the previous one had ended.
    assert world.told.count("Sentinel FAILOVER") == 1
    world.step, world.candidate = 3, TWO
    with pytest.raises(AgentError, match="the running failover did not finish"):
        failover.nominate("a run")
    assert world.told.count("Sentinel FAILOVER") == 1


def test_nothing_is_done_while_the_sentinels_disagree(world: FakeCluster, noted: FlagFiles, failover: Failover) -> None:
    world.sentinels[THREE] = TWO
    with pytest.raises(AgentError, match="Sentinels disagree"):
        failover.nominate("a run")
    assert world.told == []
    assert noted.names() == []


def test_refuses_when_the_local_sentinel_is_not_responding(world: FakeCluster, failover: Failover) -> None:
    world.silent.add((ONE, contract.SENTINEL_PORT.default))
    with pytest.raises(AgentError, match=r"INFO sentinel: 10\.0\.0\.1:26379: timed out"):
        failover.nominate("a run")
    assert world.told == []


def test_the_sentinels_and_replicas_are_waited_for_after_the_release(world: FakeCluster, failover: Failover) -> None:
    failover.nominate("a run")
    failover.run("two")
    with pytest.raises(AgentError, match="Sentinels did not agree"):
        failover.settle("two")
    world.sentinels = dict.fromkeys(ADDRESSES, TWO)
    with pytest.raises(AgentError, match="not all replicas followed two"):
        failover.settle("two")
    world.following[THREE] = TWO
    world.told.clear()
    assert failover.settle("two")["primary"] == "two"
    # Instances start with this configuration when no Sentinel responds.
    assert world.told == [f"{address} CONFIG REWRITE" for address in ADDRESSES]


def test_does_not_wait_for_an_unreachable_instance(world: FakeCluster, failover: Failover) -> None:
    world.following = {ONE: TWO, TWO: None, THREE: TWO}
    world.sentinels = dict.fromkeys(ADDRESSES, TWO)
    world.silent.add((THREE, 6380))
    failover.settle("two")
    assert world.told == [f"{address} CONFIG REWRITE" for address in (ONE, TWO)]


def test_settle_rejects_an_unknown_node(failover: Failover) -> None:
    with pytest.raises(AgentError, match="four is not a node"):
        failover.settle("four")


def test_stale_nomination_is_listed_and_cleared(
    world: FakeCluster, noted: FlagFiles, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(redis_flags, "NOMINATION_DIRECTORY", noted.directory)
    noted.set("session", "a run", -1.0)
    world.slaveof = BLOCKED_COMMAND
    (listed,) = redis_flags.list_nominations(NODE)
    assert (listed.kind, listed.subject, listed.owner, listed.expired) == ("nomination", "session", "a run", True)
    cleared, failed = flags.clear_flags([listed], NODE)
    assert (len(cleared), failed) == (1, [])
    assert world.slaveof == "SLAVEOF"
    assert noted.names() == []


def test_nomination_stays_listed_until_sentinel_responds(
    world: FakeCluster, noted: FlagFiles, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(redis_flags, "NOMINATION_DIRECTORY", noted.directory)
    noted.set("cache", "a run", -1.0)
    world.silent.add((ONE, contract.SENTINEL_PORT.default))
    cleared, failed = flags.clear_flags(redis_flags.list_nominations(NODE), NODE)
    assert cleared == []
    assert "cannot re-enable promotions for cache: the local Sentinel is not responding" in failed[0]
    assert noted.names() == ["cache"]
