# SPDX-License-Identifier: GPL-3.0-or-later
"""The state of the targets of a lab's load balancer."""

from __future__ import annotations

from tests.failures.commands import incus
from trivet.node.specs.gateway import HAPROXY_SOCKET

STATES = f"""import socket
ask = socket.socket(socket.AF_UNIX)
ask.connect("{HAPROXY_SOCKET.default}")
ask.sendall(b"show stat -1 4 -1\\n")
print(*(line.split(",")[17] for line in ask.makefile() if line.startswith("port_")), sep="\\n")
"""


def nodes_up(lab: str) -> int:
    """Return how many nodes the balancer reports as up, on the port that has the fewest."""
    states = incus("exec", f"{lab}-balancer", "--", "python3", "-c", STATES).splitlines()
    count = len(states) // 2
    return min(sum(state.startswith("UP") for state in port) for port in (states[:count], states[count:]))
