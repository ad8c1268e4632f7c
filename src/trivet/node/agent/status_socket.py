# SPDX-License-Identifier: GPL-3.0-or-later
"""The Unix socket on which the healer returns this node's facts to ``trivet status``.

The launcher ``trivet-agent`` reads it for ``collect --cached``, without starting Python. There is no request. The
response is one JSON object, or nothing if the caller must collect the facts itself.
"""

from __future__ import annotations

import json
import logging
import socket
import threading
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from trivet.node.agent.channel import ACCEPT_RETRY_SECONDS

SOCKET = Path("/run/trivet/status.sock")
"""Only root can connect, because of the healer's umask."""
SEND_SECONDS = 5.0

CachedFacts = Callable[[], Mapping[str, Any] | None]

log = logging.getLogger(__name__)


def listen(facts: CachedFacts, path: Path = SOCKET) -> None:
    """Serve one connection at a time, in a background thread. A failure is only logged: repairs must continue."""
    listener = socket.socket(socket.AF_UNIX)
    try:
        path.unlink(missing_ok=True)
        listener.bind(str(path))
        listener.listen()
    except OSError as error:
        listener.close()
        log.warning("cannot listen on %s: %s", path, error)
        return
    threading.Thread(target=_serve, args=(listener, facts), daemon=True).start()


def _serve(listener: socket.socket, facts: CachedFacts) -> None:
    while True:
        try:
            with listener.accept()[0] as connection:
                connection.settimeout(SEND_SECONDS)
                if (response := facts()) is not None:
                    connection.sendall(f"{json.dumps(response)}\n".encode())
        except Exception as error:
            log.warning("cannot return the cached facts: %r", error)
            time.sleep(ACCEPT_RETRY_SECONDS)
