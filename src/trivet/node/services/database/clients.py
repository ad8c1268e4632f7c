# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect the client connections of the local MariaDB, and close those that hold no state.

The server reports a transaction once it has touched a table (INNODB_TRX and its metadata lock), and reports
``GET_LOCK`` and ``LOCK TABLES`` through the ``metadata_lock_info`` plugin. It does not report temporary tables or a
transaction that has only begun. Clients that use those normally send their next statement immediately, so a client that
has been idle for MIN_IDLE_SECONDS is assumed to have neither. That is wrong for one that computes for longer.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from trivet.node.common.clients import ClientConnection
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import OperationDeadline
from trivet.node.services.database.ages import connection_ages
from trivet.node.services.database.facts import Client
from trivet.node.services.database.server import run_sql

MIN_IDLE_SECONDS = 0.4
"""InnoDB refreshes INNODB_TRX at most every 0.1 s, and not while the table is being queried."""
QUERY_TIMEOUT_SECONDS = 5.0
_INTERNAL_USERS = ("system user", "event_scheduler", "trivet_check")
"""Replication, the event scheduler and the HAProxy health checks."""
_CLIENT, _LOCK = "trivet_client", "trivet_lock"
_USER_LOCK = "User lock"
"""The LOCK_TYPE of ``GET_LOCK`` locks."""
STATEMENT_CHARACTERS = 80
CLIENTS_QUERY = f"""
SELECT '{_CLIENT}', JSON_OBJECT('number', p.ID, 'user', p.USER, 'host', p.HOST, 'idle', p.COMMAND = 'Sleep',
 'seconds', p.TIME_MS / 1000, 'statement', LEFT(p.INFO, {STATEMENT_CHARACTERS}),
 'transaction', TIMESTAMPDIFF(SECOND, t.trx_started, NOW()), 'rows', t.trx_rows_modified)
 FROM information_schema.PROCESSLIST p LEFT JOIN information_schema.INNODB_TRX t ON t.trx_mysql_thread_id = p.ID
 WHERE p.ID <> CONNECTION_ID() AND p.COMMAND NOT IN ('Daemon', 'Binlog Dump')
 AND p.USER NOT IN ({", ".join(map(repr, _INTERNAL_USERS))});
SET @trivet_locks = (SELECT IF(COUNT(*) > 0,
 "SELECT '{_LOCK}', JSON_OBJECT('number', THREAD_ID, 'kind', LOCK_TYPE, 'schema', TABLE_SCHEMA, 'table', TABLE_NAME,
 'seconds', LOCK_TIME_MS / 1000) FROM information_schema.METADATA_LOCK_INFO", 'DO 0')
 FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'METADATA_LOCK_INFO' AND PLUGIN_STATUS = 'ACTIVE');
EXECUTE IMMEDIATE @trivet_locks;
"""
"""Lists all connections, and all locks if the plugin is active. Older Trivet versions did not load the plugin."""


def parse_clients(lines: Iterable[str]) -> tuple[Client, ...]:
    """Parse the output of CLIENTS_QUERY, ignoring unrelated lines."""
    rows: dict[str, list[Mapping[str, Any]]] = {_CLIENT: [], _LOCK: []}
    for line in lines:
        name, _, text = line.partition("\t")
        if name in rows:
            rows[name].append(json.loads(text))
    locks: dict[int, list[Mapping[str, Any]]] = {}
    for lock in rows[_LOCK]:
        locks.setdefault(int(lock["number"]), []).append(lock)
    return tuple(_parse_client(row, locks.get(int(row["number"]), [])) for row in rows[_CLIENT])


def _parse_client(row: Mapping[str, Any], locks: list[Mapping[str, Any]]) -> Client:
    # Prefer any other lock to a table metadata lock, which every transaction holds.
    main_lock = min(locks, key=lambda lock: lock["kind"] == "Table metadata lock", default=None)
    lock_durations = [(lock["kind"], float(lock["seconds"] or 0)) for lock in locks]
    return Client(
        number=int(row["number"]),
        user=str(row["user"]),
        host=str(row["host"] or ""),
        idle=bool(row["idle"]),
        seconds=float(row["seconds"] or 0),
        statement=" ".join(str(row["statement"] or "").split()),
        transaction_seconds=None if row["transaction"] is None else float(row["transaction"]),
        rows=int(row["rows"] or 0),
        lock="" if main_lock is None else _lock_name(main_lock),
        lock_seconds=max((duration for _, duration in lock_durations), default=0.0),
        other_lock_seconds=max((duration for kind, duration in lock_durations if kind != _USER_LOCK), default=None),
    )


