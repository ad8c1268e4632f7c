# SPDX-License-Identifier: GPL-3.0-or-later
"""Which client connections a switchover can close safely, and which it would interrupt."""

from __future__ import annotations

import json
from collections.abc import Collection
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule

from trivet.node.common import clients
from trivet.node.common.clients import LONG_LIVED_SECONDS, ClientConnection, ConnectionTracker
from trivet.node.services.database import ages
from trivet.node.services.database import clients as database
from trivet.node.services.database.collect import build_facts
from trivet.node.services.database.facts import HUGE_ROWS, LONG_RUNNING_SECONDS, Client
from trivet.node.services.proxy.half_closed import closed_by_servers, find_sessions
from trivet.node.services.redis import clients as redis


def seen(number: int, *, free: bool = True, singleton: bool = False, age: float = 0.0) -> ClientConnection:
    return ClientConnection(number=number, free=free, singleton=singleton, words=f"client {number}", age=age)


# --- watching


class Watching(RuleBasedStateMachine):
    """Connections open, close and change between busy and idle while they are watched."""

    @initialize(first=st.lists(st.booleans(), max_size=5))
    def begin(self, first: list[bool]) -> None:
        self.now = 100.0
        self.busy = dict(enumerate(first))
        self.first = set(self.busy)
        self.ever_free = {number for number, busy in self.busy.items() if not busy}
        self.watch = ConnectionTracker(self._look(), self.now)

    def _look(self) -> list[ClientConnection]:
        return [seen(number, free=not busy) for number, busy in self.busy.items()]

    def _see(self) -> None:
        self.ever_free |= {number for number, busy in self.busy.items() if not busy}
        self.watch.update(self._look(), self.now)

    @rule(seconds=st.floats(0, 30))
    def time_passes(self, seconds: float) -> None:
        self.now += seconds
        self._see()

    @rule(busy=st.booleans())
    def connection_opens(self, busy: bool) -> None:
        self.busy[max(self.busy, default=max(self.first, default=0)) + 1000] = busy
        self._see()

    @rule(data=st.data())
    def connection_closes(self, data: st.DataObject) -> None:
        if self.busy:
            del self.busy[data.draw(st.sampled_from(sorted(self.busy)))]
            self._see()

    @rule(data=st.data(), busy=st.booleans())
    def connection_changes_state(self, data: st.DataObject, busy: bool) -> None:
        if self.busy:
            self.busy[data.draw(st.sampled_from(sorted(self.busy)))] = busy
            self._see()

    @invariant()
    def only_initial_connections_count(self) -> None:
        staying = {item.number for item in self.watch.open_connections}
        assert staying == self.first & set(self.busy)
        assert {item.number for item in self.watch.unsafe_connections} == staying - self.ever_free

    @invariant()
    def finishes_when_all_remaining_are_old_and_were_idle(self) -> None:
        staying = self.first & set(self.busy)
        assert self.watch.is_done == (
            not staying or (staying <= self.ever_free and self.now - 100.0 >= LONG_LIVED_SECONDS)
        )

    @invariant()
    def no_later_connection_may_be_closed(self) -> None:
        newest = clients.summarize_connections(self.watch)["newest"]
        assert isinstance(newest, int)
        assert newest in self.first or newest == 0


TestWatching = Watching.TestCase


def test_skips_watching_if_the_server_reports_ages() -> None:
    assert ConnectionTracker([seen(1, age=LONG_LIVED_SECONDS)], 0.0).is_done
    assert not ConnectionTracker([seen(1, age=LONG_LIVED_SECONDS - 1)], 0.0).is_done
    assert not ConnectionTracker([seen(1, free=False, age=3600)], 0.0).is_done


def test_distinguishes_singletons_from_interrupted_clients() -> None:
    watch = ConnectionTracker([seen(1, free=False, singleton=True), seen(2, free=False), seen(3)], 0.0)
    watch.update([seen(1, free=False), seen(2, free=False), seen(3)], LONG_LIVED_SECONDS)
    assert not watch.is_done
    assert (clients.summarize_connections(watch)["kept"], clients.summarize_connections(watch)["singletons"]) == (
        ["client 2"],
        ["client 1"],
    )
    watch.update([seen(1, free=False), seen(3)], LONG_LIVED_SECONDS)
    assert watch.is_done


# --- closing


