# SPDX-License-Identifier: GPL-3.0-or-later
"""Close sessions of old HAProxy workers whose server is no longer usable.

After a reload, an old worker runs no health checks and misses switchovers. Its clients could wait for a dead node for
hours, or write to a node that is no longer the writer. So the current worker's server states are applied to them.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Collection, Sequence

from trivet.node.common.errors import AgentError
from trivet.node.services.proxy.haproxy import (
    STICKY_BACKEND,
    Runtime,
    Server,
    list_old_workers,
    real_servers,
)

HTTP_BACKENDS = ("web", "search", "cache", "purge")
"""Backends without ``on-marked-down shutdown-sessions``. Their requests may still complete, and have a timeout."""
_SESSION = re.compile(r"^(0x[0-9a-f]+): .* be=(\S+) srv=(\S+)", re.MULTILINE)


def lost_servers(servers: Sequence[Server], writer: str | None) -> set[tuple[str, str]]:
    """Return the (backend, name) of the servers whose sessions must be closed. Pure.

    Args:
        writer: The server in the stick table, or None if it is unknown.
    """
    lost = [item for item in servers if item.state in ("DOWN", "MAINT") and item.backend not in HTTP_BACKENDS]
    lost += [item for item in real_servers(servers, STICKY_BACKEND) if writer and item.name != writer]
    return {(item.backend, item.name) for item in lost}


def close_lost_sessions() -> list[str]:
    """Close the old workers' sessions with lost servers, and return ``backend/server`` for each.

    Raises:
        AgentError: The master or the current worker is not responding.
    """
    if not (workers := list_old_workers()):
        return []
    current = Runtime()
    servers = current.stat()
    lost, closed = lost_servers(servers, current.writer(servers)), []
    for worker in workers:
        with contextlib.suppress(AgentError):
            closed += _close_sessions(worker, lost)
    return closed


def _close_sessions(worker: Runtime, lost: Collection[tuple[str, str]]) -> list[str]:
    closed = []
    for session, backend, server in _SESSION.findall(worker.ask("show sess")):
        if (backend, server) in lost:
            # Ignore the response: the session may have ended already.
            worker.ask(f"shutdown session {session}")
            closed.append(f"{backend}/{server}")
    return closed
