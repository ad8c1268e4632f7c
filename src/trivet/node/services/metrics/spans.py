# SPDX-License-Identifier: GPL-3.0-or-later
"""Export stored requests as spans to an OpenTelemetry collector, using OTLP over HTTP with JSON."""

from __future__ import annotations

import os
import queue
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, NoReturn

from trivet.node.common.post import post_json
from trivet.node.services.metrics.transactions import MIN_FAILED_STATUS, Transaction

MAX_QUEUED_BATCHES = 20
SERVER, ERROR = 2, 2
"""OTLP's values for the server span kind and the error status code."""

FinishedRequests = Sequence[tuple[Transaction, float]]
"""Requests with their end times in epoch seconds."""


def build_export_request(ended: FinishedRequests, environment: str, node: str) -> dict[str, Any]:
    """Build an ``ExportTraceServiceRequest``. The request ID becomes the trace ID."""
    resource = {"service.name": environment, "deployment.environment.name": environment, "host.name": node}
    spans = [_span(item, end_time) for item, end_time in ended]
    scope = {"scope": {"name": "trivet"}, "spans": spans}
    return {"resourceSpans": [{"resource": {"attributes": _attributes(resource)}, "scopeSpans": [scope]}]}


def _span(item: Transaction, ended: float) -> dict[str, Any]:
    attributes = {
        "http.route": item.route,
        "url.path": item.path,
        "http.response.status_code": item.status,
        "php.cpu_milliseconds": round(item.cpu_seconds * 1000),
        "php.memory_bytes": item.memory_bytes,
    }
    return {
        "traceId": item.id.replace("-", "").ljust(32, "0")[:32],
        "spanId": os.urandom(8).hex(),
        "name": item.route,
        "kind": SERVER,
        "startTimeUnixNano": str(max(0, round((ended - item.seconds) * 1e9))),
        "endTimeUnixNano": str(round(ended * 1e9)),
        "attributes": _attributes(attributes),
        "status": {"code": ERROR} if item.status >= MIN_FAILED_STATUS else {},
    }


def _attributes(values: Mapping[str, object]) -> list[dict[str, Any]]:
    return [
        {"key": key, "value": {"intValue" if isinstance(value, int) else "stringValue": str(value)}}
        for key, value in values.items()
    ]


class Exporter:
    """Sends spans from its own thread. Spans are dropped if the collector rejects them or falls behind."""

    def __init__(self, url: str, headers: Mapping[str, str], environment: str, node: str) -> None:
        self._url, self._headers, self._origin = url, headers, (environment, node)
        self._waiting: queue.Queue[FinishedRequests] = queue.Queue(MAX_QUEUED_BATCHES)
        self.error: str | None = None

    def offer(self, ended: FinishedRequests) -> None:
        with suppress(queue.Full):
            self._waiting.put_nowait(ended)

    def serve(self) -> NoReturn:
        while True:
            try:
                post_json(self._url, build_export_request(self._waiting.get(), *self._origin), self._headers)
                self.error = None
            except (OSError, ValueError) as error:
                self.error = f"dropping spans: cannot send them to metrics_otlp_url: {error}"