@dataclass
class Server:
    """A fake server. Each connection is busy for a number of polls, then idle until it is closed."""

    busy: dict[int, int]
    closed: list[int] = field(default_factory=list)

    def look(self) -> list[ClientConnection]:
        self.busy = {number: max(0, left - 1) for number, left in self.busy.items()}
        return [seen(number, free=left == 0) for number, left in self.busy.items()]

    def end(self, numbers: Collection[int]) -> None:
        assert all(self.busy[number] == 0 for number in numbers)
        self.closed += numbers
        self.busy = {number: left for number, left in self.busy.items() if number not in numbers}


@given(st.dictionaries(st.integers(1, 20), st.integers(1, 4), max_size=8), st.integers(0, 20))
def test_closes_idle_connections_only_up_to_the_given_id(busy: dict[int, int], newest: int) -> None:
    server = Server(busy)
    older = {number for number in busy if number <= newest}
    answer = clients.close(server.look, server.end, newest, seconds=5.0, poll=0.0)
    assert set(server.closed) == older
    assert answer == {"closed": len(older), "left": []}


def test_reports_connections_that_stay_busy() -> None:
    server = Server({1: 10**9, 2: 1})
    answer = clients.close(server.look, server.end, 5, seconds=0.0, poll=0.0)
    assert server.closed == [2]
    assert answer["left"] == ["client 1", "client 2"]


# --- the database


def client(**row: object) -> str:
    base = {"number": 7, "user": "shop", "host": "10.0.0.11:4711", "idle": 1, "seconds": 40.0, "statement": None}
    return f"trivet_client\t{json.dumps({**base, 'transaction': None, 'rows': None, **row})}"


def lock(kind: str, schema: str | None, table: str = "") -> str:
    values = {"number": 7, "kind": kind, "schema": schema, "table": table, "seconds": 33.0}
    return f"trivet_lock\t{json.dumps(values)}"


KEEPING = {
    "nothing": ([client()], "idle for 40 s", True),
    "a moment ago": ([client(seconds=0.2)], "idle for 0 s", False),
    "a transaction": (
        [client(transaction=45, rows=3), lock("Table metadata lock", "shop", "a")],
        "in a transaction with 3 changed rows for 45 s, idle for 40 s",
        False,
    ),
    "GET_LOCK": (
        [client(), lock("User lock", "cron")],
        "holding lock «GET_LOCK cron» for 33 s, idle for 40 s",
        False,
    ),
    "LOCK TABLES": (
        [client(), lock("Table metadata lock", "shop", "a")],
        "holding lock «table shop.a» for 33 s, idle for 40 s",
        False,
    ),
    "a statement": ([client(idle=0, statement="SELECT\n  SLEEP(90)")], "running «SELECT SLEEP(90)» for 40 s", False),
}


@pytest.mark.parametrize("case", KEEPING)
def test_only_an_idle_stateless_client_is_safe_to_close(case: str) -> None:
    lines, told, free = KEEPING[case]
    (found,) = database.parse_clients(["threads_running\t3", *lines])
    assert database.describe_client(found, {"10.0.0.11": "node-1"}) == f"shop from node-1 (connection 7): {told}"
    assert database.is_safe_to_close(found) == free


MAGENTO = lock("User lock", "shop|5d41402abc4b2a76b9719d911017c592")
"""The lock that a Magento queue consumer holds while it runs."""


@pytest.mark.parametrize(
    ("lines", "singleton", "resting"),
    [
        ([client(), MAGENTO], True, True),
        ([client(idle=0, seconds=0.1, statement="SELECT 1"), MAGENTO], True, False),
        ([client(transaction=1, rows=3), MAGENTO, lock("Table metadata lock", "shop", "a")], False, False),
        ([client(transaction=LONG_RUNNING_SECONDS), MAGENTO], False, False),
        ([client(idle=0, statement="SELECT SLEEP(90)"), MAGENTO], False, False),
        ([client()], False, False),
    ],
)
def test_singleton_holds_only_a_long_lived_user_lock(lines: list[str], singleton: bool, resting: bool) -> None:
    (found,) = database.parse_clients(lines)
    assert (found.is_singleton, database.is_idle_singleton(found)) == (singleton, resting)


@pytest.mark.parametrize(
    ("host", "proxied"), [("10.0.0.11:4711", True), ("127.0.0.1:4711", False), ("localhost", False), ("", False)]
)
def test_socket_client_is_not_proxied(host: str, proxied: bool) -> None:
    assert database.is_proxied(Client(number=1, host=host)) == proxied


def test_facts_list_long_running_clients_and_huge_transactions() -> None:
    long = Client(number=1, host="10.0.0.11:1", idle=True, transaction_seconds=LONG_RUNNING_SECONDS)
    idle = Client(number=2, host="10.0.0.11:2", idle=True, seconds=3600)
    huge = Client(number=3, host="localhost", transaction_seconds=2, rows=HUGE_ROWS)
    facts = build_facts({}, {}, "active", None, (long, idle, huge))
    assert facts.lasting == (long,)
    assert facts.huge == (huge,)


