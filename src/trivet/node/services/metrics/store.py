# SPDX-License-Identifier: GPL-3.0-or-later
"""One VictoriaMetrics: give it samples, and ask it by PromQL."""

from __future__ import annotations

import base64
import json
import math
import socket
from collections import deque
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlencode

from trivet.node.common.errors import AgentError
from trivet.node.health.http import exchange
from trivet.node.specs.metrics import PORT, USER

CONNECT_SECONDS = 1.0
SEND_SECONDS = 3.0
LARGEST_BACKLOG = 4 * 1024 * 1024
"""Compressed bytes that wait for a store that is away: about two hours of forty routes."""
LARGEST_BATCH = 256 * 1024

Labels = dict[str, str]


@dataclass
class Store:
    """The store of a service node.

    Raises (every method):
        AgentError: it does not answer, or refuses.
    """

    address: str
    password: str
    seconds: float = 25.0
    """That a question may take."""
    _backlog: deque[bytes] = field(default_factory=deque)

    def send(self, compressed: bytes) -> None:
        """Give it lines of samples in gzip, after those that it has missed."""
        self._backlog.append(compressed)
        size = sum(map(len, self._backlog))
        while size > LARGEST_BACKLOG:
            size -= len(self._backlog.popleft())
        # The rest in the next round: a store that has just started has other work too.
        batch = []
        size = 0
        for piece in self._backlog:
            batch.append(piece)
            if (size := size + len(piece)) > LARGEST_BATCH:
                break
        self._post("import/prometheus", b"".join(batch), {"Content-Encoding": "gzip"}, SEND_SECONDS)
        for _ in batch:
            self._backlog.popleft()

    def values(self, query: str, moment: float) -> list[tuple[Labels, float]]:
        """The series of a query at a moment (epoch seconds), without those whose value is no number."""
        result = self._result("query", query=query, time=f"{moment:.3f}", step="1m")
        found = ((item["metric"], float(item["value"][1])) for item in result)
        return [(labels, value) for labels, value in found if math.isfinite(value)]

    def lines(self, query: str, start: int, end: int, step: int) -> list[tuple[Labels, list[float | None]]]:
        """The series of a query with a value at each step from start to end; None where there is none."""
        found = []
        for item in self._result("query_range", query=query, start=start, end=end, step=step, nocache=1):
            known = {round(moment): value for moment, text in item["values"] if math.isfinite(value := float(text))}
            found.append((item["metric"], [known.get(moment) for moment in range(start, end + 1, step)]))
        return found

    def _result(self, path: str, **parameters: object) -> list[dict[str, Any]]:
        form = {"Content-Type": "application/x-www-form-urlencoded"}
        return list(json.loads(self._post(path, urlencode(parameters).encode(), form, self.seconds))["data"]["result"])

    def _post(self, path: str, body: bytes, headers: Labels, seconds: float) -> bytes:
        login = base64.b64encode(f"{USER.default}:{self.password}".encode()).decode()
        headers = {"Host": self.address, "Authorization": f"Basic {login}", **headers}
        try:
            with socket.create_connection((self.address, PORT.default), CONNECT_SECONDS) as connection:
                connection.settimeout(seconds)
                answer = exchange(connection, "POST", f"/api/v1/{path}", headers, body)
        except (OSError, ValueError) as problem:
            raise AgentError(f"the store at {self.address}: {problem}") from problem
        if answer.status >= 300:
            said = answer.body.decode(errors="replace").strip()
            if said.startswith("{"):
                said = json.loads(said).get("error", said)
            raise AgentError(f"the store at {self.address} answers {answer.status}: {said[-300:]}")
        return answer.body
