# SPDX-License-Identifier: GPL-3.0-or-later
"""Lends a free address to a machine for two seconds, or asks for it from another; by the standard library alone.

It is sent to machines that have nothing of Trivet yet, and run there as root. Each part prints one line of JSON.

The machine that has the address says a word to whoever connects, there and at its own address. Its own address is the
control: who hears the word there and not at the lent one has no firewall to blame, and did not ask too late.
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
"""After so long the kernel takes the address away by itself, whatever became of this program."""
PROBES = 3
PROBE_SECONDS = 0.3
ASK_SECONDS = 0.6
PATIENCE_SECONDS = 8.0
"""For the other machine to begin."""
MISSES = 2
ARP = 0x0806
HEARD, UNHEARD, UNKNOWN = "heard", "unheard", "unknown"


def request(interface: str, sender: str, wanted: str) -> bytes:
    """An ARP request to everybody. From 0.0.0.0 it is a probe, from the address itself an announcement (RFC 5227)."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as link:
        link.bind((interface, 0))
        own: bytes = link.getsockname()[4]
    head = b"\xff" * 6 + own + bytes.fromhex("0806 0001 0800 06 04 0001")
    return head + own + socket.inet_aton(sender) + bytes(6) + socket.inet_aton(wanted)


def user_of(link: socket.socket, interface: str, address: str, port: int) -> str:
    """Why an address is not free, in words; empty when it is. A firewall does not keep a machine from answering ARP."""
    for _ in range(PROBES):
        link.send(request(interface, "0.0.0.0", address))
        end = time.monotonic() + PROBE_SECONDS
        while (left := end - time.monotonic()) > 0 and select.select([link], [], [], left)[0]:
            frame = link.recv(128)
            if frame[28:32] == socket.inet_aton(address):
                return f"{frame[22:28].hex(':')} answers ARP for it"
    # Where a router stands between all machines, no ARP of theirs comes here.
    try:
        socket.create_connection((address, port), ASK_SECONDS).close()
    except ConnectionRefusedError:
        pass
    except OSError:
        return ""
    return "a machine answers there"


def ip(*words: str) -> str:
    """Change an address; what went wrong, else nothing."""
    done = subprocess.run(["ip", "address", *words], capture_output=True, text=True, check=False)
    return (done.stderr.strip() or "ip failed") if done.returncode else ""


def lend(address: str, interface: str, own: str, port: int, word: str) -> dict[str, str]:
    """Have the address for LENT_SECONDS, unless somebody uses it.

    Returns:
        ``used`` or ``failed`` with the reason; neither when it was lent.
    """
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit(1))
    try:
        with ExitStack() as stack:
            link = stack.enter_context(socket.socket(socket.AF_PACKET, socket.SOCK_RAW))
            link.bind((interface, ARP))
            if used := user_of(link, interface, address, port):
                return {"used": used}
            where = (f"{address}/32", "dev", interface)
            if failed := ip("add", *where, "valid_lft", str(LIFETIME_SECONDS), "preferred_lft", "0"):
                return {"failed": failed}
            stack.callback(ip, "delete", *where)
            link.send(request(interface, address, address))
            # The control listens last, and ends first.
            _answer([stack.enter_context(socket.create_server((at, port))) for at in (address, own)], word)
    except OSError as error:
        return {"failed": str(error)}
    return {}


def _answer(listeners: list[socket.socket], word: str) -> None:
    end = time.monotonic() + LENT_SECONDS
    while (left := end - time.monotonic()) > 0:
        for listener in select.select(listeners, [], [], left)[0]:
            listener.setblocking(False)
            with suppress(OSError), listener.accept()[0] as connection:
                connection.send(word.encode())


def says(address: str, port: int, word: str) -> bool:
    """Whether the word is said at an address."""
    try:
        with socket.create_connection((address, port), ASK_SECONDS) as connection:
            return connection.recv(len(word)) == word.encode()
    except OSError:
        return False


def ask(address: str, own: str, port: int, word: str, is_over: Callable[[], bool] = lambda: False) -> dict[str, str]:
    """Ask for the lent address while the control answers; nothing is sent to it before.

    Returns:
        ``answer``: HEARD; UNHEARD when it was silent MISSES times between two answers of the control; else UNKNOWN.
    """
    end = time.monotonic() + PATIENCE_SECONDS
    while not says(own, port, word):
        if is_over() or time.monotonic() > end:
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
