# SPDX-License-Identifier: GPL-3.0-or-later
"""Requests to the edges of a lab."""

from __future__ import annotations

import os
from contextlib import closing
from http.client import HTTPException, HTTPSConnection

from tests.templates.edge import UNVERIFIED
from trivet.model import Environment


def status(environment: Environment, address: str) -> int:
    """Return the status of an uncached page, or 0 if there is no response."""
    try:
        with closing(HTTPSConnection(address, context=UNVERIFIED, timeout=60)) as connection:
            connection.request("GET", f"/?{os.urandom(4).hex()}", headers={"Host": environment.domain})
            return connection.getresponse().status
    except (OSError, HTTPException):
        return 0
