# SPDX-License-Identifier: GPL-3.0-or-later
"""The hold port against a fake HAProxy socket: writer election, holding, splicing and timeouts."""

from __future__ import annotations

import asyncio
import contextlib
import socket
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

import pytest

from trivet.node.services.proxy import hold
from trivet.node.services.proxy.haproxy import Server
from trivet.node.services.proxy.hold import AsyncRuntime, HoldPort, elect

HEADER = "# pxname,svname,scur,status,weight,bck,sid,check_status,addr,lastchg\n"


def server(name: str, status: str = "UP", *, backup: bool = True) -> Server:
    return Server("db_writer", name, 1, status, backup, 1, 0, "10.0.0.1:3307", "")


SERVERS = [server("one", backup=False), server("two"), server("three")]


def name_of(chosen: Server | None) -> str | None:
    return chosen.name if chosen else None


@pytest.mark.parametrize(
    ("answers", "waited", "elected"),
    [
        (["two", "two"], 0, "two"),
        (["two", ""], 0, "two"),
        (["two", None], 0, "two"),
        (["", ""], 0, "one"),
        ([], 0, "one"),
        (["", None], 0, None),
        (["", None], 7, "one"),
        ([None, None], 7, "one"),
        (["gone", ""], 0, "one"),
    ],
)
def test_freshly_started_node_prefers_the_writer_of_its_peers(
    answers: list[str | None], waited: float, elected: str | None
) -> None:
    assert name_of(elect(SERVERS, answers, waited)) == elected


class FakeProxy:
    """A fake HAProxy stats socket whose state the test controls."""

    def __init__(self) -> None:
        self.status = "UP"
        self.switch = "no check"
        self.entry = ""
        self.orders: list[str] = []
        self.place = ""
        self.sessions = 0

    async def handle(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        command = (await reader.readline()).decode().strip()
        writer.write(self.parse_response(command).encode())
        await writer.drain()
        writer.close()

    def parse_response(self, command: str) -> str:
        if command == "show stat handover 4 -1":
            return f"{HEADER}handover,db_writer,0,{self.switch},1,0,1,,127.0.0.1:3305\n"
        if command == "show stat db_writer 4 -1":
            return f"{HEADER}db_writer,one,{self.sessions},{self.status},1,0,1,L7OK,{self.place}\n"
        if command == "show table db_writer":
            return self.entry
        self.orders.append(command)
        return "\n"


@contextlib.asynccontextmanager
async def running_hold_port(path: Path) -> AsyncIterator[tuple[FakeProxy, HoldPort]]:
    """Run a hold port in front of an echo server."""
    proxy = FakeProxy()
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]

    async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while data := await reader.read(100):
            writer.write(b"got " + data)
            await writer.drain()
        writer.close()

    async def nobody() -> list[str | None]:
        return []

    backend = await asyncio.start_server(echo, "127.0.0.1", 0)
    proxy.place = f"127.0.0.1:{backend.sockets[0].getsockname()[1]}"
    stats = await asyncio.start_unix_server(proxy.handle, path / "stats")
    held = HoldPort("db_writer", port, AsyncRuntime(path / "stats"), nobody)
    serving = asyncio.create_task(held.serve())
    await asyncio.sleep(0.01)
    try:
        yield proxy, held
    finally:
        serving.cancel()
        backend.close()
        stats.close()


def run_scenario(path: Path, scenario: Callable[[FakeProxy, HoldPort], Awaitable[None]]) -> None:
    async def run() -> None:
        async with asyncio.timeout(20), running_hold_port(path) as (proxy, held):
            await scenario(proxy, held)

    asyncio.run(run())


def test_a_connection_waits_for_the_release_and_then_reaches_the_server(tmp_path: Path) -> None:
    async def scenario(proxy: FakeProxy, held: HoldPort) -> None:
        proxy.switch = "MAINT"
        reader, writer = await asyncio.open_connection("127.0.0.1", held.port)
        writer.write(b"hello")
        await asyncio.sleep(0.2)
        assert held.counts == {"waiting": 1, "spliced": {}}
        proxy.switch = "no check"
        assert await reader.read(100) == b"got hello"
        assert held.counts == {"waiting": 0, "spliced": {"one": 1}}
        assert proxy.orders == ["clear table db_writer", "set table db_writer key 1 data.server_id 1"]
        writer.close()
        assert await reader.read() == b""
        await asyncio.sleep(0.05)
        assert held.counts == {"waiting": 0, "spliced": {}}

    run_scenario(tmp_path, scenario)


