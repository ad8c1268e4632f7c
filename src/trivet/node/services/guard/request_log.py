# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the guard's fields from HAProxy's log on this machine."""

from __future__ import annotations

import re
import subprocess
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from urllib.parse import unquote_to_bytes

READ_SECONDS = 5.0
MAX_REQUESTS = 200_000
_LINE = re.compile(
    r"(?P<at>\d+)\.\d+ .*?\] public~? \S+ \S+ (?P<status>-?\d+) .*?[{|]guard;(?P<fields>[^|}]*)\} "
    r'"(?P<method>[A-Za-z]+) (?:https?://[^/ ]*)?(?P<path>/[^ ?"]*)'
)


@dataclass(frozen=True, slots=True)
class Request:
    """A logged request.

    Attributes:
        origin: ``edge`` if an edge has logged it too; ``proxy`` if an undeclared proxy forwarded it.
        trusted: The rule that trusts the client.
        refused: The rule that refused it.
        watched: A rule that would have refused it.
        limit: The limit that counts it by address.
        other_limit: The limit that counts it by ``other_key``: a cart or a user agent.
    """

    at: int
    status: int
    method: str
    path: str
    client: str
    origin: str
    trusted: str
    refused: str
    watched: str
    id: str
    limit: str
    other_limit: str
    other_key: str
    agent: str


def parse(line: str) -> Request | None:
    """Return None for other lines, and for requests that no rule applies to, such as health checks."""
    if not (match := _LINE.match(line)) or len(fields := match["fields"].split(";", 9)) != 10 or not fields[0]:
        return None
    # HAProxy writes special bytes as #XX.
    agent = unquote_to_bytes(fields.pop().replace("%", "%25").replace("#", "%")).decode(errors="replace")
    path = match["path"].replace("#", "%")
    return Request(int(match["at"]), int(match["status"]), match["method"], path, *fields, agent)  # type: ignore[call-arg]


class RequestLog:
    """The requests of the last seconds, newest first. After iterating, ``seconds`` is the time that they cover."""

    def __init__(self, seconds: float, containing: str = "") -> None:
        self.seconds = seconds
        self._filter = [f"--grep=;{re.escape(containing)};"] if containing else []

    def __iter__(self) -> Iterator[Request]:
        now, count = time.time(), 0
        oldest = now
        argv = ["journalctl", "--quiet", "--reverse", "--all", "--output=short-unix", "--identifier=haproxy"]
        argv += [f"--since=@{int(now - self.seconds)}", *self._filter]
        with subprocess.Popen(argv, stdout=subprocess.PIPE, text=True, errors="replace") as process:
            timer = threading.Timer(READ_SECONDS, process.kill)
            timer.start()
            try:
                for request in filter(None, map(parse, process.stdout or ())):
                    oldest, count = request.at, count + 1
                    yield request
                    if count >= MAX_REQUESTS:
                        process.kill()
                        break
                # With a filter, journalctl also exits with 1 if nothing matches.
                if process.wait() not in ((0, 1) if self._filter else (0,)):
                    self.seconds = round(now - oldest)
            finally:
                timer.cancel()
                process.kill()
