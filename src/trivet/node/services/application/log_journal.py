# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and follow a log in systemd's journal.

``journalctl --follow`` expands a unit pattern only once, and would miss the units of the next deploy. So each poll
runs ``journalctl`` again, from the last entry's cursor.
"""

from __future__ import annotations

import json
import re
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.services.application.log_entries import History, Line, Query, Selector

OPTIONS = ("--quiet", "--no-pager", "--all", "--output=json", "--output-fields=MESSAGE,SYSLOG_IDENTIFIER,_COMM,_PID")
CONTINUATION = re.compile(r"\s|#\d+ |Stack trace:|thrown in |Next [\w\\]+: ")
"""The journal stores each line of a process's output separately. These lines belong to a PHP stack trace."""


class JournalLog:
    """The journal entries that ``matches``, which are arguments of ``journalctl``, select."""

    def __init__(self, matches: Sequence[str], query: Query) -> None:
        self._matches, self._query = matches, query
        self._selector = Selector(None, query.grep)
        self._position = [] if query.since is None else [f"--since=@{query.since:.6f}"]
        self._source = ""

    def history(self) -> History:
        query, history = self._query, History(self._query)
        # With --since, some versions take --lines from the start. At least one entry is needed for its cursor.
        needs_all = query.since is not None or (query.grep and query.lines)
        history.extend(self._read(self._position if needs_all else [f"--lines={max(query.lines, 1)}"]))
        return history

    def new_lines(self) -> Iterator[Line]:
        """Yield the lines that were written since the last call."""
        return self._read(self._position)

    def _read(self, position: Sequence[str]) -> Iterator[Line]:
        argv = ["journalctl", *OPTIONS, *position, *self._matches]
        with tempfile.TemporaryFile() as errors:
            with subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors) as process:
                assert process.stdout is not None
                for row in process.stdout:
                    entry = json.loads(row.decode(errors="replace"))
                    self._position = [f"--after-cursor={entry['__CURSOR']}"]
                    yield from self._select(entry)
            if process.returncode != 0:
                errors.seek(0)
                reason = errors.read().decode(errors="replace").strip()
                raise AgentError(f"journalctl failed: {reason or f'status code {process.returncode}'}")

    def _select(self, entry: dict[str, Any]) -> Iterator[Line]:
        """Format an entry like ``--output=short-iso --no-hostname``."""
        at = int(entry["__REALTIME_TIMESTAMP"]) / 1e6
        program, pid = _text(entry.get("SYSLOG_IDENTIFIER") or entry.get("_COMM")), _text(entry.get("_PID"))
        source = f"{program}[{pid}]" if pid else program
        prefix = f"{datetime.fromtimestamp(at).astimezone().isoformat(timespec='seconds')} {source}: "
        first, *rest = _text(entry.get("MESSAGE")).rstrip("\n").split("\n")
        continues = source == self._source and CONTINUATION.match(first)
        self._source = source
        yield from self._selector.select(prefix + first, None if continues else at)
        for text in rest:
            yield from self._selector.select(" " * len(prefix) + text, None)


def _text(value: Any) -> str:
    """Decode a field. It is a list of bytes if it is not printable UTF-8, and a list of values if it is repeated."""
    if isinstance(value, list):
        return bytes(value).decode(errors="replace") if all(type(item) is int for item in value) else _text(value[0])
    return str(value or "")
