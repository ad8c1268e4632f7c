# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy Magento's sessions when a new release stores them in a different Redis instance than the active release."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.application import magento, settings, sql
from trivet.node.services.application.instance import Instance, platform_variable
from trivet.node.services.redis.collect import RedisClient, RedisReplyError

RELATIONSHIPS = ("redis-session", "valkey-session", "redis", "valkey")
"""ece-tools takes the first that exists."""
KEYS = "sess_*"
BATCH = 200
TIMEOUT_SECONDS = 280.0
MIGRATE_MILLISECONDS = 5000


@dataclass(frozen=True)
class SessionStore:
    host: str
    port: int
    database: int
    password: str

    @classmethod
    def of(cls, env_php: Mapping[str, Any]) -> SessionStore | None:
        session = env_php.get("session") or {}
        redis = session.get("redis") or {}
        if session.get("save") != "redis" or "port" not in redis:
            return None
        return cls(redis["host"], int(redis["port"]), int(redis.get("database", 0)), redis.get("password") or "")

    def connect(self, deadline: Deadline) -> RedisClient:
        client = RedisClient(self.host, self.port, self.password, deadline)
        client.ask("SELECT", str(self.database))
        return client


def will_move(instance: Instance, active: Instance) -> bool:
    """Return whether the relationships of two Magento instances put sessions on different ports."""
    ports = {_session_port(instance), _session_port(active)}
    directory = settings.directory_of(active)
    return len(ports) > 1 and None not in ports and directory is not None and (directory / magento.SETTINGS).is_file()


def _session_port(instance: Instance) -> int | None:
    relationships = platform_variable(instance, "RELATIONSHIPS")
    return next((int(relationships[name][0]["port"]) for name in RELATIONSHIPS if relationships.get(name)), None)


def migrate(instance: Instance, active: Instance, *, is_alone: bool) -> None:
    """Copy the active instance's sessions if the new instance stores them elsewhere.

    Args:
        is_alone: No other application can have sessions in the target.
    """
    if will_move(instance, active):
        source, target = (SessionStore.of(sql.read_env_php(app)) for app in (active, instance))
        if source and target and (source.host, source.port) != (target.host, target.port):
            copy(source, target, removes_others=is_alone)


def copy(source: SessionStore, target: SessionStore, *, removes_others: bool) -> None:
    """Copy every session with its TTL. The source keeps them, in case the deploy is reverted.

    Args:
        removes_others: Remove sessions that exist only in the target. After a rollback, these have logged out.
    """
    deadline = Deadline(TIMEOUT_SECONDS)
    login = ("AUTH", target.password) if target.password else ()
    destination = (target.host, str(target.port), "", str(target.database), str(MIGRATE_MILLISECONDS))
    try:
        with source.connect(deadline) as reader, target.connect(deadline) as writer:
            for keys in _batches(writer) if removes_others else ():
                if stale := [key for key in keys if not reader.ask("EXISTS", key)]:
                    writer.ask("UNLINK", *stale)
            for keys in _batches(reader):
                reader.ask("MIGRATE", *destination, "COPY", "REPLACE", *login, "KEYS", *keys)
    except (NoAnswer, RedisReplyError) as error:
        hint = "; increase redis_session_maxmemory_mib and run trivet converge" if "OOM" in str(error) else ""
        raise AgentError(f"cannot copy sessions to Redis on port {target.port}: {error}{hint}") from error


def _batches(client: RedisClient) -> Iterator[list[str]]:
    cursor = "0"
    while True:
        reply = client.ask("SCAN", cursor, "MATCH", KEYS, "COUNT", str(BATCH))
        assert isinstance(reply, list) and isinstance(reply[1], list)
        if reply[1]:
            yield [str(key) for key in reply[1]]
        if (cursor := str(reply[0])) == "0":
            return
