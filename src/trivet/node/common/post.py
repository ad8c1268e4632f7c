# SPDX-License-Identifier: GPL-3.0-or-later
"""POST JSON to a URL that the operator configured."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlsplit

SECONDS = 10.0


def post_json(url: str, data: Mapping[str, Any], headers: Mapping[str, str] | None = None) -> None:
    """POST ``data`` without retries. Errors omit the URL's path, which may be a secret.

    Raises:
        OSError: The server is unreachable.
        ValueError: The response is invalid, or its status is not 2xx.
    """
    # Imported lazily: it is as large as the rest of the agent, and rarely needed.
    import http.client

    parts = urlsplit(url)
    connection_class = http.client.HTTPSConnection if parts.scheme == "https" else http.client.HTTPConnection
    connection = connection_class(parts.hostname or "", parts.port, timeout=SECONDS)
    path = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
    try:
        default_headers = {"Content-Type": "application/json", "User-Agent": "trivet-agent"}
        connection.request("POST", path, json.dumps(data).encode(), {**default_headers, **(headers or {})})
        status = connection.getresponse().status
    except http.client.HTTPException as error:
        raise ValueError(f"{parts.hostname} did not send a valid HTTP response: {type(error).__name__}") from error
    finally:
        connection.close()
    if not 200 <= status < 300:
        raise ValueError(f"{parts.hostname} returned HTTP {status}")