@pytest.mark.parametrize("left", [None, b"", b"[1]", b'{"7 a:1": null}', b"\xff"])
def test_connection_age_counts_from_when_it_was_first_seen(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, left: bytes
) -> None:
    monkeypatch.setattr(ages, "CLIENTS_FILE", tmp_path / "clients.json")
    if left is not None:
        ages.CLIENTS_FILE.write_bytes(left)

    def at(now: float, *present: Client) -> list[float]:
        with monkeypatch.context() as clock:
            clock.setattr(ages.time, "monotonic", lambda: now)
            return ages.connection_ages(present)

    worker, sleeper = Client(number=7, host="a:1"), Client(number=8, host="a:2", seconds=40)
    assert at(100, worker, sleeper) == [0, 40]
    # The server has restarted and reused a connection ID.
    assert at(160, worker, Client(number=8, host="a:3")) == [60, 0]
    assert at(170) == []
    assert at(180, worker) == [0]


# --- Redis

LINE = "id=7 addr=10.0.0.11:4711 name= age=90 idle=5 flags=N db=0 sub=0 psub=0 multi=-1 qbuf=0 cmd=get"


@pytest.mark.parametrize(
    ("change", "free"),
    [
        ({}, True),
        ({"idle": "0"}, False),
        ({"flags": "b", "cmd": "blpop"}, False),
        ({"flags": "x", "multi": "2"}, False),
        ({"flags": "P", "cmd": "subscribe"}, False),
        ({"cmd": "watch"}, False),
        ({"watch": "1"}, False),
        ({"qbuf": "12"}, False),
    ],
)
def test_only_an_idle_redis_client_is_safe_to_close(change: dict[str, str], free: bool) -> None:
    assert redis.is_safe_to_close({**redis.parse_client(LINE), **change}) == free


def test_describes_a_redis_client() -> None:
    blocked = {**redis.parse_client(LINE), "flags": "b", "cmd": "blpop"}
    assert redis.describe_client(blocked, {"10.0.0.11": "node-1"}) == (
        "client from node-1 (connection 7): blocked in a command for 5 s, last command BLPOP"
    )
    assert not redis.is_application_client({**redis.parse_client(LINE), "name": "sentinel-1-cmd"})


# --- half-closed sessions, with output from HAProxy 2.6.12 and the kernel

SOCKETS = """\
  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
  25: 0100007F:84C7 0100007F:9488 01 00000000:00000000 00:00000000 00000000     0        0 7272784 1 0 20 0 0 10 -1
  27: 0100007F:947A 0100007F:84C7 08 00000000:00000000 00:00000000 00000000     0        0 7272783 1 0 20 4 0 11 -1
  28: 0100007F:9488 0100007F:84C7 01 00000000:00000000 00:00000000 00000000     0        0 7272788 2 0 20 0 0 10 -1
  29: 0100007F:947C 0100007F:0016 08 00000000:00000000 00:00000000 00000000     0        0 7272789 2 0 20 0 0 10 -1
"""
SESSIONS = """\
0x55556b8a03c0: [30/Nov/2026:22:50:12.850476] id=0 proto=tcpv4 source=127.0.0.1:36366
  frontend=fe (id=2 mode=tcp), listener=? (id=1) addr=127.0.0.1:33990
  backend=db_writer (id=3 mode=tcp) addr=127.0.0.1:38010
  server=node-1 (id=1) addr=127.0.0.1:33991
0x7f7b30039d90: [30/Nov/2026:22:50:12.850476] id=1 proto=tcpv4 source=127.0.0.1:36376
  frontend=fe (id=2 mode=tcp), listener=? (id=1) addr=127.0.0.1:33990
  backend=db_writer (id=3 mode=tcp) addr=127.0.0.1:38024
  server=node-1 (id=1) addr=127.0.0.1:33991
0x555587a68410: [30/Nov/2026:22:49:59.660256] id=2 proto=unix_stream source=unix:1
  backend=<NONE> (id=-1 mode=-)
"""


def test_finds_a_session_closed_by_its_server() -> None:
    ends = closed_by_servers(SOCKETS, {("127.0.0.1", 33991)})
    assert ends == {"127.0.0.1:38010"}
    assert find_sessions(SESSIONS, {"db_writer"}, ends) == ["0x55556b8a03c0"]
    assert find_sessions(SESSIONS, {"db_reader"}, ends) == []
