# SPDX-License-Identifier: GPL-3.0-or-later
"""Releasing held backends, and saving the server state for a reload."""

from __future__ import annotations

import argparse
import socket

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.proxy import command as proxy
from trivet.node.services.proxy.command import configured_endpoints, filter_server_state, release, wait_for_primary
from trivet.node.services.proxy.haproxy import ACTIVE_RESPONSE, DRAINED_RESPONSE, Runtime, Server

HEADER = "# pxname,svname,scur,status,weight,bck,sid,check_status,addr,lastchg\n"


class FakeRuntime(Runtime):
    """HAProxy with three servers in every backend."""

    def __init__(self, entry: str, up: tuple[str, ...] = ("one", "two", "three")) -> None:
        super().__init__()
        self.entry = entry
        self.up = up
        self.weights = dict.fromkeys(("one", "two", "three"), 1)
        self.orders: list[str] = []

    def ask(self, command: str) -> str:
        if command.startswith("show stat"):
            backend = command.split()[2].replace("-1", "web")
            return HEADER + "".join(
                f"{backend},{name},0,{'UP' if name in self.up else 'DOWN'},{weight},0,{number},,10.0.0.{number}:1\n"
                for number, (name, weight) in enumerate(self.weights.items(), 1)
            )
        if command.startswith("show table"):
            return f"0x1: key=1 server_id=0 server_key={self.entry}\n" if self.entry else ""
        self.orders.append(command)
        return "\n"


def test_writer_leaves_a_server_in_maintenance() -> None:
    runtime = FakeRuntime("one")
    release(runtime, "db_writer", ["two", "three"], ["one"])
    assert runtime.orders == [
        "set server db_writer/one state maint",
        "set server db_writer/two state ready",
        "set server db_writer/three state ready",
        "clear table db_writer",
        "set table db_writer key 1 data.server_id 2",
        "set server handover/db_writer state ready",
    ]


def test_writer_stays_on_a_ready_server() -> None:
    runtime = FakeRuntime("three")
    answer = release(runtime, "db_writer", ["one", "two", "three"], [])
    assert not any("table" in order for order in runtime.orders)
    assert answer == {"backend": "db_writer", "held": False, "settled": True, "writer": "three"}


def test_the_writer_moves_to_the_first_that_is_up() -> None:
    runtime = FakeRuntime("one", up=("three",))
    release(runtime, "db_writer", ["two", "three"], [])
    assert "set table db_writer key 1 data.server_id 3" in runtime.orders


def test_marks_the_others_down_before_setting_the_new_primary() -> None:
    runtime = FakeRuntime("", up=("two",))
    answer = release(runtime, "redis_session_primary", ["two"], [])
    assert answer["settled"]
    assert runtime.orders == [
        "set server redis_session_primary/two state ready",
        "set server redis_session_primary/one health down",
        "set server redis_session_primary/three health down",
        "set server redis_session_primary/two health up",
        "set server handover/redis_session_primary state ready",
    ]


def test_without_a_new_primary_the_checks_decide() -> None:
    runtime = FakeRuntime("", up=("one",))
    release(runtime, "redis_session_primary", ["one", "two", "three"], [])
    assert not any("health" in order for order in runtime.orders)


@pytest.mark.parametrize(("ready", "maint"), [(["four"], []), (["one"], ["five"]), ([], ["one"]), (["one"], ["one"])])
def test_invalid_release_changes_nothing(ready: list[str], maint: list[str]) -> None:
    runtime = FakeRuntime("one")
    with pytest.raises(AgentError):
        release(runtime, "db_writer", ready, maint)
    assert runtime.orders == []


def test_redis_backend_settles_with_exactly_one_primary() -> None:
    def seen(*up: str) -> list[Server]:
        return [
            Server("redis_cache_primary", name, 1, "UP" if name in up else "DOWN", False, 1, 0, "10.0.0.1:1", "")
            for name in ("one", "two", "three")
        ]

    views = [seen("one"), seen("one", "two"), seen("two")]
    assert wait_for_primary(lambda: views.pop(0), "redis_cache_primary", ["two"])
    assert views == []
    assert not wait_for_primary(lambda: seen("one", "two"), "redis_cache_primary", ["two"], seconds=0.06)
    assert wait_for_primary(lambda: seen("one", "two"), "db_writer", ["two"])


