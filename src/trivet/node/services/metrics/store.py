# SPDX-License-Identifier: GPL-3.0-or-later
"""A VictoriaMetrics client for sending samples and running PromQL queries."""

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
MAX_BACKLOG_BYTES = 4 * 1024 * 1024
"""Compressed bytes buffered for an unreachable store: about two hours with forty routes."""
MAX_BATCH_BYTES = 256 * 1024

Labels = dict[str, str]


@dataclass
class Store:
    """A service node's metrics store. Methods raise ``AgentError`` if it is unreachable or returns an error."""

    address: str
    password: str
    seconds: float = 25.0
    """Query timeout."""
    _backlog: deque[bytes] = field(default_factory=deque)

    def send(self, compressed: bytes) -> None:
        """Send gzipped samples, after any that are still buffered."""
        self._backlog.append(compressed)
        size = sum(map(len, self._backlog))
        while size > MAX_BACKLOG_BYTES:
            size -= len(self._backlog.popleft())
        # Leave the rest for the next round, to avoid overloading a store that has just started.
        batch = []
        size = 0
        for chunk in self._backlog:
            batch.append(chunk)
            if (size := size + len(chunk)) > MAX_BATCH_BYTES:
                break
        self._post("import/prometheus", b"".join(batch), {"Content-Encoding": "gzip"}, SEND_SECONDS)
        for _ in batch:
            self._backlog.popleft()

    def values(self, query: str, timestamp: float) -> list[tuple[Labels, float]]:
        """Run an instant query at a time in epoch seconds. Series with NaN or infinite values are omitted."""
        result = self._result("query", query=query, time=f"{timestamp:.3f}", step="1m")
        series = ((item["metric"], float(item["value"][1])) for item in result)
        return [(labels, value) for labels, value in series if math.isfinite(value)]

    def lines(self, query: str, start: int, end: int, step: int) -> list[tuple[Labels, list[float | None]]]:
        """Run a range query. Each series has one value per step, or None for a gap."""
        series = []
        for item in self._result("query_range", query=query, start=start, end=end, step=step, nocache=1):
            points = {
                round(timestamp): value for timestamp, text in item["values"] if math.isfinite(value := float(text))
            }
            series.append((item["metric"], [points.get(timestamp) for timestamp in range(start, end + 1, step)]))
        return series

    def _result(self, path: str, **parameters: object) -> list[dict[str, Any]]:
        form = {"Content-Type": "application/x-www-form-urlencoded"}
        return list(json.loads(self._post(path, urlencode(parameters).encode(), form, self.seconds))["data"]["result"])

    def _post(self, path: str, body: bytes, headers: Labels, seconds: float) -> bytes:
        login = base64.b64encode(f"{USER.default}:{self.password}".encode()).decode()
        headers = {"Host": self.address, "Authorization": f"Basic {login}", **headers}
        try:
            with socket.create_connection((self.address, PORT.default), CONNECT_SECONDS) as connection:
                connection.settimeout(seconds)
                response = exchange(connection, "POST", f"/api/v1/{path}", headers, body)
        except (OSError, ValueError) as error:
            raise AgentError(f"request to the metrics store at {self.address} failed: {error}") from error
        if response.status >= 300:
            message = response.body.decode(errors="replace").strip()
            if message.startswith("{"):
                message = json.loads(message).get("error", message)
            raise AgentError(f"the metrics store at {self.address} returned {response.status}: {message[-300:]}")
        return response.body
