# SPDX-License-Identifier: GPL-3.0-or-later
"""Sessions of the processes that reloads have replaced: they go on, until their server is lost.

Such a process checks no server any more, and hears of no hand-over. Its clients would wait for a dead node for hours,
or write to one that is no longer the writer. So what the present process knows is applied to them.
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
    former_workers,
    parse_entry,
    parse_stat,
    real_servers,
    stat_command,
)

OF_REQUESTS = ("web", "search", "cache", "purge")
"""Backends without ``on-marked-down shutdown-sessions``: a request may still be answered, and has a time limit."""
_SESSION = re.compile(r"^(0x[0-9a-f]+): .* be=(\S+) srv=(\S+)", re.MULTILINE)


def lost_servers(servers: Sequence[Server], writer: str | None) -> set[tuple[str, str]]:
    """Backend and name of the servers that nobody may stay with. Pure.

    Args:
        writer: the server that connections stick to; None while that is not known.
    """
    lost = [item for item in servers if item.state in ("DOWN", "MAINT") and item.backend not in OF_REQUESTS]
    lost += [item for item in real_servers(servers, STICKY_BACKEND) if writer and item.name != writer]
    return {(item.backend, item.name) for item in lost}


def end_lost() -> list[str]:
    """End the sessions that former processes have with lost servers; ``backend/server`` of each.

    Raises:
        AgentError: the master or the present process does not answer.
    """
    if not (workers := former_workers()):
        return []
    present = Runtime()
    servers = parse_stat(present.ask(stat_command()))
    writer = parse_entry(present.ask(f"show table {STICKY_BACKEND}"), real_servers(servers, STICKY_BACKEND))
    lost, ended = lost_servers(servers, writer), []
    for worker in workers:
        with contextlib.suppress(AgentError):
            ended += _end(worker, lost)
    return ended


def _end(worker: Runtime, lost: Collection[tuple[str, str]]) -> list[str]:
    ended = []
    for session, backend, server in _SESSION.findall(worker.ask("show sess")):
        if (backend, server) in lost:
            # One that is over by now is none; HAProxy says so.
            worker.ask(f"shutdown session {session}")
            ended.append(f"{backend}/{server}")
    return ended
