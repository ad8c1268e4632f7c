# SPDX-License-Identifier: GPL-3.0-or-later
"""The plan of a rollout: node order, steps, expected durations and failed preconditions."""

from __future__ import annotations

import statistics
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

from trivet.changes.rollout.change import STEP_DESCRIPTIONS, Change, Step
from trivet.model import Balancer, labels


@dataclass(frozen=True, slots=True)
class Roles:
    """The roles that must move off a node before it stops.

    Attributes:
        gateways: the gateway addresses that it currently holds.
        home: the gateway address that it normally holds.
        balanced: whether traffic arrives through an external load balancer instead.
    """

    writer: bool = False
    redis_primaries: tuple[str, ...] = ()
    gateways: tuple[str, ...] = ()
    home: str = ""
    balanced: bool = False

    def reasons(self) -> list[str]:
        """Return the reasons to update this node later than others."""
        reasons = []
        if self.writer:
            reasons.append("holds the database writer")
        if self.redis_primaries:
            reasons.append("holds the Redis primary of " + " and ".join(self.redis_primaries))
        foreign = [address for address in self.gateways if address != self.home]
        if foreign:
            reasons.append("holds another node's gateway address " + ", ".join(foreign))
        return reasons


@dataclass(frozen=True, slots=True)
class PlannedNode:
    """A node in a rollout plan.

    Attributes:
        reason: why it has this position in the order.
        actions: what will happen to each of its services.
    """

    name: str
    reason: str
    actions: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Refusal:
    """A failed precondition of a change, and the command to run next."""

    reason: str
    next_command: str | None = None


def describe_unfinished(journal: Mapping[str, Any]) -> str:
    """Describe an unfinished change, given its journal summary, as the reason for a refusal."""
    summary = journal["change"].get("summary", "change")
    return f"the {summary} by {journal['owner']} is unfinished ({labels.label(journal['state'])})"


class HasRefusals(Protocol):
    @property
    def refusals(self) -> tuple[Refusal, ...]: ...


@dataclass(frozen=True, slots=True)
class Plan:
    """The plan of a rollout.

    Attributes:
        expected: seconds per step, from earlier rollouts; empty if there were none.
        refusals: failed preconditions. A plan can be applied only if there are none.
        warnings: notices that do not block the rollout.
        words: step descriptions that override the defaults in this environment.
        has_outage: whether the shop is down during the change, because it has one node.
    """

    environment: str
    change: Change
    nodes: tuple[PlannedNode, ...]
    expected: Mapping[str, float] = field(default_factory=dict)
    refusals: tuple[Refusal, ...] = ()
    warnings: tuple[str, ...] = ()
    words: Mapping[Step, str] = field(default_factory=dict)
    has_outage: bool = False

    def what_happens(self, step: Step) -> str:
        """Return the description of a step."""
        return self.words.get(step, STEP_DESCRIPTIONS[step])

    @property
    def steps(self) -> tuple[Step, ...]:
        """The steps of each node."""
        return self.change.steps

    @property
    def node_seconds(self) -> float | None:
        """Expected seconds per node; None if one of the steps has never run."""
        if any(step.value not in self.expected for step in self.steps):
            return None
        return round(sum(self.expected[step.value] for step in self.steps), 1)

    @property
    def seconds(self) -> float | None:
        """Expected seconds for the whole rollout."""
        return None if self.node_seconds is None else round(self.node_seconds * len(self.nodes), 1)

    def differences(self, earlier: Plan) -> list[str]:
        """Describe how this plan differs from an earlier plan of the same change."""
        messages = []
        order, earlier_order = [node.name for node in self.nodes], [node.name for node in earlier.nodes]
        if order != earlier_order:
            messages.append(f"the order is now {', '.join(order)} instead of {', '.join(earlier_order)}")
        earlier_reasons = {node.name: node.reason for node in earlier.nodes}
        messages += [
            f"{node.name} now {node.reason} (previously: {earlier_reasons[node.name]})"
            for node in self.nodes
            if node.name in earlier_reasons and node.reason != earlier_reasons[node.name]
        ]
        return messages

    def to_dict(self) -> dict[str, Any]:
        """Return the plan as JSON data."""
        return {
            "environment": self.environment,
            "change": self.change.to_dict(),
            "nodes": [
                {
                    "name": node.name,
                    "reason": node.reason,
                    "actions": list(node.actions),
                    "expected_seconds": self.node_seconds,
                }
                for node in self.nodes
            ],
            "steps": [
                {"step": step.value, "what": self.what_happens(step), "expected_seconds": self.expected.get(step.value)}
                for step in self.steps
            ],
            "expected_seconds": self.seconds,
            "refusals": [{"reason": item.reason, "next": item.next_command} for item in self.refusals],
            "warnings": list(self.warnings),
            "outage": self.has_outage,
        }


def balancer_step_descriptions(balancer: Balancer | None) -> dict[Step, str]:
    if balancer is None:
        return {}
    notice, quiet = balancer.checks.notice_seconds, balancer.checks.quiet_seconds
    return {
        Step.GATEWAY: f"leave the balancer: wait {notice} s, and until no connection has arrived for {quiet} s",
        Step.UNDRAIN: f"send traffic to the node again; wait {notice} s, and until the balancer does so too",
        Step.SOAK: "rejoin the search cluster, and check health under load",
    }


def order_nodes(roles: Mapping[str, Roles]) -> tuple[PlannedNode, ...]:
    """Order the nodes by how many roles they hold, fewest first, since each switchover adds latency.

    Ties keep the order of ``roles``, which is the inventory order.
    """
    names = sorted(roles, key=lambda name: len(roles[name].reasons()))
    return tuple(
        PlannedNode(name, ", ".join(roles[name].reasons()) or "holds no role", _actions(roles[name])) for name in names
    )


def _actions(roles: Roles) -> tuple[str, ...]:
    database = "switches the writer over, then leaves" if roles.writer else "leaves"
    instances = " and ".join(roles.redis_primaries)
    redis = f"switches the {instances} primary over through Sentinel, then stops" if instances else "stops as a replica"
    addresses = ", ".join(roles.gateways)
    gateway = f"moves {addresses} to the next node and back" if addresses else "holds no address"
    return (
        f"gateway: {'leaves and rejoins the balancer' if roles.balanced else gateway}",
        "web: accepts no new requests and finishes those in flight",
        f"database: {database} the cluster cleanly and rejoins by IST (or SST if the donor's gcache is too small)",
        f"redis: {redis} and resyncs",
        "search: shards are not reallocated, and catch up afterwards",
        "files: its copy heals before the node serves again",
    )


def expected_seconds(history: Iterable[Mapping[str, Any]]) -> dict[str, float]:
    """Return each step's median duration over the completed changes in ``history`` (journal summaries)."""
    durations: dict[str, list[float]] = {}
    for summary in history:
        if summary.get("state") == "done":
            for step, seconds in summary.get("seconds", {}).items():
                durations.setdefault(step, []).append(float(seconds))
    return {step: round(statistics.median(values), 1) for step, values in durations.items()}