def test_a_known_writer_is_not_set_again(tmp_path: Path) -> None:
    async def scenario(proxy: FakeProxy, held: HoldPort) -> None:
        proxy.entry = "0x1: key=1 server_id=1 server_key=one\n"
        reader, writer = await asyncio.open_connection("127.0.0.1", held.port)
        writer.write(b"x")
        assert await reader.read(100) == b"got x"
        assert proxy.orders == []
        writer.close()

    run_scenario(tmp_path, scenario)


def test_closes_a_connection_after_the_hold_timeout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hold, "HOLD_SECONDS", 0.2)

    async def scenario(proxy: FakeProxy, held: HoldPort) -> None:
        proxy.status = "DOWN"
        reader, writer = await asyncio.open_connection("127.0.0.1", held.port)
        assert await reader.read() == b""
        assert held.counts == {"waiting": 0, "spliced": {}}
        writer.close()

    run_scenario(tmp_path, scenario)


def test_closes_connections_to_a_server_that_went_down(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hold, "WATCH_SECONDS", 0.05)

    async def scenario(proxy: FakeProxy, held: HoldPort) -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", held.port)
        writer.write(b"x")
        assert await reader.read(100) == b"got x"
        proxy.status = "MAINT"
        assert await reader.read() == b""
        writer.close()

    run_scenario(tmp_path, scenario)


@pytest.fixture
def one_request_at_a_time(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(hold.BACKENDS, "db_writer", hold.BACKENDS["web"])
    monkeypatch.setattr(hold, "REQUESTS_PER_PROCESSOR", 1)
    monkeypatch.setattr(hold.os, "cpu_count", lambda: 1)


async def until(held: HoldPort, waiting: int, spliced: int) -> None:
    while held.counts != {"waiting": waiting, "spliced": {"one": spliced}}:
        await asyncio.sleep(0.01)


@pytest.mark.usefixtures("one_request_at_a_time")
def test_held_requests_get_one_extra_slot_per_newer_request(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hold, "SLOT_SECONDS", 60.0)
    monkeypatch.setattr(hold, "WATCH_SECONDS", 0.01)

    async def scenario(proxy: FakeProxy, held: HoldPort) -> None:
        # Requests from before the hold do not count.
        proxy.switch, proxy.sessions = "MAINT", 4
        visitors = [await asyncio.open_connection("127.0.0.1", held.port) for _ in range(6)]
        await asyncio.sleep(0.1)
        proxy.switch, proxy.sessions = "no check", 0
        await until(held, 5, 1)
        proxy.sessions = 2
        await until(held, 3, 3)
        await asyncio.sleep(0.1)
        assert held.counts == {"waiting": 3, "spliced": {"one": 3}}
        for _, writer in visitors:
            writer.close()

    run_scenario(tmp_path, scenario)


@pytest.mark.usefixtures("one_request_at_a_time")
def test_held_requests_are_released_a_few_at_a_time(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A slow request does not delay the next one indefinitely."""
    monkeypatch.setattr(hold, "SLOT_SECONDS", 1.0)

    async def scenario(proxy: FakeProxy, held: HoldPort) -> None:
        proxy.switch = "MAINT"
        visitors = [await asyncio.open_connection("127.0.0.1", held.port) for _ in range(3)]
        proxy.switch = "no check"
        await until(held, 2, 1)
        reader, first = visitors[0]
        first.write(b"x")
        assert await reader.read(100) == b"got x"
        first.close()
        await until(held, 1, 1)
        await until(held, 0, 2)
        for _, writer in visitors[1:]:
            writer.close()

    run_scenario(tmp_path, scenario)


def test_rejects_connections_above_the_limit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hold, "HELD_LIMIT", 1)

    async def scenario(proxy: FakeProxy, held: HoldPort) -> None:
        proxy.switch = "MAINT"
        _, first = await asyncio.open_connection("127.0.0.1", held.port)
        await asyncio.sleep(0.05)
        reader, second = await asyncio.open_connection("127.0.0.1", held.port)
        assert await reader.read() == b""
        assert held.counts == {"waiting": 1, "spliced": {}}
        first.close()
        second.close()

    run_scenario(tmp_path, scenario)


@pytest.mark.usefixtures("one_request_at_a_time")
def test_overload_limit_excludes_the_wait_for_a_slot(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hold, "OVERLOAD_SECONDS", 0.2)

    async def scenario(proxy: FakeProxy, held: HoldPort) -> None:
        reader, first = await asyncio.open_connection("127.0.0.1", held.port)
        first.write(b"first")
        assert await reader.read(100) == b"got first"
        proxy.status = "DOWN"
        reader, second = await asyncio.open_connection("127.0.0.1", held.port)
        second.write(b"second")
        await asyncio.sleep(0.6)
        proxy.status = "UP"
        first.close()
        assert await reader.read(100) == b"got second"
        second.close()

    run_scenario(tmp_path, scenario)
