# SPDX-License-Identifier: GPL-3.0-or-later
"""Close HAProxy sessions that the server has closed without the client noticing.

An idle or forked client keeps its end open, and HAProxy 2.6 counts the session until ``timeout client-fin``. Such
sessions are recognized by HAProxy's socket to the server being in CLOSE_WAIT.
"""

from __future__ import annotations

import re
import socket
import struct
from collections.abc import Collection
from pathlib import Path

from trivet.node.services.proxy.haproxy import Runtime, Server

_CLOSE_WAIT = "08"
_SESSION = re.compile(r"^(0x[0-9a-f]+): ")
_BACKEND = re.compile(r"^\s+backend=(\S+) .*\baddr=(\S+)")
SOCKETS = Path("/proc/net/tcp")


def end_half_closed(runtime: Runtime, servers: Collection[Server]) -> None:
    busy = [server for server in servers if server.sessions]
    if closed := closed_by_servers(SOCKETS.read_text(encoding="ascii"), {server.endpoint for server in busy}):
        for session in find_sessions(runtime.ask("show sess all"), {server.backend for server in busy}, closed):
            # Ignore the response: the session may have ended already.
            runtime.ask(f"shutdown session {session}")


def closed_by_servers(table: str, servers: Collection[tuple[str, int]]) -> set[str]:
    """Return the local ``address:port`` of each connection that one of these servers has closed.

    Args:
        table: The content of ``/proc/net/tcp`` (IPv4).
    """
    rows = (line.split() for line in table.splitlines()[1:])
    return {
        "{}:{}".format(*_parse_endpoint(row[1]))
        for row in rows
        if row[3] == _CLOSE_WAIT and _parse_endpoint(row[2]) in servers
    }


def _parse_endpoint(text: str) -> tuple[str, int]:
    """Parse the kernel's hexadecimal ``address:port``. The address is in host byte order."""
    address, _, port = text.partition(":")
    return socket.inet_ntoa(struct.pack("=I", int(address, 16))), int(port, 16)


def find_sessions(response: str, backends: Collection[str], local_endpoints: Collection[str]) -> list[str]:
    """Return the sessions in ``show sess all`` that connect to these backends from these local endpoints."""
    sessions = []
    session = ""
    for line in response.splitlines():
        if match := _SESSION.match(line):
            session = match[1]
        elif (match := _BACKEND.match(line)) and match[1] in backends and match[2] in local_endpoints:
            sessions.append(session)
    return sessions
