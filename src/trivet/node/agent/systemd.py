# SPDX-License-Identifier: GPL-3.0-or-later
"""sd_notify and the systemd watchdog."""

from __future__ import annotations

import os
import socket


def notify(message: str) -> None:
    """Send an sd_notify message. Do nothing without ``NOTIFY_SOCKET``."""
    path = os.environ.get("NOTIFY_SOCKET")
    if not path:
        return
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_CLOEXEC) as connection:
        connection.connect(f"\0{path[1:]}" if path.startswith("@") else path)
        connection.sendall(message.encode())


def watchdog_seconds() -> float:
    """Return the keep-alive interval: half of the watchdog timeout, or 0 without a watchdog."""
    return int(os.environ.get("WATCHDOG_USEC", "0")) / 2_000_000
