# SPDX-License-Identifier: GPL-3.0-or-later
"""JSON for a web server of the operator's choice."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlsplit

SECONDS = 10.0


def post_json(url: str, data: Mapping[str, Any], headers: Mapping[str, str] | None = None) -> None:
    """Send it once. No error names the path of the URL, which may be a secret.

    Raises:
        OSError: the server is not reached.
        ValueError: it does not take it.
    """
    # Here, not above: it is as large as the rest of the agent, and most of the time nothing is sent.
    import http.client

    parts = urlsplit(url)
    kind = http.client.HTTPSConnection if parts.scheme == "https" else http.client.HTTPConnection
    connection = kind(parts.hostname or "", parts.port, timeout=SECONDS)
    path = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
    try:
        own = {"Content-Type": "application/json", "User-Agent": "trivet-agent"}
        connection.request("POST", path, json.dumps(data).encode(), {**own, **(headers or {})})
        status = connection.getresponse().status
    except http.client.HTTPException as problem:
        raise ValueError(f"{parts.hostname} did not answer as a web server: {type(problem).__name__}") from problem
    finally:
        connection.close()
    if not 200 <= status < 300:
        raise ValueError(f"{parts.hostname} answered {status}")
