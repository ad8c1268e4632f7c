# SPDX-License-Identifier: GPL-3.0-or-later
"""The input of the health rules: the facts of all nodes, and the desired state."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.health.facts import ClusterFacts, Drain, Flag, LeaseMode, NodeFacts, ServiceFacts, Unreachable, Vote
from trivet.node.health.findings import Finding, State
from trivet.node.specs.service_spec import SettingValues

TRANSITIONAL_STATES = ("activating", "reloading", "deactivating")
"""Transitional states of a systemd unit."""
NOT_RUNNING = ("inactive", "failed", "masked")
"""States of a systemd unit without a process."""


@dataclass(frozen=True)
class Cluster:
    """The desired state and the collected facts. All methods are pure."""

    expectation: DesiredState
    facts: ClusterFacts

    @property
    def terms(self) -> SettingValues:
        return self.expectation.terms

    def members(self) -> Iterator[tuple[str, NodeFacts]]:
        """Yield the service nodes that responded, in order."""
        return self._responding(self.expectation.nodes)

    def machines(self) -> Iterator[tuple[str, NodeFacts]]:
        """Yield the service nodes that responded, then the web nodes."""
        return self._responding(self.expectation.machines)

    def _responding(self, nodes: Iterable[ExpectedNode]) -> Iterator[tuple[str, NodeFacts]]:
        for node in nodes:
            facts = self.facts.get(node.name)
            if isinstance(facts, NodeFacts):
                yield node.name, facts

    def unreachable(self) -> dict[str, Unreachable]:
        by_name = {
            node.name: self.facts.get(node.name, Unreachable("it was not queried"))
            for node in self.expectation.machines
        }
        return {name: facts for name, facts in by_name.items() if isinstance(facts, Unreachable)}

    def drain(self, service: str, node: str) -> Drain | None:
        facts = self.facts.get(node)
        return facts.drained(service) if isinstance(facts, NodeFacts) else None

    def drained(self, service: str) -> frozenset[str]:
        return frozenset(name for name, _ in self.members() if self.drain(service, name))

    def _votes(self) -> Iterator[Vote]:
        return (facts.host.vote for _, facts in self.members() if facts.host.vote)

    def lease_of(self, owner: str) -> Vote | None:
        return next((vote for vote in self._votes() if vote.owner == owner), None)

    def describe_flag(self, flag: Flag, effect: str) -> tuple[str, str | None]:
        """Describe a flag. Also return the cleanup command if the flag appears to be stale.

        Args:
            effect: What the flag does, such as ``drained``.
        """
        description = f"{effect} by {flag.owner}"
        if isinstance(flag, Drain) and flag.reason:
            description += f": {flag.reason}"
        lease = self.lease_of(flag.owner)
        if lease is not None:
            return f"{description}, whose run holds the lease for: {lease.purpose}", None
        if flag.expires is not None:
            description += f", until {format_utc(flag.expires)}"
        if other := next((vote for vote in self._votes() if vote.mode == LeaseMode.HANDS_OFF), None):
            # A run that resumes a change takes over the previous run's flags.
            return f"{description}; {other.owner} holds the lease now, for: {other.purpose}", None
        return f"{description}; no run of that owner holds the lease", self.clean_command

    @property
    def clean_command(self) -> str:
        return f"trivet lock clean {self.expectation.argument}"

    def absence(self, service: str, absent: frozenset[str], transitioning: frozenset[str]) -> State:
        """Return the state of a service whose cluster is missing the ``absent`` nodes.

        It is busy if each of them is drained or ``transitioning``. Otherwise, or if none is named, it is broken.
        """
        return State.BUSY if absent and absent <= self.drained(service) | transitioning else State.BROKEN

    def on(self, node: str, command: str) -> str:
        """Return a shell command that runs ``command`` on a node."""
        return f"{self.expectation.shell_of(node)} {command}"

    def logs(self, node: str, unit: str) -> str:
        return self.on(node, f"journalctl -u {unit} -n 50 --no-pager")

    def unit(self, service: str, node: str, unit: str, state: str) -> Finding | None:
        """Return a finding for a unit that is not active, or None."""
        if state == "active":
            return None
        health = State.UNKNOWN if state == "unknown" else State.BROKEN
        if state in TRANSITIONAL_STATES:
            health = State.BUSY
        return Finding(service, node, health, f"{unit} is {state}", self.logs(node, unit))

    def unresponsive_finding(
        self, service: str, node: str, facts: ServiceFacts, unit: str, state: str
    ) -> Finding | None:
        """Return a finding for a service that did not respond, or None.

        Args:
            state: The state of the systemd unit ``unit``, or ``unknown`` if it was not collected.
        """
        if facts.error is None:
            return None
        if state in TRANSITIONAL_STATES:
            return Finding(service, node, State.BUSY, f"{unit} is {state}", self.logs(node, unit))
        if facts.down or state in NOT_RUNNING:
            suffix = f" (unit {state})" if state != "unknown" else ""
            reason = f"{unit} is not running{suffix}: {facts.error}"
            return Finding(service, node, State.BROKEN, reason, self.logs(node, unit))
        return Finding(service, node, State.UNKNOWN, f"not responding: {facts.error}", self.logs(node, unit))


def format_utc(timestamp: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(timestamp))


@dataclass(frozen=True)
class Rules:
    """A service's health rules. ``findings`` yields problems and notes, and is pure."""

    findings: Callable[[Cluster], Iterator[Finding]]


def join_names(names: Iterable[str]) -> str:
    return ", ".join(sorted(set(names)))


def format_count(count: int, noun: str) -> str:
    """Format a count: ``1 shard``, ``2 shards``."""
    return f"{count} {noun}" if count == 1 else f"{count} {noun}s"
