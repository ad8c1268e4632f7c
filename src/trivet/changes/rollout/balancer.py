# SPDX-License-Identifier: GPL-3.0-or-later
"""Take a node out of an external load balancer and back in during a rollout.

Trivet cannot control the balancer. The balancer detects a drain through the health page, and its state is visible
only in where it sends connections. Each wait therefore lasts as long as its checks may take, and then until the
arriving connections confirm it. The controller opens test connections, since an idle shop has too few of its own.
"""

from __future__ import annotations

import select
import socket
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from typing import Any

from trivet.changes.rollout.services.gateway import CONNECTIONS_SECONDS, reload_proxy
from trivet.errors import ChangeHalted
from trivet.machines.remote import Nodes
from trivet.model import Balancer, Node
from trivet.node.specs.gateway import BALANCER_HEALTH_PAGE, BALANCER_HEALTH_PORT, BALANCER_PORTS

POLL_SECONDS = 2.0
TEST_CONNECTIONS = 3
"""Connections per port and poll: one for each node of a round-robin balancer."""
TEST_CONNECTION_SECONDS = 1.0
DOCS_PAGE = "docs/how-to/balancer.md"
HEALTH_PAGE = f"{BALANCER_HEALTH_PAGE.default} on port {BALANCER_HEALTH_PORT.default}"


def open_test_connections(addresses: Sequence[str]) -> set[str]:
    """Open test connections to a balancer without sending data, and return the ports that accepted one.

    All stay open at the same time, so that a least-connections balancer spreads them too.
    """
    with ExitStack() as stack:
        ports = {}
        for target in [(address, port) for address in addresses for port in BALANCER_PORTS] * TEST_CONNECTIONS:
            connection = stack.enter_context(socket.socket())
            connection.setblocking(False)
            connection.connect_ex(target)
            ports[connection] = str(target[1])
        time.sleep(TEST_CONNECTION_SECONDS)
        _, writable, _ = select.select([], list(ports), [], 0)
        return {ports[connection] for connection in writable if _is_connected(connection)}


def _is_connected(connection: socket.socket) -> bool:
    try:
        connection.getpeername()
    except OSError:
        return False
    return True


class BalancerMembership:
    """Waits for the balancer to stop or resume using a node. The gateway is drained with the other services."""

    def __init__(self, nodes: Nodes, balancer: Balancer, log: Callable[[str], None]) -> None:
        self._nodes = nodes
        self._addresses = balancer.addresses
        self._checks = balancer.checks
        self._log = log

    def check_others(self, node: Node) -> None:
        """Raise ChangeHalted unless the balancer sends traffic to all other nodes."""
        self._wait_used([other for other in self._nodes.environment.nodes if other.name != node.name])

    def leave(self, node: Node) -> None:
        """Wait until the balancer stops sending connections to a drained node and the open ones have closed."""
        stats = self._read_stats(node)
        if not stats["running"]:
            self._log("HAProxy is not running, so the balancer has no connections to this node")
            return
        checks = self._checks
        self._log(f"leaving the balancer: waiting {checks.notice_seconds} s, then until connections stop arriving")
        started = last_arrival = time.monotonic()
        while (now := time.monotonic()) < max(started + checks.notice_seconds, last_arrival + checks.quiet_seconds):
            if last_arrival > started + checks.notice_seconds + checks.quiet_seconds:
                raise ChangeHalted(
                    f"the balancer still sends connections to {node.name} {now - started:.0f} s after it was drained",
                    f"configure an HTTP check of {HEALTH_PAGE}, "
                    f"and set trivet_balancer_check_* to match it: {DOCS_PAGE}",
                )
            self._send_test_connections()
            before, stats = stats, self._read_stats(node)
            if _ports_with_arrivals(before, stats):
                last_arrival = time.monotonic()
        # The balancer keeps existing connections. After a reload, HAProxy closes each one with its next response.
        reload_proxy(self._nodes, node)
        if still_open := self._read_stats(node, CONNECTIONS_SECONDS)["connections"]:
            raise ChangeHalted(
                f"{still_open} connections from the balancer did not close within {CONNECTIONS_SECONDS} s"
            )

    def settle(self, node: Node) -> None:
        """Do nothing: behind a balancer, nodes do not forward traffic."""

    def come_home(self, home: Node) -> None:
        """Do nothing: behind a balancer, there is no gateway address to move."""

    def wait_back(self, node: Node) -> None:
        """Wait until the balancer uses the node again, so that draining the next node still leaves two."""
        self._log(f"rejoining the balancer: waiting {self._checks.notice_seconds} s, then until connections arrive")
        time.sleep(self._checks.notice_seconds)
        self._wait_used([node])

    def _wait_used(self, nodes: Sequence[Node]) -> None:
        """Wait until each node has received connections through every port of the balancer."""
        started = time.monotonic()
        stats = {node.name: self._read_stats(node) for node in nodes}
        used_ports: dict[str, set[str]] = {node.name: set() for node in nodes}
        ports: set[str] = set()
        while True:
            ports |= self._send_test_connections()
            for node in nodes:
                before, stats[node.name] = stats[node.name], self._read_stats(node)
                used_ports[node.name] |= _ports_with_arrivals(before, stats[node.name])
            unused = [name for name, node_ports in used_ports.items() if not (node_ports and node_ports >= ports)]
            if not unused:
                return
            if time.monotonic() - started > self._checks.notice_seconds:
                break
        if not ports and all(self._is_checked(stats[name]) for name in unused):
            self._log(
                "the balancer is unreachable from the controller and sent no traffic, "
                f"but its health checks reach {', '.join(unused)}"
            )
            return
        missing = " and ".join(sorted((ports - used_ports[unused[0]]) or map(str, BALANCER_PORTS), key=int))
        raise ChangeHalted(
            f"the balancer sent {unused[0]} no connection on port {missing} for {self._checks.notice_seconds} s",
            f"check its targets and trivet_balancer_networks; it must use all nodes (round robin): {DOCS_PAGE}",
        )

    def _is_checked(self, stats: dict[str, Any]) -> bool:
        return stats["checked_seconds"] is not None and stats["checked_seconds"] <= self._checks.notice_seconds

    def _send_test_connections(self) -> set[str]:
        ports = open_test_connections(self._addresses)
        time.sleep(POLL_SECONDS - TEST_CONNECTION_SECONDS)
        return ports

    def _read_stats(self, node: Node, wait: int = 0) -> dict[str, Any]:
        return self._nodes.agent(node, "gateway", "balancer", "--wait", str(wait), timeout=wait + 30)


def _ports_with_arrivals(before: dict[str, Any], after: dict[str, Any]) -> set[str]:
    """Return the ports that received connections between two polls. A reload resets HAProxy's counters."""
    return {port for port, count in after["arrived"].items() if count and count != before["arrived"].get(port)}
