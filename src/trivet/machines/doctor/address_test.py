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

ASSIGNED_SECONDS = 2.0
LIFETIME_SECONDS = 4
"""The kernel removes the address after this time, even if the script is killed."""
PROBES = 3
PROBE_SECONDS = 0.3
CONNECT_TIMEOUT_SECONDS = 0.6
START_TIMEOUT_SECONDS = 8.0
"""How long to wait for the other machine to start listening."""
CONNECT_ATTEMPTS = 2
ARP = 0x0806
REACHABLE, UNREACHABLE, UNKNOWN = "heard", "unheard", "unknown"


def arp_request(interface: str, sender: str, target: str) -> bytes:
    """Build a broadcast ARP request: a probe if sent from 0.0.0.0, an announcement if from ``target`` (RFC 5227)."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as link:
        link.bind((interface, 0))
        mac_address: bytes = link.getsockname()[4]
    header = b"\xff" * 6 + mac_address + bytes.fromhex("0806 0001 0800 06 04 0001")
    return header + mac_address + socket.inet_aton(sender) + bytes(6) + socket.inet_aton(target)


def detect_conflict(link: socket.socket, interface: str, address: str, port: int) -> str:
    """Return evidence that an address is in use, or "" if it is free. ARP works even if the host has a firewall."""
    for _ in range(PROBES):
        link.send(arp_request(interface, "0.0.0.0", address))
        deadline = time.monotonic() + PROBE_SECONDS
        while (remaining := deadline - time.monotonic()) > 0 and select.select([link], [], [], remaining)[0]:
            frame = link.recv(128)
            if frame[28:32] == socket.inet_aton(address):
                return f"{frame[22:28].hex(':')} answers ARP for it"
    # ARP does not cross a router between the machines, so also try TCP.
    try:
        socket.create_connection((address, port), CONNECT_TIMEOUT_SECONDS).close()
    except ConnectionRefusedError:
        pass
    except OSError:
        return ""
    return "a machine responds at that address"


def run_ip_address(*words: str) -> str:
    """Run ``ip address``. Return its error message, or "" on success."""
    completed = subprocess.run(["ip", "address", *words], capture_output=True, text=True, check=False)
    return (completed.stderr.strip() or "ip failed") if completed.returncode else ""


def assign_address(address: str, interface: str, own: str, port: int, word: str) -> dict[str, str]:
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
            if used := detect_conflict(link, interface, address, port):
                return {"used": used}
            address_arguments = (f"{address}/32", "dev", interface)
            if failed := run_ip_address(
                "add", *address_arguments, "valid_lft", str(LIFETIME_SECONDS), "preferred_lft", "0"
            ):
                return {"failed": failed}
            stack.callback(run_ip_address, "delete", *address_arguments)
            link.send(arp_request(interface, address, address))
            # The control address starts listening last and stops first.
            _serve_token(
                [stack.enter_context(socket.create_server((bind_address, port))) for bind_address in (address, own)],
                word,
            )
    except OSError as error:
        return {"failed": str(error)}
    return {}


def _serve_token(listeners: list[socket.socket], token: str) -> None:
    deadline = time.monotonic() + ASSIGNED_SECONDS
    while (remaining := deadline - time.monotonic()) > 0:
        for listener in select.select(listeners, [], [], remaining)[0]:
            listener.setblocking(False)
            with suppress(OSError), listener.accept()[0] as connection:
                connection.send(token.encode())


def sends_token(address: str, port: int, token: str) -> bool:
    try:
        with socket.create_connection((address, port), CONNECT_TIMEOUT_SECONDS) as connection:
            return connection.recv(len(token)) == token.encode()
    except OSError:
        return False


def check_address(
    address: str, own: str, port: int, word: str, is_over: Callable[[], bool] = lambda: False
) -> dict[str, str]:
    """Connect to the test address, but only while the control address responds.

    Returns:
        ``answer``: REACHABLE; UNREACHABLE if every attempt failed while the control responded; otherwise UNKNOWN.
    """
    deadline = time.monotonic() + START_TIMEOUT_SECONDS
    while not sends_token(own, port, word):
        if is_over() or time.monotonic() > deadline:
            return {"answer": UNKNOWN}
        time.sleep(0.05)
    for _ in range(CONNECT_ATTEMPTS):
        due = time.monotonic() + CONNECT_TIMEOUT_SECONDS
        if sends_token(address, port, word):
            return {"answer": REACHABLE}
        time.sleep(max(0.0, due - time.monotonic()))
        if not sends_token(own, port, word):
            return {"answer": UNKNOWN}
    return {"answer": UNREACHABLE}


COMMANDS: dict[str, Callable[..., dict[str, Any]]] = {"lend": assign_address, "ask": check_address}

if __name__ == "__main__":
    print(json.dumps(COMMANDS[sys.argv[1]](**json.loads(sys.argv[2]))))