CONFIGURATION = """
frontend public
  bind *:80
backend web
  server one 10.0.0.1:8080 check
  server two 10.0.0.2:8081
"""
STATE = """1
# be_id be_name srv_id srv_name srv_addr srv_op_state srv_port srv_agent_addr srv_agent_port
3 web 1 one 10.0.0.1 0 8080 10.0.0.1 9700
3 web 2 two 10.0.0.2 2 8080 10.0.0.2 9700
3 web 3 three 10.0.0.3 2 8080 10.0.0.3 9700
"""


def test_saves_state_only_for_servers_with_an_unchanged_address() -> None:
    places = configured_endpoints(CONFIGURATION)
    assert places == {("web", "one"): "10.0.0.1:8080", ("web", "two"): "10.0.0.2:8081"}
    kept = filter_server_state(STATE, places).splitlines()
    assert kept[:2] == STATE.splitlines()[:2]
    assert [line.split()[:7] for line in kept[2:]] == [["3", "web", "1", "one", "10.0.0.1", "0", "8080"]]


GROWN = """
backend web
  server one 10.0.0.1:8080
  server two 10.0.0.2:8080
backend redis_session_primary
  server one 10.0.0.1:6380
  server two 10.0.0.2:6380
  server three 10.0.0.3:6380
  server hold 127.0.0.1:6399 backup no-check
backend redis_cache_primary
  server one 10.0.0.1:6390
"""
STATE_OF_ONE = """1
# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_check_result srv_check_health srv_port \
srv_check_port srv_check_addr srv_agent_addr srv_agent_port
3 web 1 one 10.0.0.1 2 0 3 3 8080 0 - - 0
4 redis_session_primary 1 one 10.0.0.1 2 0 3 3 6380 0 - - 0
4 redis_session_primary 2 hold 127.0.0.1 2 0 0 0 6399 0 - - 0
"""


def test_new_redis_servers_start_as_down() -> None:
    # Other new servers, and those of a new backend, start as up.
    saved = filter_server_state(STATE_OF_ONE, configured_endpoints(GROWN))
    assert saved.removeprefix(STATE_OF_ONE).splitlines() == [
        "4 redis_session_primary 2 two 10.0.0.2 0 0 2 0 6380 0 - - 0",
        "4 redis_session_primary 3 three 10.0.0.3 0 0 2 0 6380 0 - - 0",
    ]
    assert filter_server_state(saved, configured_endpoints(GROWN)) == saved


@pytest.fixture(autouse=True)
def former(monkeypatch: pytest.MonkeyPatch) -> list[Runtime]:
    """HAProxy's old workers. Empty unless a test adds some."""
    found: list[Runtime] = []
    monkeypatch.setattr(proxy, "list_old_workers", lambda: found)
    return found


class FakeOldWorker(Runtime):
    """An old worker with sessions on the server ``one``."""

    def __init__(self, sessions: int) -> None:
        super().__init__()
        self.sessions = sessions

    def ask(self, command: str) -> str:
        backend = command.split()[2].replace("-1", "web")
        # The old worker still sees the server as up.
        return HEADER + f"{backend},one,{self.sessions},UP,1,0,1,,10.0.0.1:1\n"


def test_counts_sessions_of_old_workers_as_active(
    former: list[Runtime], monkeypatch: pytest.MonkeyPatch, runtime: FakeRuntime
) -> None:
    monkeypatch.setattr(proxy, "query_local_agent", lambda _question: None)
    runtime.weights["one"] = 0
    hold = argparse.Namespace(backend="redis_session_primary", wait=0.0)
    assert proxy.run_hold(hold, {})["in_flight"] == 0
    assert wait_idle("one") == {"done": True, "why": ""}
    former.append(FakeOldWorker(2))
    assert proxy.run_hold(hold, {})["in_flight"] == 2
    assert wait_idle("one") == {"done": False, "why": "web: 2 sessions"}


def test_hold_counts_connections_by_server(
    former: list[Runtime], monkeypatch: pytest.MonkeyPatch, runtime: FakeRuntime
) -> None:
    held = {"redis_session_primary": {"spliced": {"one": 1, "two": 4}}}
    monkeypatch.setattr(proxy, "query_local_agent", lambda _question: held)
    former.append(FakeOldWorker(2))
    response = proxy.run_hold(argparse.Namespace(backend="redis_session_primary", wait=0.0), {})
    assert (response["in_flight"], response["by_server"]) == (7, {"one": 3, "two": 4})


