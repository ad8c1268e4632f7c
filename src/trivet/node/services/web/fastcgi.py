# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a PHP script in a PHP-FPM pool through its socket. Only there can a script use the pool's OPcache."""

from __future__ import annotations

import socket
import struct
from pathlib import Path

HEADER = struct.Struct("!BBHHBx")
"""Version, record type, request id, content length and padding length."""
BEGIN_REQUEST, END_REQUEST, PARAMS, STDIN, STDOUT = 1, 3, 4, 5, 6
RESPONDER = struct.pack("!H6x", 1)
MAX_CONTENT = 0xFFFF
FOUR_BYTE_LENGTH = 1 << 31


def run_script(endpoint: Path, script: Path, body: bytes, seconds: float) -> bytes:
    """Return the output of a script, which reads ``body`` from ``php://input``.

    Raises:
        OSError: PHP-FPM is not listening, was silent for ``seconds``, or did not finish its response.
    """
    parameters = {"SCRIPT_FILENAME": str(script), "REQUEST_METHOD": "POST", "CONTENT_LENGTH": str(len(body))}
    encoded = b"".join(_parameter(name.encode(), value.encode()) for name, value in parameters.items())
    output = bytearray()
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection, connection.makefile("rb") as reader:
        connection.settimeout(seconds)
        connection.connect(str(endpoint))
        connection.sendall(_record(BEGIN_REQUEST, RESPONDER) + _stream(PARAMS, encoded) + _stream(STDIN, body))
        while len(header := reader.read(HEADER.size)) == HEADER.size:
            _, kind, _, length, padding = HEADER.unpack(header)
            content = reader.read(length + padding)[:length]
            if kind == END_REQUEST:
                return bytes(output).partition(b"\r\n\r\n")[2]
            if kind == STDOUT:
                output += content
    raise ConnectionError(f"PHP-FPM closed {endpoint} before the end of its response")


def _parameter(name: bytes, value: bytes) -> bytes:
    return struct.pack("!II", len(name) | FOUR_BYTE_LENGTH, len(value) | FOUR_BYTE_LENGTH) + name + value


def _record(kind: int, content: bytes) -> bytes:
    return HEADER.pack(1, kind, 1, len(content), 0) + content


def _stream(kind: int, data: bytes) -> bytes:
    """Return the records of a stream. An empty record ends it."""
    chunks = [data[start : start + MAX_CONTENT] for start in range(0, len(data), MAX_CONTENT)]
    return b"".join(_record(kind, chunk) for chunk in (*chunks, b""))
