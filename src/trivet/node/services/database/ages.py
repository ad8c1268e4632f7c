# SPDX-License-Identifier: GPL-3.0-or-later
"""Estimate connection ages. MariaDB does not report them, so the node records when it first saw each connection."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence
from contextlib import suppress

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.services.database.facts import Client
from trivet.node.specs import database as contract

CLIENTS_FILE = contract.CLIENTS_FILE.default


def connection_ages(clients: Sequence[Client]) -> list[float]:
    """Return a lower bound for each client's age in seconds, and forget the connections that are not listed."""
    now, previous = time.monotonic(), _load_first_seen()
    # Connection IDs are reused after a server restart, so the key includes the client's address and port.
    keys = [f"{client.number} {client.host}" for client in clients]
    first_seen = {
        key: min(previous.get(key, now), now - client.seconds) for key, client in zip(keys, clients, strict=True)
    }
    # If the write fails, a switchover only watches the connections for longer.
    with suppress(OSError):
        replace_file(CLIENTS_FILE, json.dumps(first_seen), PRIVATE, sync=False)
    return [now - first_seen[key] for key in keys]


def _load_first_seen() -> dict[str, float]:
    try:
        return {key: float(timestamp) for key, timestamp in json.loads(CLIENTS_FILE.read_bytes()).items()}
    except (OSError, ValueError, TypeError, AttributeError):
        return {}
