# SPDX-License-Identifier: GPL-3.0-or-later
"""How the web process asks the desk: one line of JSON each way, on a connection of its own."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Mapping
from http import HTTPStatus
from http.client import HTTPS_PORT
from pathlib import Path
from typing import Any

from trivet.errors import TrivetError

Data = dict[str, Any]
LARGEST_QUESTION_BYTES = 2**20
LARGEST_ANSWER_BYTES = 2**25
ANSWER_SECONDS = 500.0
OPENID_PATH = "/sign-in/openid"
"""Where a provider sends people back to."""
PERIODS = {"15m": 900, "1h": 3600, "6h": 6 * 3600, "1d": 86400, "7d": 7 * 86400, "30d": 30 * 86400, "400d": 400 * 86400}
"""Of metrics, in seconds."""
TAIL, TAIL_LINES = -1, 2000
"""The offset that asks for the last lines of a log, and how many."""


class Refused(TrivetError):
    """The desk does not do it.

    Args:
        status: of HTTP.
        plan: that has to be agreed to first.
    """

    def __init__(self, status: int, message: str, next_command: str | None = None, plan: Data | None = None) -> None:
        super().__init__(message, next_command)
        self.status = status
        self.plan = plan

    def to_dict(self) -> Data:
        """As the REST API tells it."""
        return {"message": self.message, "next_command": self.next_command} | ({"plan": self.plan} if self.plan else {})


def origin(address: str) -> str:
    """An address or a host as a browser writes it: without the port that goes without saying."""
    return address.lower().removesuffix(f":{HTTPS_PORT}")


async def ask(socket: Path, question: str, secret: str, values: Mapping[str, Any]) -> Data:
    """The answer of the desk.

    Args:
        secret: of a session or a token. The desk takes no name.

    Raises:
        Refused: by the desk, or because it does not answer.
    """
    try:
        async with asyncio.timeout(ANSWER_SECONDS):
            reader, writer = await asyncio.open_unix_connection(socket, limit=LARGEST_ANSWER_BYTES)
            try:
                writer.write(json.dumps({"question": question, "secret": secret, "values": values}).encode() + b"\n")
                said = json.loads(await reader.readline())
            finally:
                writer.close()
    except (OSError, ValueError) as error:
        raise Refused(
            HTTPStatus.SERVICE_UNAVAILABLE,
            "the desk of the console does not answer; activities go on",
            "try again; else on the grid machine: systemctl status trivet-desk",
        ) from error
    if "refused" in said:
        raise Refused(**said["refused"])
    return dict(said["answer"])
