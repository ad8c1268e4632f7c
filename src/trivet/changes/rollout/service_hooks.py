# SPDX-License-Identifier: GPL-3.0-or-later
"""The hooks through which services take part in a node update, and the order in which they run.

Each service defines its :class:`ServiceHooks` in :mod:`trivet.changes.rollout.services`.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.priorities import CorePriorities
from trivet.errors import ChangeHalted, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.node.specs.debian import Release
from trivet.text import abbreviate

SWITCHOVER_SERVICES = ("database", "redis")
"""Services whose roles move off the node, in order."""
DRAIN_SERVICES = ("backup", "search", "rabbitmq")
"""Run after the drain flags are set and before waiting for requests in flight."""
CLOSE_IDLE_SERVICES = ("database", "redis")
"""Run if connections to the drained node do not close by themselves."""
BEFORE_STOP_SERVICES = ("redis", "search")
"""Run after the node stops forwarding traffic, just before its services stop."""
LATE_SERVICES = ("search",)
"""Services that start slowly and stay drained when the node returns. Stabilization warms up and undrains them."""
CATCH_UP_SERVICES = ("files", "rabbitmq")
"""Run repeatedly during the readiness check."""
AFTER_UNDRAIN_SERVICES = ("database", "rabbitmq")
"""Run once every proxy uses the node again."""
LOOK_AHEAD_SERVICES = ("database",)
"""Run after the node's services start, to prepare the updates of the other nodes."""
UNDO_SERVICES = ("search", "rabbitmq")
"""Run when the drain of an untouched node is undone."""

# A whole hold must be shorter than the agents' automatic release, which in turn is shorter than client timeouts.
IN_FLIGHT_SECONDS = 4.0
# Renewed during the readiness check. A killed runner's drain expires after this time.
DRAIN_EXPIRES_SECONDS = 3600
# Long enough for a typical cron statement. Connections are not held while clients are watched.
WATCH_SECONDS = 30.0
# The part of IN_FLIGHT_SECONDS spent closing idle connections. The rest is for requests in flight.
CLOSE_SECONDS = 3.0
MIN_IN_FLIGHT_SECONDS = 1.0
SWITCHOVER_ATTEMPTS = 3
"""Attempts at a switchover that finds connections in flight. Clients are watched again before each one."""
IDLE_WAIT_SECONDS = 20.0
"""How long to wait for busy connections to a drained node to become idle."""

LogFunction = Callable[[str], None]
Result = TypeVar("Result")


class ConnectionsInFlight(ChangeHalted):
    """Connections did not finish during a hold. Nothing was changed."""


@dataclass(frozen=True)
class ClientCommands:
    """Builds the agent commands that inspect and close a service's client connections."""

    service: str
    """The agent command, such as ``database``."""
    arguments: tuple[str, ...] = ()
    """Arguments after the subcommand, such as an instance name."""

    def watch(self, seconds: float) -> tuple[str, ...]:
        """Return the command that lists persistent clients and those that a switchover would disrupt."""
        return (self.service, "clients", *self.arguments, "--watch", str(seconds))

    def close(self, newest: int, seconds: float) -> tuple[str, ...]:
        """Return the command that closes idle connections with an id up to ``newest``."""
        return (self.service, "close", *self.arguments, "--up-to", str(newest), "--wait", str(seconds))


