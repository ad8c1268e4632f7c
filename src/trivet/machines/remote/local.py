# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect a node that is the controller itself."""

from __future__ import annotations

import ipaddress
import socket

from trivet.model import Node


def is_this_machine(node: Node) -> bool:
    """Return whether an interface of this machine has the node's address. A loopback address does not count."""
    if ipaddress.ip_address(node.address).is_loopback:
        return False
    # Sends nothing: it only makes the kernel choose a source address, which for a local address is that address.
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            probe.connect((node.address, 9))
        except OSError:
            return False
        return bool(probe.getsockname()[0] == node.address)
