# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect facts from the local Redis instances and Sentinel."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import partial
from typing import Self

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, tcp_connection
from trivet.node.health.parallel import ASSEMBLY_SECONDS, run_parallel
from trivet.node.services.redis.facts import RedisFacts, RedisInstance, RedisReplica, SentinelView
from trivet.node.specs.redis import INSTANCES, SENTINEL_PORT

Reply = str | int | list["Reply"] | None


class RedisReplyError(Exception):
    """An error reply. Its text starts with the error code, such as ``NOQUORUM``."""


class RedisClient:
    """A minimal RESP2 client.

    Raises (every method):
        NotRunning: the connection was refused.
        NoAnswer: no complete reply arrived in time.
        RedisReplyError: the server replied with an error.
    """

    def __init__(self, address: str, port: int, password: str, deadline: Deadline) -> None:
        self._endpoint = f"{address}:{port}"
        self._deadline = deadline
        self._socket = tcp_connection(address, port, deadline)
        self._buffer = b""
        if password:
            self._authenticate(password)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *unused: object) -> None:
        self._socket.close()

    def _authenticate(self, password: str) -> None:
        try:
            self.ask("AUTH", password)
        except RedisReplyError as error:
            # A Sentinel may have no password.
            if "without any password configured" not in str(error):
                self._socket.close()
                raise NoAnswer(f"{self._endpoint}: {error}") from error

    def ask(self, *words: str) -> Reply:
        request = f"*{len(words)}\r\n" + "".join(f"${len(word.encode())}\r\n{word}\r\n" for word in words)
        try:
            self._socket.settimeout(self._deadline.call())
            self._socket.sendall(request.encode())
            return self._read_reply()
        except OSError as error:
            raise NoAnswer(f"{self._endpoint}: {error}") from error

    def text(self, *words: str) -> str:
        reply = self.ask(*words)
        if not isinstance(reply, str):
            raise NoAnswer(f"{self._endpoint}: expected a string reply to {words[0]}, got {type(reply).__name__}")
        return reply

    def _read_reply(self) -> Reply:
        line = self._read_line()
        kind, rest = line[:1], line[1:]
        if kind == "+":
            return rest
        if kind == "-":
            raise RedisReplyError(rest)
        if kind == ":":
            return int(rest)
        if kind == "$":
            length = int(rest)
            return None if length < 0 else self._read_bulk(length)
        if kind == "*":
            return None if int(rest) < 0 else [self._read_reply() for _ in range(int(rest))]
        raise NoAnswer(f"{self._endpoint}: invalid Redis protocol reply")

    def _read_line(self) -> str:
        while b"\r\n" not in self._buffer:
            self._receive()
        line, _, self._buffer = self._buffer.partition(b"\r\n")
        return line.decode(errors="replace")

    def _read_bulk(self, length: int) -> str:
        while len(self._buffer) < length + 2:
            self._receive()
        data, self._buffer = self._buffer[:length], self._buffer[length + 2 :]
        return data.decode(errors="replace")

    def _receive(self) -> None:
        self._socket.settimeout(self._deadline.call())
        chunk = self._socket.recv(65536)
        if not chunk:
            raise NoAnswer(f"{self._endpoint}: connection closed by the server")
        self._buffer += chunk


def collect(config: NodeConfig, deadline: Deadline) -> RedisFacts:
    """Query all instances and Sentinel concurrently, so that a hung one cannot use up the deadline of the others."""
    queries: dict[str, Callable[[], RedisInstance | SentinelView]] = {}
    for name, port in INSTANCES.items():
        queries[f"redis: instance {name}"] = partial(instance_facts, config, config.terms[port], deadline)
        queries[f"redis: Sentinel of {name}"] = partial(sentinel_view, config, name, deadline)
    results = run_parallel(queries, deadline.left() - ASSEMBLY_SECONDS)
    return RedisFacts(
        instances={name: _as_instance(results[f"redis: instance {name}"]) for name in INSTANCES},
        sentinels={name: _as_sentinel_view(results[f"redis: Sentinel of {name}"]) for name in INSTANCES},
    )


def _as_instance(result: RedisInstance | SentinelView | NoAnswer) -> RedisInstance:
    return result if isinstance(result, RedisInstance) else RedisInstance(error=str(result))


