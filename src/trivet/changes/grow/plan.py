# SPDX-License-Identifier: GPL-3.0-or-later
"""The request, the steps and the plan of a growth."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from enum import StrEnum
from typing import Any

from trivet.changes.rollout.change import GROW
from trivet.changes.rollout.plan import Refusal


class Step(StrEnum):
    """The steps, in order. The last two are those of an abort."""

    CREATE = "create"
    INSTALL = "install"
    DATABASE = "database"
    SESSIONS = "sessions"
    FILES = "files"
    SEARCH = "search"
    QUEUES = "queues"
    RELEASES = "releases"
    VOTES = "votes"
    TRAFFIC = "traffic"
    CONVERGE = "converge"
    HEALTH = "health check"
    DETACH = "detach"
    REVERT = "revert"


ABORTABLE_STEPS = (Step.CREATE, Step.INSTALL, Step.DATABASE, Step.SESSIONS, Step.FILES)
ABORT_STEPS = (Step.DETACH, Step.REVERT)
STEP_DESCRIPTIONS: Mapping[Step, str] = {
    Step.CREATE: "create two servers at the provider, which starts their billing",
    Step.INSTALL: "add the nodes to the inventory, install them, and open the firewall to them",
    Step.DATABASE: "copy the database to members without a vote",
    Step.SESSIONS: "attach Redis replicas that cannot be promoted",
    Step.FILES: "copy the shared files; after this step, the change cannot be aborted",
    Step.SEARCH: "join the search cluster, and replicate every index",
    Step.QUEUES: "join the RabbitMQ cluster, and replicate every queue",
    Step.RELEASES: "start the application on the new nodes, and request real pages from them",
    Step.VOTES: "give every database member one vote",
    Step.TRAFFIC: "send requests to the new nodes, and allow Redis failovers",
    Step.CONVERGE: "set up the new addresses, and the remaining services",
    Step.HEALTH: "wait until all three nodes are healthy",
}


@dataclass(frozen=True, slots=True)
class GrowRequest:
    """The machines to add, and where customers will connect.

    Attributes:
        nodes: Two SSH hosts, each followed by ``=`` and its private IPv4 address if that differs. Empty if the
            provider is hetzner, which creates the machines.
        gateways: Unused addresses in the nodes' network, so that there are three.
        balancers: The public addresses of a load balancer, instead of gateways.
        balancer_networks: The networks that the load balancer connects from.
        skip_backup: Do not create and verify a backup first.
    """

    nodes: Sequence[str] = ()
    gateways: Sequence[str] = ()
    balancers: Sequence[str] = ()
    balancer_networks: Sequence[str] = ()
    skip_backup: bool = False


@dataclass(frozen=True, slots=True)
class NewNode:
    """A machine that becomes a service node. ``host`` is its SSH host, and ``address`` its private address."""

    name: str
    node_id: int
    host: str
    address: str


@dataclass(frozen=True, slots=True)
class GrowPlan:
    """The plan of a growth.

    Attributes:
        variables: The inventory variables to set.
        former_variables: Their values before the change; None for one that was not set.
        addresses: Where customers will connect.
        backup: Whether a backup is created and verified first.
        refusals: Failed preconditions. A plan can be applied only if there are none.
    """

    environment: str
    nodes: tuple[NewNode, ...]
    variables: Mapping[str, Any]
    former_variables: Mapping[str, Any]
    addresses: tuple[str, ...]
    steps: tuple[Step, ...]
    backup: bool = False
    refusals: tuple[Refusal, ...] = ()
    warnings: tuple[str, ...] = ()

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the new nodes."""
        return tuple(node.name for node in self.nodes)

    @property
    def purpose(self) -> str:
        """A description of the change for operators."""
        return f"growth by {' and '.join(self.names)}"

    def what_happens(self, step: Step) -> str:
        """Return the description of a step."""
        return STEP_DESCRIPTIONS[step]

    def to_dict(self) -> dict[str, Any]:
        """Return the plan as JSON data."""
        return {
            "environment": self.environment,
            "change": {"kind": GROW, "nodes": list(self.names), "summary": self.purpose},
            "nodes": [{**asdict(node), "reason": "is new"} for node in self.nodes],
            "variables": dict(self.variables),
            "former_variables": dict(self.former_variables),
            "addresses": list(self.addresses),
            "steps": [{"step": step.value, "what": self.what_happens(step)} for step in self.steps],
            "backup": self.backup,
            "refusals": [{"reason": item.reason, "next": item.next_command} for item in self.refusals],
            "warnings": list(self.warnings),
        }

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> GrowPlan:
        """Create a plan from the output of :meth:`to_dict`, without its refusals and warnings."""
        return cls(
            data["environment"],
            tuple(NewNode(item["name"], item["node_id"], item["host"], item["address"]) for item in data["nodes"]),
            data["variables"],
            data["former_variables"],
            tuple(data["addresses"]),
            tuple(Step(item["step"]) for item in data["steps"]),
            data["backup"],
        )
