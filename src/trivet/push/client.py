# SPDX-License-Identifier: GPL-3.0-or-later
"""Send log lines to the Git client of a push, and detect when it disconnects."""

from __future__ import annotations

import os
import select
from pathlib import Path

from trivet.text import escape_controls

WRITE_TIMEOUT_SECONDS = 60.0
SSH_SERVER = "sshd"


class Client:
    """Write to the client through a file descriptor of the Git hook.

    Git does not notify a hook when the client disconnects; it just stops reading the hook's output. So this checks
    whether the connection's sshd is still an ancestor of this process.
    """

    def __init__(self, descriptor: int = 2) -> None:
        self._descriptor = descriptor
        self._connected = _has_sshd_ancestor()

    def write(self, line: str) -> None:
        """Send a line with control characters escaped. Raise an OSError if the client is gone or stops reading."""
        if self._connected and not _has_sshd_ancestor():
            raise ConnectionError("the client has disconnected")
        remaining = f"{escape_controls(line)}\n".encode()
        poller = select.poll()
        poller.register(self._descriptor, select.POLLOUT)
        while remaining:
            if not poller.poll(WRITE_TIMEOUT_SECONDS * 1000):
                raise TimeoutError("the client is not reading")
            # A writable pipe accepts PIPE_BUF bytes without blocking (pipe(7)).
            remaining = remaining[os.write(self._descriptor, remaining[: select.PIPE_BUF]) :]


def _has_sshd_ancestor() -> bool:
    """Return whether sshd is an ancestor of this process. When sshd exits, its children are reparented to pid 1."""
    pid = os.getppid()
    while pid > 1:
        try:
            text = Path(f"/proc/{pid}/stat").read_text(encoding="utf-8", errors="replace")
        except OSError:
            return False
        # proc_pid_stat(5): pid (name) state parent …; the name may contain spaces.
        head, _, tail = text.rpartition(")")
        if head.partition("(")[2].startswith(SSH_SERVER):
            return True
        pid = int(tail.split()[1])
    return False