class NodeContext:
    """The node being updated, with the helpers that service hooks use. ``owner`` is recorded with every flag."""

    def __init__(
        self,
        environment: Environment,
        nodes: Nodes,
        node: Node,
        owner: str,
        tell: LogFunction,
        priorities: CorePriorities,
    ) -> None:
        self.environment = environment
        self.nodes = nodes
        self.node = node
        self.owner = owner
        self.tell = tell
        self.others = [other for other in environment.nodes if other.name != node.name]
        self.status_command = f"trivet status {environment.label}"
        self._priorities = priorities

    def agent(self, *arguments: str, timeout: float = 30.0) -> dict[str, Any]:
        return self.nodes.agent(self.node, *arguments, timeout=timeout)

    def try_agent(self, prefix: str, *arguments: str, timeout: float) -> dict[str, Any] | None:
        """Like :meth:`agent`, but log a failure after ``prefix`` and return None."""
        try:
            return self.agent(*arguments, timeout=timeout)
        except RemoteError as error:
            self.tell(f"{prefix}: {error.message}")
            return None

    def every_agent(self, *arguments: str, timeout: float = 30.0) -> dict[str, dict[str, Any]]:
        """Run an agent command on every node that has an HAProxy, including web nodes."""
        return self.nodes.agents(self.environment.proxies, *arguments, timeout=timeout)

    def reachable_agents(self, *arguments: str, timeout: float = 30.0) -> dict[str, dict[str, Any]]:
        """Like :meth:`every_agent`, but skip other nodes that fail. Raise RemoteError if this node fails."""

        def query(node: Node) -> tuple[str, dict[str, Any] | None]:
            try:
                return node.name, self.nodes.agent(node, *arguments, timeout=timeout)
            except RemoteError:
                if node.name == self.node.name:
                    raise
                return node.name, None

        responses = self.nodes.in_parallel(query, self.environment.proxies)
        return {name: response for name, response in responses if response is not None}

    def switch_over_safely(self, clients: ClientCommands, switch_over: Callable[[int], Result]) -> Result:
        """Run a switchover unless it would disrupt a client, retrying if connections are still in flight.

        Persistent clients, such as crons and queue consumers, must first be seen idle outside a transaction. They can
        then be closed while new connections are held. A request that outlasts the hold ends before the next attempt.

        Args:
            switch_over: called with the highest connection id that may be closed, or 0 for none.

        Raises:
            ChangeHalted: a client would be disrupted, or every attempt found connections in flight.
        """
        for _ in range(SWITCHOVER_ATTEMPTS - 1):
            try:
                return switch_over(self.wait_for_idle_clients(clients))
            except ConnectionsInFlight as halted:
                self.tell(f"{halted.message}; nothing was changed, retrying")
        return switch_over(self.wait_for_idle_clients(clients))

    def wait_for_idle_clients(self, clients: ClientCommands) -> int:
        """Wait until every client has disconnected or been idle outside a transaction.

        Queue consumers that hold a lock are stopped, as they are before a deploy.

        Returns:
            The highest id of the remaining connections, or 0 if there are none.

        Raises:
            ChangeHalted: some clients never became idle.
        """
        response = self.agent(*clients.watch(WATCH_SECONDS), timeout=WATCH_SECONDS + 30)
        blocking, singletons = response["kept"], response["singletons"]
        if singletons and not blocking and not self._stop_consumers():
            blocking = singletons
        if blocking:
            raise ChangeHalted(
                f"changing {self.node.name} would disconnect {clients_text(blocking)} "
                f"(watched for {WATCH_SECONDS:.0f} s); "
                "the node is unchanged: stop these clients, or wait until they finish",
                self.status_command,
            )
        if response["staying"]:
            self.tell(f"{response['staying']} idle connections remain open until the server closes them")
        return int(response["newest"])

    def _stop_consumers(self) -> int:
        """Stop the queue consumers on all nodes and return their number. They restart automatically."""
        responses = self.every_agent("release", "end-consumers")
        if ended := sum(int(response["ended"]) for response in responses.values()):
            self.tell(f"restarting {ended} queue consumers to release their database locks")
        return ended

    def let_go(self, clients: ClientCommands) -> None:
        """Close idle connections to the drained node. Clients with a lock or transaction are left to finish."""
        response = self.agent(*clients.watch(IDLE_WAIT_SECONDS), timeout=IDLE_WAIT_SECONDS + 30)
        if blocking := response["kept"]:
            self.tell(f"waiting for {clients_text(blocking)}")
        if response["singletons"]:
            self._stop_consumers()
        if response["staying"]:
            self.agent(*clients.close(response["newest"], CLOSE_SECONDS))

    def held(self, backend: str, swap: Callable[[], str], clients: ClientCommands, newest: int) -> str:
        """Hold new connections on every proxy, wait for those in flight, call ``swap``, and always release the hold.

        Args:
            swap: performs the switchover and returns the comma-separated servers to use, which this method returns.
            clients: commands for the clients of the old server.
            newest: the highest connection id that may be closed, or 0 for none.

        Raises:
            ConnectionsInFlight: connections did not finish in time, so ``swap`` was not called.
        """
        started = time.monotonic()
        ready = ",".join(node.name for node in self.environment.nodes)
        with self._priorities.normal_runner_priority():
            try:
                in_flight = self._hold(backend, clients, newest)
                if not in_flight:
                    ready = swap()
            finally:
                responses = self.every_agent("proxy", "release", backend, "--ready", ready)
        if in_flight:
            raise ConnectionsInFlight(
                f"{in_flight} connections to {backend} did not finish within {IN_FLIGHT_SECONDS:.0f} s"
                f"{self._clients_suffix(clients)}",
                self.status_command,
            )
        unsettled = [name for name, response in responses.items() if not response["settled"]]
        if unsettled:
            raise ChangeHalted(f"HAProxy on {', '.join(unsettled)} does not use {ready} as the server for {backend}")
        self.tell(f"{backend} held for {(time.monotonic() - started) * 1000:.0f} ms")
        return ready

    def _hold(self, backend: str, clients: ClientCommands, newest: int) -> int:
        """Hold a backend on every proxy and return how many connections to this node are in flight after the wait.

        A persistent client may be connected to a node that was the writer earlier. The switchover does not affect it.
        """
        seconds = IN_FLIGHT_SECONDS
        if newest:
            # Hold first, so that closed clients wait when they reconnect.
            self.every_agent("proxy", "hold", backend)
            started = time.monotonic()
            self.agent(*clients.close(newest, CLOSE_SECONDS))
            seconds = max(MIN_IN_FLIGHT_SECONDS, IN_FLIGHT_SECONDS - (time.monotonic() - started))
        arguments = ("proxy", "hold", backend, "--wait", str(round(seconds, 3)))
        responses = self.every_agent(*arguments, timeout=seconds + 15)
        # Older agents report only the total.
        return sum(
            int(response["by_server"].get(self.node.name, 0) if "by_server" in response else response["in_flight"])
            for response in responses.values()
        )

    def _clients_suffix(self, clients: ClientCommands) -> str:
        try:
            connected = self.agent(*clients.watch(0))["present"]
        except RemoteError:
            return ""
        return f": {clients_text(connected)}" if connected else ""