def _as_sentinel_view(result: RedisInstance | SentinelView | NoAnswer) -> SentinelView:
    return result if isinstance(result, SentinelView) else SentinelView(error=str(result))


def query_instance(config: NodeConfig, address: str, port: int, deadline: Deadline) -> RedisInstance:
    with RedisClient(address, port, config.redis_password, deadline) as client:
        return parse_instance(client.text("INFO"))


def instance_facts(config: NodeConfig, port: int, deadline: Deadline) -> RedisInstance:
    try:
        return query_instance(config, config.address, port, deadline)
    except (NoAnswer, RedisReplyError) as error:
        return RedisInstance(error=str(error), down=isinstance(error, NotRunning))


def sentinel_view(config: NodeConfig, name: str, deadline: Deadline) -> SentinelView:
    try:
        with RedisClient(config.address, config.terms[SENTINEL_PORT], config.redis_password, deadline) as client:
            master = parse_pairs(client.ask("SENTINEL", "MASTER", name))
            tilt = parse_info(client.text("INFO", "sentinel")).get("sentinel_tilt") == "1"
            return parse_sentinel(master, check_quorum(client, name), tilt)
    except (NoAnswer, RedisReplyError) as error:
        return SentinelView(error=str(error), down=isinstance(error, NotRunning))


def check_quorum(client: RedisClient, name: str) -> str:
    try:
        return client.text("SENTINEL", "CKQUORUM", name)
    except RedisReplyError as error:
        return str(error)


def parse_info(text: str) -> dict[str, str]:
    """Parse ``INFO`` output: ``name:value`` lines, with section titles after ``#``."""
    pairs = (line.partition(":") for line in text.splitlines() if ":" in line and not line.startswith("#"))
    return {name: value for name, _, value in pairs}


def parse_instance(text: str) -> RedisInstance:
    info = parse_info(text)
    role = info.get("role", "")
    offset = info.get("master_repl_offset" if role == "master" else "slave_repl_offset", "0")
    return RedisInstance(
        role=role,
        loading=info.get("loading") == "1",
        offset=int(offset),
        replicas=tuple(parse_replica(value) for name, value in sorted(info.items()) if re.fullmatch(r"slave\d+", name)),
        primary_address=info.get("master_host", ""),
        primary_link_up=info.get("master_link_status") == "up",
        primary_sync_in_progress=info.get("master_sync_in_progress") == "1",
        failover_state=info.get("master_failover_state", "no-failover"),
        used_memory=int(info.get("used_memory", 0)),
        max_memory=int(info.get("maxmemory", 0)),
        uncounted_memory=int(info.get("mem_not_counted_for_evict", 0)),
    )


def parse_replica(value: str) -> RedisReplica:
    """Parse the value of a ``slaveN`` line: ``ip=…,port=…,state=online,offset=…,lag=…``."""
    parts = dict(item.split("=", 1) for item in value.split(",") if "=" in item)
    return RedisReplica(
        address=parts.get("ip", ""),
        port=int(parts.get("port", 0)),
        state=parts.get("state", ""),
        offset=int(parts.get("offset", 0)),
        lag_seconds=int(parts.get("lag", 0)),
    )


def parse_pairs(reply: Reply) -> dict[str, str]:
    """Convert Sentinel's flat list of names and values to a dict."""
    if not isinstance(reply, list):
        raise NoAnswer("expected a list reply from Sentinel")
    values = [str(item) for item in reply]
    return dict(zip(values[::2], values[1::2], strict=False))


def parse_sentinel(master: Mapping[str, str], quorum: str, tilt: bool) -> SentinelView:
    """Parse the reply to ``SENTINEL MASTER``."""
    return SentinelView(
        address=master.get("ip", ""),
        port=int(master.get("port", 0)),
        flags=tuple(master.get("flags", "").split(",")),
        failover_state=master.get("failover-state", "none"),
        other_sentinels=int(master.get("num-other-sentinels", 0)),
        quorum=quorum,
        tilt=tilt,
    )


COLLECT = Collect(facts=RedisFacts, full=collect, members_only=True, is_cheap=True)
