# SPDX-License-Identifier: GPL-3.0-or-later
"""The protocol between the web process and the backend: one JSON line each way, on a new connection per request."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Mapping
from http import HTTPStatus
from http.client import HTTPS_PORT
from pathlib import Path
from typing import Any

from trivet.errors import InputError, TrivetError

Data = dict[str, Any]
MAX_REQUEST_BYTES = 2**20
MAX_RESPONSE_BYTES = 2**25
TIMEOUT_SECONDS = 500.0
OPENID_PATH = "/sign-in/openid"
"""The OpenID Connect redirect path."""
PERIODS = {"15m": 900, "1h": 3600, "6h": 6 * 3600, "1d": 86400, "7d": 7 * 86400, "30d": 30 * 86400, "400d": 400 * 86400}
"""Metrics periods, in seconds."""
TAIL, TAIL_LINES = -1, 2000
"""The offset that requests the end of a log, and the number of lines returned."""


class Refused(TrivetError):
    """The backend rejected a request.

    Args:
        status: The HTTP status code.
        plan: The plan that must be confirmed first, if any.
    """

    def __init__(self, status: int, message: str, next_command: str | None = None, plan: Data | None = None) -> None:
        super().__init__(message, next_command)
        self.status = status
        self.plan = plan

    def to_dict(self) -> Data:
        """Return the error body of the REST API."""
        return {"message": self.message, "next_command": self.next_command} | ({"plan": self.plan} if self.plan else {})


def period_seconds(since: str) -> int:
    if since not in PERIODS:
        raise InputError(f"since must be one of: {', '.join(PERIODS)}")
    return PERIODS[since]


def origin(address: str) -> str:
    """Normalize a URL or host as a browser does: lower case, without the default HTTPS port."""
    return address.lower().removesuffix(f":{HTTPS_PORT}")


async def call(socket: Path, question: str, secret: str, values: Mapping[str, Any]) -> Data:
    """Send a request to the backend, and return its response.

    Args:
        secret: A session or token secret. The backend never accepts a user name instead.

    Raises:
        Refused: The backend rejected the request, or is not responding.
    """
    try:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            reader, writer = await asyncio.open_unix_connection(socket, limit=MAX_RESPONSE_BYTES)
            try:
                writer.write(json.dumps({"question": question, "secret": secret, "values": values}).encode() + b"\n")
                response = json.loads(await reader.readline())
            finally:
                writer.close()
    except (OSError, ValueError) as error:
        raise Refused(
            HTTPStatus.SERVICE_UNAVAILABLE,
            "the console backend is not responding; running activities continue",
            "try again, or run on the grid machine: systemctl status trivet-desk",
        ) from error
    if "refused" in response:
        raise Refused(**response["refused"])
    return dict(response["answer"])
