# SPDX-License-Identifier: GPL-3.0-or-later
"""Test whether an address can move: assign it to one machine for two seconds, and connect to it from another.

This script runs as root on machines without Trivet, so it uses only the standard library. It prints one line of JSON.

The machine sends a token (``word``) to every client, on both the test address and its own address. The latter is the
control: if only the test address fails, the cause is neither a firewall nor timing.
"""

from __future__ import annotations

import json
import select
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any

LENT_SECONDS = 2.0
LIFETIME_SECONDS = 4
"""The kernel removes the address after this time, even if the script is killed."""
PROBES = 3
PROBE_SECONDS = 0.3
ASK_SECONDS = 0.6
PATIENCE_SECONDS = 8.0
"""How long to wait for the other machine to start listening."""
MISSES = 2
ARP = 0x0806
HEARD, UNHEARD, UNKNOWN = "heard", "unheard", "unknown"


def request(interface: str, sender: str, wanted: str) -> bytes:
    """Build a broadcast ARP request: a probe if sent from 0.0.0.0, an announcement if from ``target`` (RFC 5227)."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as link:
        link.bind((interface, 0))
        mac_address: bytes = link.getsockname()[4]
    header = b"\xff" * 6 + mac_address + bytes.fromhex("0806 0001 0800 06 04 0001")
    return header + mac_address + socket.inet_aton(sender) + bytes(6) + socket.inet_aton(wanted)


def user_of(link: socket.socket, interface: str, address: str, port: int) -> str:
    """Return evidence that an address is in use, or "" if it is free. ARP works even if the host has a firewall."""
    for _ in range(PROBES):
        link.send(request(interface, "0.0.0.0", address))
        deadline = time.monotonic() + PROBE_SECONDS
        while (remaining := deadline - time.monotonic()) > 0 and select.select([link], [], [], remaining)[0]:
            frame = link.recv(128)
            if frame[28:32] == socket.inet_aton(address):
                return f"{frame[22:28].hex(':')} answers ARP for it"
    # ARP does not cross a router between the machines, so also try TCP.
    try:
        socket.create_connection((address, port), ASK_SECONDS).close()
    except ConnectionRefusedError:
        pass
    except OSError:
        return ""
    return "a machine responds at that address"


def ip(*words: str) -> str:
    """Run ``ip address``. Return its error message, or "" on success."""
    completed = subprocess.run(["ip", "address", *words], capture_output=True, text=True, check=False)
    return (completed.stderr.strip() or "ip failed") if completed.returncode else ""


def lend(address: str, interface: str, own: str, port: int, word: str) -> dict[str, str]:
    """Assign the address to this machine for a short time, unless it is in use.

    Returns:
        The reason under ``used`` or ``failed``; an empty dictionary on success.
    """
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit(1))
    try:
        with ExitStack() as stack:
            link = stack.enter_context(socket.socket(socket.AF_PACKET, socket.SOCK_RAW))
            link.bind((interface, ARP))
            if used := user_of(link, interface, address, port):
                return {"used": used}
            address_arguments = (f"{address}/32", "dev", interface)
            if failed := ip("add", *address_arguments, "valid_lft", str(LIFETIME_SECONDS), "preferred_lft", "0"):
                return {"failed": failed}
            stack.callback(ip, "delete", *address_arguments)
            link.send(request(interface, address, address))
            # The control address starts listening last and stops first.
            _answer(
                [stack.enter_context(socket.create_server((bind_address, port))) for bind_address in (address, own)],
                word,
            )
    except OSError as error:
        return {"failed": str(error)}
    return {}


def _answer(listeners: list[socket.socket], word: str) -> None:
    deadline = time.monotonic() + LENT_SECONDS
    while (remaining := deadline - time.monotonic()) > 0:
        for listener in select.select(listeners, [], [], remaining)[0]:
            listener.setblocking(False)
            with suppress(OSError), listener.accept()[0] as connection:
                connection.send(word.encode())


def says(address: str, port: int, word: str) -> bool:
    """Return whether the server at an address sends the token."""
    try:
        with socket.create_connection((address, port), ASK_SECONDS) as connection:
            return connection.recv(len(word)) == word.encode()
    except OSError:
        return False


def ask(address: str, own: str, port: int, word: str, is_over: Callable[[], bool] = lambda: False) -> dict[str, str]:
    """Connect to the test address, but only while the control address responds.

    Returns:
        ``answer``: REACHABLE; UNREACHABLE if every attempt failed while the control responded; otherwise UNKNOWN.
    """
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not says(own, port, word):
        if is_over() or time.monotonic() > deadline:
            return {"answer": UNKNOWN}
        time.sleep(0.05)
    for _ in range(MISSES):
        due = time.monotonic() + ASK_SECONDS
        if says(address, port, word):
            return {"answer": HEARD}
        time.sleep(max(0.0, due - time.monotonic()))
        if not says(own, port, word):
            return {"answer": UNKNOWN}
    return {"answer": UNHEARD}


PARTS: dict[str, Callable[..., dict[str, Any]]] = {"lend": lend, "ask": ask}

if __name__ == "__main__":
    print(json.dumps(PARTS[sys.argv[1]](**json.loads(sys.argv[2]))))
