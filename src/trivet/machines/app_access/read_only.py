# SPDX-License-Identifier: GPL-3.0-or-later
"""Forward only the read requests of a Redis or search client. These servers have no read-only account."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from io import BufferedIOBase

Send = Callable[[bytes], None]

BLOCK_BYTES = 64 * 1024
MAX_LINE_BYTES = 64 * 1024
MAX_HEADERS = 100
MAX_COMMAND_BYTES = 16 * 1024 * 1024
REFUSAL = "this tunnel is read-only: open it with --write"
REDIS_READS = frozenset(
    b"""BITCOUNT BITPOS COMMAND DBSIZE DISCARD DUMP ECHO EXEC EXISTS EXPIRETIME GET GETBIT GETRANGE HELLO HEXISTS HGET
    HGETALL HKEYS HLEN HMGET HSCAN HSTRLEN HVALS INFO LINDEX LLEN LPOS LRANGE MGET MULTI OBJECT PING PTTL QUIT RANDOMKEY
    ROLE SCAN SCARD SDIFF SELECT SINTER SISMEMBER SMEMBERS SMISMEMBER SRANDMEMBER SSCAN STRLEN SUNION TIME TTL TYPE
    XINFO XLEN XRANGE XREVRANGE ZCARD ZCOUNT ZRANGE ZRANGEBYSCORE ZRANK ZREVRANGE ZREVRANGEBYSCORE ZREVRANK ZSCAN
    ZSCORE CLIENT|GETNAME CLIENT|ID CLIENT|SETINFO CLIENT|SETNAME MEMORY|STATS MEMORY|USAGE
    SLOWLOG|GET SLOWLOG|LEN""".split()
)
"""Omits KEYS, which blocks the server, and CONFIG GET, which reveals its password."""
_SEARCH_READ = re.compile(
    rb"(?:(?:GET|HEAD) /\S*"
    rb"|POST (?:/_search/scroll"
    rb"|(?:/(?:_all|[^_/?\s][^/?\s]*))?/_(?:search|msearch|count|mget|field_caps|analyze))(?:\?\S*)?)"
    rb" HTTP/1\.[01]\r\n"
)
_HEADER = re.compile(rb"([\w-]+):([^\r\n]*)\r\n")


def forward_all(client: BufferedIOBase, send: Send, _respond: Send | None = None) -> None:
    while block := client.read1(BLOCK_BYTES):
        send(block)


def redis_command(*arguments: bytes) -> bytes:
    return b"*%d\r\n" % len(arguments) + b"".join(b"$%d\r\n%s\r\n" % (len(item), item) for item in arguments)


def forward_redis_reads(client: BufferedIOBase, send: Send, _respond: Send) -> None:
    """Replace any other command with an unknown one, so that the server's error arrives in the order of a pipeline.

    Raises:
        ValueError: The input is not a valid command, or is too long.
    """
    while line := client.readline(MAX_LINE_BYTES):
        arguments = _redis_arguments(client, int(line[1:])) if line.startswith(b"*") else line.split()
        if arguments:
            is_read = not REDIS_READS.isdisjoint((arguments[0].upper(), b"|".join(arguments[:2]).upper()))
            send(redis_command(*arguments) if is_read else redis_command(REFUSAL.encode()))


def _redis_arguments(client: BufferedIOBase, count: int) -> list[bytes]:
    arguments, remaining = [], MAX_COMMAND_BYTES
    for _ in range(count):
        header = client.readline(MAX_LINE_BYTES)
        length = int(header.removeprefix(b"$"))
        if length < 0 or (remaining := remaining - len(header) - length) < 0:
            raise ValueError("the command is too long")
        arguments.append(client.read(length))
        if client.read(2) != b"\r\n":
            raise ValueError("the command is incomplete")
    return arguments


def forward_search_reads(client: BufferedIOBase, send: Send, respond: Send) -> None:
    """Respond to any other HTTP request with an error, and forward nothing after it."""
    while request := client.readline(MAX_LINE_BYTES):
        if not _SEARCH_READ.fullmatch(request):
            return _refuse(client, respond, "403 Forbidden", REFUSAL)
        if (head := _read_headers(client)) is None:
            return _refuse(client, respond, "400 Bad Request", "send plain headers, and a body with Content-Length")
        headers, remaining = head
        send(request + headers)
        while remaining and (block := client.read1(min(remaining, BLOCK_BYTES))):
            send(block)
            remaining -= len(block)
    return None


def _read_headers(client: BufferedIOBase) -> tuple[bytes, int] | None:
    """Return the headers and the body's length, or None if the server might see the request end elsewhere."""
    headers, lengths = b"", list[bytes]()
    for _ in range(MAX_HEADERS + 1):
        line = client.readline(MAX_LINE_BYTES)
        if line == b"\r\n":
            is_valid = len(lengths) <= 1 and all(re.fullmatch(rb"\d{1,12}", length) for length in lengths)
            return (headers + line, int(lengths[0]) if lengths else 0) if is_valid else None
        if (match := _HEADER.fullmatch(line)) is None or match[1].lower() == b"transfer-encoding":
            return None
        if match[1].lower() == b"content-length":
            lengths.append(match[2].strip())
        headers += line
    return None


def _refuse(client: BufferedIOBase, respond: Send, status: str, reason: str) -> None:
    body = json.dumps({"error": reason, "status": int(status[:3])})
    headers = f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\nConnection: close"
    respond(f"HTTP/1.1 {status}\r\n{headers}\r\n\r\n{body}".encode())
    # Closing a socket with unread data would reset it, and the client could lose the response.
    forward_all(client, lambda _block: None)
