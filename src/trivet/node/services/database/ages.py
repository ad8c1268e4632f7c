# SPDX-License-Identifier: GPL-3.0-or-later
"""How old a connection is at least. MariaDB does not tell, so the node remembers when it first saw each."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence
from contextlib import suppress

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.services.database.facts import Client
from trivet.node.specs import database as contract

CLIENTS_FILE = contract.CLIENTS_FILE.default


def ages(clients: Sequence[Client]) -> list[float]:
    """Seconds since each was first seen, or since its last command if that is longer. Forgets all others."""
    now, before = time.monotonic(), _remembered()
    # Numbers begin anew when the server starts; together with the client's port they hardly come again.
    keys = [f"{client.number} {client.host}" for client in clients]
    since = {key: min(before.get(key, now), now - client.seconds) for key, client in zip(keys, clients, strict=True)}
    # Without the file a hand-over only watches longer.
    with suppress(OSError):
        replace_file(CLIENTS_FILE, json.dumps(since), PRIVATE, sync=False)
    return [now - since[key] for key in keys]


def _remembered() -> dict[str, float]:
    try:
        return {key: float(since) for key, since in json.loads(CLIENTS_FILE.read_bytes()).items()}
    except (OSError, ValueError, TypeError, AttributeError):
        return {}
