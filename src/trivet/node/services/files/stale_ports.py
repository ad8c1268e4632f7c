# SPDX-License-Identifier: GPL-3.0-or-later
"""Make GlusterFS clients that retry an earlier port of the local brick ask glusterd for the current one.

A GlusterFS 11.1 client forgets a port only after a connection to it has succeeded. If glusterd names the port of a
brick that has stopped, the client therefore retries it forever. glusterd does that after a SIGTERM to a brick that is
older than glusterd itself.
"""

from __future__ import annotations

import selectors
import socket
import time
from collections.abc import Iterable
from contextlib import ExitStack, suppress

LISTEN_SECONDS = 5.0
"""Clients retry every 3 s."""


def reset_clients(address: str, ports: Iterable[int]) -> set[str]:
    """Accept and close connections on each unused port for a few seconds. Return the clients' addresses.

    Unlike a remount, this interrupts no request. No brick can start meanwhile, because no port is free.
    """
    clients: set[str] = set()
    with ExitStack() as stack:
        selector = stack.enter_context(selectors.DefaultSelector())
        for port in ports:
            with suppress(OSError):
                server = stack.enter_context(socket.create_server((address, port)))
                server.setblocking(False)
                selector.register(server, selectors.EVENT_READ, server)
        end = time.monotonic() + LISTEN_SECONDS
        while (remaining := end - time.monotonic()) > 0:
            for key, _ in selector.select(remaining):
                with suppress(OSError):
                    connection, (client, _) = key.data.accept()
                    connection.close()
                    clients.add(client)
    return clients