def server(backend: str, *, weight: int = 100, sessions: int = 0, status: str = "UP") -> Server:
    return Server(backend, "one", 1, status, False, weight, sessions, "10.0.0.1:1", "")


def test_server_is_used_when_up_in_all_requested_backends() -> None:
    servers = [server("web"), server("db_reader"), server("redis_cache_primary", status="DOWN")]
    assert proxy.unused_reason(servers, ["web", "db_reader"]) == ""
    assert proxy.unused_reason(servers, ["web", "search"]) == "search missing"
    assert proxy.unused_reason([server("web", weight=0)], ["web"]) == "web DRAIN"


def test_server_is_idle_when_drained_and_without_sessions() -> None:
    drained = [server("web", weight=0), server("redis_cache_primary", weight=0, sessions=3)]
    assert proxy.not_idle_reason(drained, ["web"]) == ""
    assert proxy.not_idle_reason([server("web", weight=0, sessions=1)], ["web"]) == "web: 1 sessions"
    assert proxy.not_idle_reason([server("web", weight=0), server("search")], ["web"]) == "search UP"


def test_wait_returns_the_reason_on_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(proxy, "Runtime", lambda: FakeRuntime("", up=("one",)))
    arguments = {"server": "two", "used_in": ("web",), "idle_in": None, "timeout": 0.0}
    assert proxy.run_wait(argparse.Namespace(**arguments), {}) == {"done": False, "why": "web DOWN"}
    assert proxy.run_wait(argparse.Namespace(**{**arguments, "server": "one"}), {}) == {"done": True, "why": ""}


def test_wait_skips_backends_that_the_proxy_lacks(monkeypatch: pytest.MonkeyPatch) -> None:
    """A rollout sends the same request to the proxies of web nodes and service nodes."""
    monkeypatch.setattr(proxy, "Runtime", lambda: FakeRuntime("", up=("one",)))
    arguments = {"used_in": ("web", "of_other_proxies"), "idle_in": None, "timeout": 0.0}
    assert proxy.run_wait(argparse.Namespace(server="one", **arguments), {}) == {"done": True, "why": ""}
    assert proxy.run_wait(argparse.Namespace(server="unknown", **arguments), {})["why"] == "web missing"


@pytest.fixture
def runtime(monkeypatch: pytest.MonkeyPatch) -> FakeRuntime:
    fake = FakeRuntime("", up=("one", "two"))
    monkeypatch.setattr(proxy, "Runtime", lambda: fake)
    monkeypatch.setattr(proxy, "WAIT_POLL_SECONDS", 0.01)
    return fake


def wait_idle(server: str) -> dict[str, object]:
    arguments = {"server": server, "used_in": None, "idle_in": ("web",), "timeout": 0.1}
    return proxy.run_wait(argparse.Namespace(**arguments), {})


def test_idle_wait_applies_the_drain_immediately(monkeypatch: pytest.MonkeyPatch, runtime: FakeRuntime) -> None:
    asked: list[tuple[str, str]] = []

    def drained(question: str, address: str) -> str:
        asked.append((question, address))
        return DRAINED_RESPONSE

    monkeypatch.setattr(proxy, "query_agent", drained)
    assert wait_idle("two") == {"done": False, "why": "web UP"}
    # Set only once, so that a later undrain is not overridden.
    assert runtime.orders == ["set server web/two weight 0%"]
    assert asked == [("web", "10.0.0.2")]
    runtime.weights["two"] = 0
    assert wait_idle("two") == {"done": True, "why": ""}
    wait_idle("three")
    proxy.run_wait(argparse.Namespace(server="one", used_in=("web",), idle_in=None, timeout=0.1), {})
    assert len(runtime.orders) == 1


@pytest.mark.parametrize("said", [None, "", ACTIVE_RESPONSE])
def test_a_server_whose_agent_does_not_confirm_the_drain_is_left_in_use(
    said: str | None, monkeypatch: pytest.MonkeyPatch, runtime: FakeRuntime
) -> None:
    monkeypatch.setattr(proxy, "query_agent", lambda *_: said)
    assert wait_idle("two") == {"done": False, "why": "web UP"}
    assert runtime.orders == []


def test_query_returns_none_when_the_agent_is_down(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.create_server(("127.0.0.1", 0)) as free:
        monkeypatch.setattr(proxy, "CHECK_PORT", free.getsockname()[1])
    assert proxy.query_agent("web", "127.0.0.1") is None
    assert proxy.query_local_agent("held") is None