def _lock_name(lock: Mapping[str, Any]) -> str:
    name = ".".join(filter(None, (str(lock["schema"] or ""), str(lock["table"] or ""))))
    kind = {_USER_LOCK: "GET_LOCK", "Table metadata lock": "table"}.get(str(lock["kind"]), str(lock["kind"]))
    return f"{kind} {name}".strip()


def is_safe_to_close(client: Client) -> bool:
    """Return whether the server can close the connection without losing anything; the client will reconnect."""
    return _is_idle(client) and not client.lock


def is_idle_singleton(client: Client) -> bool:
    """Return whether the client is idle and holds only a singleton lock, so its process can be stopped safely."""
    return _is_idle(client) and client.is_singleton and client.other_lock_seconds is None


def _is_idle(client: Client) -> bool:
    return client.idle and client.transaction_seconds is None and client.seconds >= MIN_IDLE_SECONDS


def is_proxied(client: Client) -> bool:
    """Return whether the client connects from a non-local address, which implies one of the proxies."""
    address, colon, _ = client.host.rpartition(":")
    return bool(colon) and address not in ("127.0.0.1", "::1", "localhost")


def address_of(client: Client) -> str:
    """Return the client's address, or ``localhost`` for a Unix socket connection."""
    return client.host.rpartition(":")[0] or client.host


def describe_client(client: Client, node_names: Mapping[str, str]) -> str:
    """Describe a client and what it holds. ``node_names`` maps addresses to node names."""
    address = address_of(client)
    identity = f"{client.user} from {node_names.get(address, address)} (connection {client.number})"
    activity = ", ".join(_describe_activity(client))
    return f"{identity}: {activity or f'idle for {client.seconds:.0f} s'}"


def _describe_activity(client: Client) -> Iterator[str]:
    if client.transaction_seconds is not None:
        changed = f" with {client.rows} changed rows" if client.rows else ""
        yield f"in a transaction{changed} for {client.transaction_seconds:.0f} s"
    if client.lock and not (client.transaction_seconds is not None and client.lock.startswith("table ")):
        yield f"holding lock «{client.lock}» for {client.lock_seconds:.0f} s"
    if not client.idle:
        yield f"running «{client.statement}» for {client.seconds:.0f} s"
    elif client.transaction_seconds is not None or client.lock:
        yield f"idle for {client.seconds:.0f} s"


def list_connections(node: NodeConfig) -> list[ClientConnection]:
    """List the connections that come through a proxy. Raise NoAnswer if the query fails."""
    node_names = {member.address: member.name for member in node.members}
    clients = [
        client
        for client in parse_clients(run_sql(CLIENTS_QUERY, OperationDeadline(QUERY_TIMEOUT_SECONDS)).splitlines())
        if is_proxied(client)
    ]
    return [
        ClientConnection(
            number=client.number,
            free=is_safe_to_close(client),
            singleton=is_idle_singleton(client),
            words=describe_client(client, node_names),
            age=age,
        )
        for client, age in zip(clients, connection_ages(clients), strict=True)
    ]


def close_connections(connection_ids: Collection[int]) -> None:
    """Kill each of these connections if it is still idle. Raise NoAnswer if the server does not respond."""
    run_sql(
        "".join(_KILL_IF_IDLE.format(number=number) for number in connection_ids),
        OperationDeadline(QUERY_TIMEOUT_SECONDS),
        ignore_errors=True,
    )


_KILL_IF_IDLE = f"""
SET @trivet_kill = (SELECT IF(COUNT(*) > 0, 'KILL CONNECTION {{number}}', 'DO 0') FROM information_schema.PROCESSLIST
 WHERE ID = {{number}} AND COMMAND = 'Sleep' AND TIME_MS >= {MIN_IDLE_SECONDS * 1000:.0f});
EXECUTE IMMEDIATE @trivet_kill;
"""
