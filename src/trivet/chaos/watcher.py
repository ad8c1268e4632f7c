# SPDX-License-Identifier: GPL-3.0-or-later
"""Run on a node, and print the events of its failure detectors as JSON lines.

`python3 -I -S -c SOURCE NODE SECONDS HAPROXY-SOCKET EVENTS-FILE`

Polls HAProxy's server states, the node's addresses and the healer's journal twice a second. Exits when standard input
closes, or after SECONDS. Uses only the standard library, so that it works even when the agent is broken.
"""

from __future__ import annotations

import array
import csv
import fcntl
import io
import json
import os
import select
import socket
import struct
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

POLL_SECONDS = 0.5
TIMEOUT_SECONDS = 1.0
UNRESPONSIVE = "no answer"
SIOCGIFCONF = 0x8912
INTERFACE_BYTES = 40
"""The size of ``struct ifreq`` on 64-bit machines."""
MAX_ADDRESSES = 100

States = dict[str, str]


def proxy_states(socket_path: str) -> States:
    """Return the state of each HAProxy server, or a single ``haproxy`` entry if its socket does not respond."""
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(TIMEOUT_SECONDS)
            connection.connect(socket_path)
            connection.sendall(b"show stat -1 4 -1\n")
            response = b"".join(iter(lambda: connection.recv(65536), b""))
    except OSError:
        return {"haproxy": UNRESPONSIVE}
    rows = csv.DictReader(io.StringIO(response.decode("utf-8", "replace").removeprefix("# ").strip()))
    return {f"{row['pxname']}/{row['svname']}": row["status"].split(" ")[0] for row in rows}


def newly_down(before: States, now: States) -> Iterator[str]:
    """Describe each server that has gone down, and HAProxy itself if it has stopped responding."""
    if "haproxy" in now and "haproxy" not in before:
        yield "haproxy is not responding"
    for server, state in now.items():
        if before.get(server) == "UP" and state in ("DOWN", "MAINT", "NOLB"):
            yield f"{server} {state}"


def held_addresses() -> frozenset[str]:
    """Return the node's IPv4 addresses, excluding ``lo``, where every node has the gateway addresses."""
    buffer = array.array("B", bytes(INTERFACE_BYTES * MAX_ADDRESSES))
    request = struct.pack("iP", len(buffer), buffer.buffer_info()[0])
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        filled = struct.unpack("iP", fcntl.ioctl(any_socket, SIOCGIFCONF, request))[0]
    entries = (bytes(buffer[start : start + INTERFACE_BYTES]) for start in range(0, filled, INTERFACE_BYTES))
    pairs = ((entry[:16].partition(b"\0")[0].decode(), socket.inet_ntoa(entry[20:24])) for entry in entries)
    # An alias such as lo:trivet belongs to its base interface.
    return frozenset(address for interface, address in pairs if interface.partition(":")[0] != "lo")


class Tail:
    """Reads the lines appended to a file from now on. The file may be missing or get replaced."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._inode, self._position = self._stat()

    def _stat(self) -> tuple[int, int]:
        try:
            status = self._path.stat()
        except OSError:
            return 0, 0
        return status.st_ino, status.st_size

    def lines(self) -> list[str]:
        """Return the new complete lines."""
        inode, size = self._stat()
        if inode != self._inode or size < self._position:
            self._inode, self._position = inode, 0
        if size == self._position:
            return []
        with self._path.open("rb") as file:
            file.seek(self._position)
            complete = file.read().rpartition(b"\n")[0]
        self._position += len(complete) + 1 if complete else 0
        return complete.decode("utf-8", "replace").splitlines()


def healer_text(line: str) -> str | None:
    """Summarize a line of the healer's journal; return None if it is not a valid event."""
    try:
        event: dict[str, Any] = json.loads(line)
        return f"{event['kind']}: {event.get('text', event.get('incident', ''))}"
    except (ValueError, KeyError, TypeError, AttributeError):
        return None


def main(node: str, seconds: float, haproxy: str, healer: str) -> None:

    def emit(detector: str, text: str) -> None:
        print(json.dumps({"at": time.time(), "node": node, "detector": detector, "text": text}), flush=True)

    deadline = time.monotonic() + seconds
    states, journal = proxy_states(haproxy), Tail(Path(healer))
    addresses = held_addresses()
    while time.monotonic() < deadline and not select.select([0], [], [], POLL_SECONDS)[0]:
        before, states = states, proxy_states(haproxy)
        for text in newly_down(before, states):
            emit("haproxy", text)
        previous, addresses = addresses, held_addresses()
        if previous != addresses:
            emit("gateway", "addresses " + ", ".join(sorted(previous ^ addresses)))
        for line in journal.lines():
            if event := healer_text(line):
                emit("healer", event)


if __name__ == "__main__":
    try:
        main(sys.argv[1], float(sys.argv[2]), *sys.argv[3:])
    except BrokenPipeError:
        os._exit(0)
