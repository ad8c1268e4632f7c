# SPDX-License-Identifier: GPL-3.0-or-later
"""`relay.py BRIDGE PORT HARDWARE_ADDRESS TAP TABLE MILLISECONDS SECONDS`: delay a node's outgoing packets.

For kernels without sch_netem. An nftables netdev rule forwards frames from the node's bridge port to a TAP device, and
this program writes them back to the bridge after the delay. It returns once the delay is active. A background process
relays until the device is deleted or SECONDS have passed, and then removes the rule.

Run as a script; uses only the standard library.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import select
import struct
import subprocess
import sys
import time
from collections import deque

TUNSETIFF = 0x400454CA
IFF_TAP = 0x0002
IFF_NO_PI = 0x1000
MAX_FRAME_BYTES = 65536
MAX_QUEUED_FRAMES = 100_000
"""Frames beyond this many are dropped, as by a full queue."""


def open_tap(name: str) -> int:
    """Create a TAP device that exists as long as the returned file descriptor is open."""
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TAP | IFF_NO_PI))
    return device


def attach_tap(bridge: str, port: str, address: str, tap: str, table: str) -> None:
    """Insert the TAP device between the port and its bridge, in one direction."""
    run("ip", "link", "set", tap, "master", bridge, "up")
    # The bridge must never send to the TAP device, and must keep the node's address on its real port.
    disabled_options = ("learning", "flood", "mcast_flood", "bcast_flood")
    run("bridge", "link", "set", "dev", tap, *(word for option in disabled_options for word in (option, "off")))
    run("bridge", "fdb", "replace", address, "dev", port, "master", "static")
    chain = f'chain ingress {{ type filter hook ingress device "{port}" priority 0; fwd to "{tap}"; }}'
    run("nft", f"table netdev {table} {{ {chain}; }}")


def relay(device: int, delay: float, deadline: float) -> None:
    """Write each frame back after the delay, in order, until the device is deleted or the deadline passes."""
    waiting: deque[tuple[float, bytes]] = deque()
    while (now := time.monotonic()) < deadline:
        while waiting and waiting[0][0] <= now:
            frame = waiting.popleft()[1]
            with contextlib.suppress(BlockingIOError):
                os.write(device, frame)
        timeout = min(1.0, waiting[0][0] - now) if waiting else 1.0
        if not select.select([device], [], [], max(0.0, timeout))[0]:
            continue
        with contextlib.suppress(BlockingIOError):
            while len(waiting) < MAX_QUEUED_FRAMES:
                waiting.append((time.monotonic() + delay, os.read(device, MAX_FRAME_BYTES)))


def run(*command: str) -> None:
    subprocess.run(command, check=True, timeout=10, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)


def main(bridge: str, port: str, address: str, tap: str, table: str, milliseconds: str, seconds: str) -> None:
    """Set up the relay and fork into the background."""
    device = open_tap(tap)
    attach_tap(bridge, port, address, tap, table)
    if os.fork():
        os._exit(0)
    os.setsid()
    null = os.open(os.devnull, os.O_RDWR)
    for descriptor in (0, 1, 2):
        os.dup2(null, descriptor)
    try:
        with contextlib.suppress(OSError):  # the device was removed: the delay is over
            relay(device, float(milliseconds) / 1000, time.monotonic() + float(seconds))
    finally:
        subprocess.run(["nft", "delete", "table", "netdev", table], check=False, timeout=10)


if __name__ == "__main__":
    main(*sys.argv[1:])
