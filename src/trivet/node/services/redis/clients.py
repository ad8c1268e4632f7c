# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect the client connections of a Redis instance, and close those that hold no state."""

from __future__ import annotations

import contextlib
from collections.abc import Collection, Mapping

from trivet.node.common.clients import ClientConnection
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.redis.collect import RedisClient, RedisReplyError
from trivet.node.specs.redis import INSTANCES

TIMEOUT_SECONDS = 2.0
IDLE_SECONDS = 1
"""Minimum idle time before a connection is closed. Redis counts whole seconds."""
_TYPES = ("normal", "pubsub")
_STATELESS_FLAGS = frozenset("Nu")
"""Flags of a client that is neither blocked nor subscribed; ``u`` marks a Unix socket connection."""
_STATES = {
    "b": "blocked in a command",
    "x": "in a transaction",
    "P": "subscribed",
    "O": "monitoring",
}


def parse_client(line: str) -> dict[str, str]:
    """Parse one line of ``CLIENT LIST``."""
    return dict(item.partition("=")[::2] for item in line.split())


def is_safe_to_close(client: Mapping[str, str]) -> bool:
    """Return whether Redis can close the connection without losing anything; the client will reconnect."""
    watches = client.get("cmd") == "watch" or client.get("watch", "0") != "0"
    unread = client.get("qbuf", "0") != "0"
    idle = int(client.get("idle", 0)) >= IDLE_SECONDS
    return (
        idle and set(client["flags"]) <= _STATELESS_FLAGS and client.get("multi") == "-1" and not watches and not unread
    )


def is_application_client(client: Mapping[str, str]) -> bool:
    """Return whether the client is neither a Sentinel nor this agent."""
    return not client.get("name", "").startswith("sentinel-") and client.get("cmd") != "client|list"


def describe_client(client: Mapping[str, str], node_names: Mapping[str, str]) -> str:
    """Describe a client and its state. ``node_names`` maps addresses to node names."""
    address = client["addr"].rpartition(":")[0]
    label = f" «{client['name']}»" if client.get("name") else ""
    last_command = client.get("cmd", "").replace("|", " ").upper()
    states = ", ".join(state for flag, state in _STATES.items() if flag in client["flags"])
    return (
        f"client{label} from {node_names.get(address, address)} (connection {client['id']}): "
        f"{states or 'idle'} for {client.get('idle', '?')} s, last command {last_command}"
    )


class InstanceClients:
    """The connections of one local instance. Methods raise NoAnswer if the instance does not respond or fails."""

    def __init__(self, node: NodeConfig, instance: str) -> None:
        self._node = node
        self._port = node.terms[INSTANCES[instance]]
        self._names = {member.address: member.name for member in node.members}

    def list_connections(self) -> list[ClientConnection]:
        with self._connect() as client:
            try:
                lines = [line for kind in _TYPES for line in client.text("CLIENT", "LIST", "TYPE", kind).splitlines()]
            except RedisReplyError as error:
                raise NoAnswer(str(error)) from error
        return [
            ClientConnection(
                number=int(item["id"]),
                free=is_safe_to_close(item),
                words=describe_client(item, self._names),
                age=float(item.get("age", 0)),
            )
            for item in map(parse_client, lines)
            if is_application_client(item)
        ]

    def close_connections(self, numbers: Collection[int]) -> None:
        with self._connect() as client:
            for number in numbers:
                with contextlib.suppress(RedisReplyError):
                    client.ask("CLIENT", "KILL", "ID", str(number))

    def _connect(self) -> RedisClient:
        return RedisClient(self._node.address, self._port, self._node.redis_password, Deadline(TIMEOUT_SECONDS))
