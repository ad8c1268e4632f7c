# SPDX-License-Identifier: GPL-3.0-or-later
"""Move gateway addresses between nodes without dropping connections.

:mod:`trivet.node.services.gateway.command` explains the procedure and implements the node's side.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from functools import partial

from trivet.changes.rollout.background import run_in_background
from trivet.changes.rollout.service_hooks import ServiceHooks
from trivet.errors import ChangeHalted, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Node

# Must exceed HAProxy's idle timeout for clients; a test checks this.
CONNECTIONS_SECONDS = 50
# Covers the new holder's repeated gratuitous ARP: the gateway role sets vrrp_garp_master_delay to 1 s.
ANNOUNCED_SECONDS = 1.5
# Longer than a move, but limited so that a killed runner's rule does not keep forwarding to a dead node.
FORWARD_SECONDS = 120


def reload_proxy(nodes: Nodes, node: Node) -> None:
    """Reload a node's HAProxy, which then closes each keep-alive connection after its next response."""
    result = nodes.run(node, ["systemctl", "reload", "haproxy"], timeout=60)
    if result.code != 0:
        raise RemoteError(f"{node.name}: HAProxy could not be reloaded: {result.error}")


class GatewayMove:
    """Moves an environment's gateway addresses. ``owner`` is recorded with every forwarding rule and release."""

    def __init__(self, nodes: Nodes, owner: str, log: Callable[[str], None]) -> None:
        self._nodes = nodes
        self._owner = owner
        self._log = log
        self._cleanups: dict[str, list[Future[None]]] = {}

    def check_others(self, node: Node) -> None:
        """Do nothing: the next holder is checked when an address moves."""

    def leave(self, node: Node) -> None:
        """Move every gateway address that a node holds to the next node in ring order."""
        ring = self._nodes.environment.nodes
        for address in self._nodes.agent(node, "gateway", "held")["held"]:
            self.move(address, node, ring[node.node_id % len(ring)])

    def wait_back(self, node: Node) -> None:
        """Do nothing: a node receives traffic as soon as it holds its address."""

    def bring_home(self) -> None:
        """Move every gateway address back to the node that normally holds it."""
        for home in self._nodes.environment.nodes:
            self.come_home(home)

    def come_home(self, home: Node) -> None:
        """Move the address of ``home`` back to that node if necessary, and remove all forwarding rules for it.

        Raises:
            ChangeHalted: the address did not move.
            RemoteError: a node is unreachable. If it was so from the start, nothing was moved.
        """
        environment = self._nodes.environment
        address = environment.gateways[home.node_id - 1]
        states = self._nodes.agents(environment.nodes, "gateway", "held")
        holders = [node for node in environment.nodes if address in states[node.name]["held"]]
        if len(holders) != 1:
            names = ", ".join(node.name for node in holders) or "no node"
            raise ChangeHalted(f"gateway address {address} is held by {names}; exactly one node must hold it")
        # Clean up after an interrupted run.
        self._allow(address, [node for node in environment.nodes if address in states[node.name]["releases"]])
        forwarding = {node.name: node for node in environment.nodes if address in states[node.name]["forwards"]}
        if holders[0].name != home.name:
            self.move(address, holders[0], home)
            forwarding[holders[0].name] = holders[0]
        for node in forwarding.values():
            self.settle(node)

    def move(self, address: str, old: Node, new: Node) -> None:
        """Move an address. If this fails before the address has moved, the old holder keeps the new connections.

        The old holder forwards for another ANNOUNCED_SECONDS, for peers with stale ARP entries. Call :meth:`settle`
        to wait for that to end.

        Raises:
            ChangeHalted: the address did not move.
        """
        self._log(f"moving {address} from {old.name} to {new.name}")
        # Use sessions to avoid starting an agent for each of about a dozen commands.
        with self._nodes.sessions(self._nodes.environment.nodes, "gateway"):
            self._move(address, old, new)

    def _move(self, address: str, old: Node, new: Node) -> None:
        others = [node for node in self._nodes.environment.nodes if node.name not in (old.name, new.name)]
        agent = self._nodes.agent
        try:
            agent(new, "gateway", "allow", address)
            agent(
                old,
                "gateway",
                "forward",
                address,
                new.address,
                "--owner",
                self._owner,
                "--expires",
                str(FORWARD_SECONDS),
            )
            reload_proxy(self._nodes, old)
            self._wait_for_connections(address, old)
            for other in others:
                agent(other, "gateway", "release", address, "--owner", self._owner)
        except RemoteError as error:
            self._undo_move(address, old, new, others)
            raise ChangeHalted(f"gateway address {address} stays on {old.name}: {error.message}") from error
        try:
            agent(old, "gateway", "release", address, "--owner", self._owner)
            agent(new, "gateway", "take", address)
        except RemoteError as error:
            raise ChangeHalted(f"gateway address {address} did not move to {new.name}: {error.message}") from error
        finally:
            # Whatever happened, every node must be eligible for the address at the next failover.
            moved = time.monotonic()
            self._allow(address, [old, *others])
        # Remove the forwarding rule on time, even if the runner is waiting for something else.
        cleanup = run_in_background(partial(self._end_forwarding, old, address, moved + ANNOUNCED_SECONDS))
        self._cleanups.setdefault(old.name, []).append(cleanup)

    def settle(self, node: Node) -> None:
        """Wait until a node has no forwarding rules, including any left by an earlier run."""
        for cleanup in self._cleanups.pop(node.name, []):
            cleanup.result()
        self._end_forwarding(node, "all", time.monotonic())

    def _end_forwarding(self, node: Node, address: str, due: float) -> None:
        """Remove a forwarding rule at time ``due``. If the node still holds the address, forwarded connections go on.

        Addresses are handled separately, since another address of the node may be moving at the same time.
        """
        time.sleep(max(0.0, due - time.monotonic()))
        self._nodes.agent(node, "gateway", "end", address)

    def _allow(self, address: str, nodes: list[Node]) -> None:
        """Make nodes eligible for the address again. If this fails, the release flag expires by itself."""
        for node in nodes:
            with suppress(RemoteError):
                self._nodes.agent(node, "gateway", "allow", address)

    def _wait_for_connections(self, address: str, node: Node) -> None:
        """Wait until the node has no connections to the address, since moving it would drop them."""
        seconds = CONNECTIONS_SECONDS
        response = self._nodes.agent(
            node, "gateway", "connections", address, "--wait", str(seconds), timeout=seconds + 15
        )
        if response["connections"]:
            raise RemoteError(
                f"{node.name}: {response['connections']} connections to {address} did not close within {seconds} s"
            )

    def _undo_move(self, address: str, old: Node, new: Node, others: list[Node]) -> None:
        """Undo a failed move. Rules that cannot be removed now expire by themselves."""
        self._allow(address, others)
        try:
            self._nodes.agent(old, "gateway", "retain", address)
            reload_proxy(self._nodes, new)
            self._wait_for_connections(address, new)
            self._nodes.agent(old, "gateway", "clear", address)
        except RemoteError as error:
            self._log(f"the forwarding rules for {address} remain until they expire: {error.message}")


HOOKS = ServiceHooks()
"""Empty, because moving the gateway is a separate rollout step."""
