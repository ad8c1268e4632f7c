# SPDX-License-Identifier: GPL-3.0-or-later
"""Failures of a request, and of the probe itself."""

from __future__ import annotations

from enum import StrEnum

from trivet.errors import TrivetError


class FailureKind(StrEnum):
    """How a request failed, from the client's point of view."""

    CONNECT_REFUSED = "connect-refused"
    CONNECT_TIMEOUT = "connect-timeout"
    CONNECT_FAILED = "connect-failed"
    """Any other connection error, such as no route, a failed TLS handshake or no free file descriptor."""
    TIMEOUT = "timeout"
    RESET = "reset"
    CLOSED_EARLY = "closed-early"
    STATUS_3XX = "status-3xx"
    """The shop's JSON endpoints never redirect, so a redirect means that something else responded."""
    STATUS_4XX = "status-4xx"
    STATUS_5XX = "status-5xx"
    BAD_BODY = "bad-body"
    SESSION_LOST = "session-lost"
    ORDER_LOST = "order-lost"
    ORDER_DUPLICATE = "order-duplicate"


class RequestFailed(Exception):
    """A request failed. It is always counted and never retried."""

    def __init__(self, kind: FailureKind, detail: str) -> None:
        super().__init__(f"{kind}: {detail}")
        self.kind = kind
        self.detail = detail


def bad_body(detail: str) -> RequestFailed:
    return RequestFailed(FailureKind.BAD_BODY, detail)


class ProbeError(TrivetError):
    """The probe could not start or its process died, so there is no result for the shop."""
