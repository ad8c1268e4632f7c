# SPDX-License-Identifier: GPL-3.0-or-later
"""A minimal HTTP client for one request over an open connection.

``http.client`` imports ``ssl`` and ``email``, which would account for a third of the agent's memory and start-up time.
"""

from __future__ import annotations

import socket
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

MAX_RESPONSE_BYTES = 4 * 1024 * 1024
OK = 200


@dataclass(frozen=True)
class Response:
    status: int
    location: str
    body: bytes
    headers: Mapping[str, str] = field(default_factory=dict, compare=False)


def exchange(
    connection: socket.socket,
    method: str,
    path: str,
    headers: Mapping[str, str],
    body: bytes = b"",
    *,
    timeout: Callable[[], float] | None = None,
) -> Response:
    """Send an HTTP/1.0 request, which rules out chunking, and read until Content-Length or the end of the stream.

    Args:
        headers: Must include ``Host``.
        timeout: Returns the timeout for the next read. By default, the connection's timeout applies to each.

    Raises:
        OSError: The connection failed or timed out.
        ValueError: The response is invalid, truncated or too large.
    """
    connection.sendall(format_request(method, path, headers, body))
    received = bytearray()
    while not _is_complete(received) and (chunk := connection.recv(65536)):
        received += chunk
        if len(received) > MAX_RESPONSE_BYTES:
            raise ValueError("the response is too large")
        if timeout is not None:
            connection.settimeout(timeout())
    return parse(bytes(received))


def format_request(method: str, path: str, headers: Mapping[str, str], body: bytes = b"") -> bytes:
    all_headers = {**headers, "Content-Length": str(len(body))} if body or method != "GET" else headers
    lines = [f"{method} {path} HTTP/1.0", *(f"{name}: {value}" for name, value in all_headers.items()), "", ""]
    return "\r\n".join(lines).encode("latin-1") + body


def _is_complete(received: bytearray) -> bool:
    """Return whether the announced Content-Length has arrived. Without that header, return false."""
    head, separator, body = received.partition(b"\r\n\r\n")
    length = _content_length(parse_headers(head)) if separator else None
    return length is not None and len(body) >= length


def parse_headers(head: bytes | bytearray) -> dict[str, str]:
    """Parse the headers of a request or response. Names are lower-cased."""
    pairs = (line.partition(":") for line in head.decode("latin-1").split("\r\n")[1:])
    return {name.strip().lower(): value.strip() for name, _, value in pairs}


def _content_length(fields: Mapping[str, str]) -> int | None:
    text = fields.get("content-length", "")
    return int(text) if text.isdecimal() else None


def parse(message: bytes) -> Response:
    """Parse a complete response. Raise ``ValueError`` if it is invalid or truncated."""
    head, separator, body = message.partition(b"\r\n\r\n")
    version, _, rest = head.partition(b"\r\n")[0].decode("latin-1").partition(" ")
    fields = parse_headers(head)
    length = _content_length(fields)
    is_http = separator and version.startswith("HTTP/") and rest[:3].isdecimal()
    if not is_http or (length is not None and len(body) < length):
        raise ValueError("the server closed the connection before its response was complete")
    return Response(int(rest[:3]), fields.get("location", ""), body, fields)
