# SPDX-License-Identifier: GPL-3.0-or-later
"""The definition of a chaos scenario, and the interface through which it injects faults."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Protocol

from trivet.node.specs.service_spec import SettingValues


class Where(StrEnum):
    """Selects a scenario's target nodes by their roles at its start."""

    QUIET = "the node that holds fewest roles"
    WRITER = "the database writer"
    READER = "a node that is not the database writer"
    CACHE_PRIMARY = "the primary of Redis cache"
    CACHE_REPLICA = "a replica of Redis cache"
    SESSION_PRIMARY = "the primary of Redis session"
    SESSION_REPLICA = "a replica of Redis session"
    ALL = "all nodes"


@dataclass(frozen=True, slots=True)
class Targets:
    """The nodes that a scenario targets, and the other nodes. Both are ordered by node ID."""

    victims: tuple[str, ...]
    others: tuple[str, ...]

    @property
    def victim(self) -> str:
        """The first target, which is usually the only one."""
        return self.victims[0]


class FaultInjector(Protocol):
    """Operations on a lab that bypass Trivet. Each has a timeout and raises GridError on failure."""

    @property
    def nodes(self) -> tuple[str, ...]:
        """The service nodes, ordered by node ID."""

    @property
    def terms(self) -> SettingValues:
        """The ports, paths and names of the lab's services."""

    @property
    def table(self) -> str:
        """The name of the nftables tables reserved for chaos tests."""

    @property
    def bridge(self) -> str:
        """The name of the lab's network bridge."""

    def on(self, node: str, script: str, *, seconds: float = 60.0) -> str:
        """Run a shell script on a node and return its standard output."""

    def host(self, command: Sequence[str], *, stdin: str | None = None) -> str:
        """Run a command on the lab host and return its standard output."""

    def allowed(self, command: Sequence[str]) -> bool:
        """Run a command on the lab host and return whether it succeeded, without raising."""

    def agents_forget(self) -> None:
        """Clear the agents' incident history, so that earlier scenarios do not count toward their repair backoff."""

    def port(self, node: str) -> str:
        """Return the bridge port that a node is attached to."""

    def hardware_address(self, node: str) -> str:
        """Return the MAC address of a node's interface on the bridge."""

    def memory_mib(self, node: str) -> int:
        """Return the node's memory size."""

    def limit_disk(self, node: str, room_mib: int | None) -> None:
        """Limit the node's root disk to its current usage plus ``room_mib``. None removes the limit."""

    def power_off(self, nodes: Sequence[str]) -> None:
        """Cut the power of the nodes simultaneously."""

    def power_on(self, nodes: Sequence[str]) -> None:
        """Start the stopped nodes simultaneously, without waiting for their services."""


Act = Callable[[FaultInjector, Targets], None]
"""An action on the lab. An undo action must be idempotent, and safe after a partial injection."""


def possible(_injector: FaultInjector) -> str | None:
    """Return no skip reason: the scenario can run on every lab."""
    return None


@dataclass(frozen=True, slots=True)
class Goal:
    """The limits that a scenario must meet; None means no limit. Losing an acknowledged order always fails.

    Attributes:
        failed: the maximum number of failed requests.
        gap: the maximum seconds without a response from any address.
        other_gap: the same for each address of a node that is not targeted.
        home_gap: the same for the target node's address.
        order_gap: the maximum seconds without an accepted order.
        orders_again: the maximum seconds from reverting the fault to the next accepted order.
        last_failure: the maximum seconds from reverting the fault to the last failed request of any kind.
        last_failure_target: the same on an otherwise idle machine. It is reported, but does not fail the scenario.
    """

    failed: int | None = None
    gap: float | None = None
    other_gap: float | None = None
    home_gap: float | None = None
    order_gap: float | None = None
    orders_again: float | None = None
    last_failure: float | None = None
    last_failure_target: float | None = None

    def __str__(self) -> str:
        limits = (
            ("{} failed", self.failed),
            ("gap ≤ {:g} s", self.gap),
            ("gap on the other addresses ≤ {:g} s", self.other_gap),
            ("gap on the target's address ≤ {:g} s", self.home_gap),
            ("order gap ≤ {:g} s", self.order_gap),
            ("orders resume in ≤ {:g} s", self.orders_again),
            ("last failed request ≤ {:g} s", self.last_failure),
            ("ideally ≤ {:g} s", self.last_failure_target),
        )
        return ", ".join(["0 orders lost", *(text.format(limit) for text, limit in limits if limit is not None)])


@dataclass(frozen=True, slots=True)
class Scenario:
    """A fault to inject, and the expected outcome.

    Attributes:
        group: the module in :mod:`trivet.chaos.scenarios` that provides it.
        sentence: a description of the fault.
        inject: injects the fault.
        undo: reverts the fault; None if there is nothing to revert or the agents must repair it.
        lasts: seconds from the injection until the fault is reverted and a healthy status counts.
        limit: seconds allowed after that for the lab to become healthy.
        mend: the manual repair to apply after that timeout, so that the next scenario starts on a healthy lab.
        human: the system is designed to fail closed here, so a manual repair is expected.
        obstacle: returns why the scenario cannot run on this lab, or None.
        verify: raises ``NotBroken`` if the fault has ended before it is reverted.
    """

    name: str
    group: str
    sentence: str
    where: Where
    inject: Act
    undo: Act | None = None
    lasts: float = 0.0
    limit: float = 120.0
    mend: Act | None = None
    goal: Goal = field(default_factory=Goal)
    human: bool = False
    obstacle: Callable[[FaultInjector], str | None] = possible
    verify: Act | None = None
