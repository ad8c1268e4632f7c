# SPDX-License-Identifier: GPL-3.0-or-later
"""A node's turn behind a load balancer: it leaves in time, and is back before the next one leaves.

Nobody can tell the balancer anything. It learns of a drained gateway by the health page, and what it has learnt shows
only in where it sends connections. So each wait has two parts: as long as its checks may take, and until the
connections that arrive agree. Some are opened from here for that: a shop at night has too few of its own.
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

LOOK_SECONDS = 2.0
KNOCKS = 3
"""Connections to each port at each look: one for every node, where the balancer takes them in turn."""
KNOCK_SECONDS = 1.0
HOW = "docs/how-to/balancer.md"
PAGE = f"{BALANCER_HEALTH_PAGE.default} on port {BALANCER_HEALTH_PORT.default}"


def knock(addresses: Sequence[str]) -> set[str]:
    """Open some connections to a balancer and send nothing; the ports that took one.

    All are open at once and for a while, for a balancer that chooses the node with the fewest.
    """
    with ExitStack() as stack:
        ports = {}
        for target in [(address, port) for address in addresses for port in BALANCER_PORTS] * KNOCKS:
            connection = stack.enter_context(socket.socket())
            connection.setblocking(False)
            connection.connect_ex(target)
            ports[connection] = str(target[1])
        time.sleep(KNOCK_SECONDS)
        _, ended, _ = select.select([], list(ports), [], 0)
        return {ports[connection] for connection in ended if _is_connected(connection)}


def _is_connected(connection: socket.socket) -> bool:
    try:
        connection.getpeername()
    except OSError:
        return False
    return True


class BalancerTurn:
    """Takes nodes out of a balancer and back. Their gateway is drained with their other services."""

    def __init__(self, nodes: Nodes, balancer: Balancer, tell: Callable[[str], None]) -> None:
        self._nodes = nodes
        self._addresses = balancer.addresses
        self._checks = balancer.checks
        self._tell = tell

    def check_others(self, node: Node) -> None:
        """See that the balancer sends customers to the other nodes, before one is drained.

        Raises:
            TrivetError: it does not.
        """
        self._wait_used([other for other in self._nodes.environment.nodes if other.name != node.name])

    def leave(self, node: Node) -> None:
        """Wait until the balancer sends a drained node nothing any more, and until what it has sent is over.

        Raises:
            TrivetError: it goes on, or connections stay.
        """
        seen = self._ask(node)
        if not seen["running"]:
            self._tell("its HAProxy does not run: the balancer has no connection to it")
            return
        checks = self._checks
        self._tell(f"leaving the balancer: {checks.notice_seconds} s, and until no connection comes")
        began = last = time.monotonic()
        while (now := time.monotonic()) < max(began + checks.notice_seconds, last + checks.quiet_seconds):
            if last > began + checks.notice_seconds + checks.quiet_seconds:
                raise ChangeHalted(
                    f"the balancer still sends connections to {node.name}, {now - began:.0f} s after its drain",
                    f"have it check {PAGE} by HTTP, and set trivet_balancer_check_* to what it does: {HOW}",
                )
            self._knock()
            before, seen = seen, self._ask(node)
            if _came(before, seen):
                last = time.monotonic()
        # A balancer leaves open connections where they are. The replaced process ends each with its next response.
        reload_proxy(self._nodes, node)
        if left := self._ask(node, CONNECTIONS_SECONDS)["connections"]:
            raise ChangeHalted(f"{left} connections of the balancer did not end within {CONNECTIONS_SECONDS} s")

    def settle(self, node: Node) -> None:
        """Nothing goes by way of a node here."""

    def come_home(self, home: Node) -> None:
        """Nothing moves: the balancer takes a node back that is not drained any more."""

    def wait_back(self, node: Node) -> None:
        """Wait until the balancer sends customers to a node again, or the next one would leave it a single one.

        Raises:
            TrivetError: it does not.
        """
        self._tell(f"coming back into the balancer: {self._checks.notice_seconds} s, and until connections arrive")
        time.sleep(self._checks.notice_seconds)
        self._wait_used([node])

    def _wait_used(self, nodes: Sequence[Node]) -> None:
        """Wait until connections have come to each of these nodes, by every port of the balancer."""
        began = time.monotonic()
        seen = {node.name: self._ask(node) for node in nodes}
        came: dict[str, set[str]] = {node.name: set() for node in nodes}
        ports: set[str] = set()
        while True:
            ports |= self._knock()
            for node in nodes:
                before, seen[node.name] = seen[node.name], self._ask(node)
                came[node.name] |= _came(before, seen[node.name])
            unused = [name for name, by in came.items() if not (by and by >= ports)]
            if not unused:
                return
            if time.monotonic() - began > self._checks.notice_seconds:
                break
        if not ports and all(self._is_checked(seen[name]) for name in unused):
            self._tell(f"the balancer is not reached from here, and no customer came; it checks {', '.join(unused)}")
            return
        missing = " and ".join(sorted((ports - came[unused[0]]) or map(str, BALANCER_PORTS), key=int))
        raise ChangeHalted(
            f"the balancer has sent {unused[0]} no connection of port {missing} for {self._checks.notice_seconds} s",
            f"look at its targets and at trivet_balancer_networks; it must take the nodes in turn: {HOW}",
        )

    def _is_checked(self, seen: dict[str, Any]) -> bool:
        return seen["checked_seconds"] is not None and seen["checked_seconds"] <= self._checks.notice_seconds

    def _knock(self) -> set[str]:
        ports = knock(self._addresses)
        time.sleep(LOOK_SECONDS - KNOCK_SECONDS)
        return ports

    def _ask(self, node: Node, wait: int = 0) -> dict[str, Any]:
        return self._nodes.agent(node, "gateway", "balancer", "--wait", str(wait), timeout=wait + 30)


def _came(before: dict[str, Any], after: dict[str, Any]) -> set[str]:
    """The ports by which connections came between two looks. After a reload HAProxy counts from 0."""
    return {port for port, count in after["arrived"].items() if count and count != before["arrived"].get(port)}