def clients_text(descriptions: Sequence[str]) -> str:
    return abbreviate(descriptions, "; ")


@dataclass(frozen=True)
class Upgrade:
    """A Debian upgrade of an environment, during which its nodes run a mix of both releases."""

    environment: Environment
    before: Release
    after: Release
    php_packages: frozenset[str] = frozenset()
    """Packages that the retained application releases need, such as ``php8.2-gmp``."""


def _no_op(_context: NodeContext) -> None:
    pass


def _no_upgrade_issues(_upgrade: Upgrade) -> Iterable[Refusal | str]:
    return ()


Hook = Callable[[NodeContext], None]
UpgradeCheck = Callable[[Upgrade], Iterable[Refusal | str]]


@dataclass(frozen=True, kw_only=True)
class ServiceHooks:
    """A service's hooks in a node update. A hook that raises TrivetError halts the rollout.

    Attributes:
        sessions: agent commands that need an open session while connections are held.
        hand_over: moves the service's roles to another node.
        drain: does whatever the drain needs besides the flag.
        drained_in: backends in which the node must become idle.
        let_go: closes idle connections that keep the node from becoming idle.
        before_stop: moves away whatever must not be on the node when it stops.
        warm: warms up the service. The health check decides whether it is ready.
        catch_up: triggers replication of what the node missed.
        used_in: backends in which every proxy must use the node again.
        used: runs once they do.
        look_ahead: speeds up the next node's update. Must not change anything or fail.
        undo: reverts ``drain`` on an untouched node.
        judge_upgrade: yields a refusal if the service's old and new versions cannot run together, or a warning
            string. Has no side effects.
    """

    sessions: tuple[str, ...] = ()
    hand_over: Hook = _no_op
    drain: Hook = _no_op
    drained_in: tuple[str, ...] = ()
    let_go: Hook = _no_op
    before_stop: Hook = _no_op
    warm: Hook = _no_op
    catch_up: Hook = _no_op
    used_in: tuple[str, ...] = ()
    used: Hook = _no_op
    look_ahead: Hook = _no_op
    undo: Hook = _no_op
    judge_upgrade: UpgradeCheck = _no_upgrade_issues
