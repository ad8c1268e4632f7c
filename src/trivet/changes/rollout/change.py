# SPDX-License-Identifier: GPL-3.0-or-later
"""The kinds of rollout and their steps.

All kinds share the steps that take a node out of service and bring it back. They differ only in the step between.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from enum import StrEnum
from typing import Any

from trivet.errors import InputError
from trivet.model import Environment
from trivet.model.size import SIZES
from trivet.node.specs.host import DEBIAN_RELEASE


class Step(StrEnum):
    """The steps for one node, in order. From STOP on the node counts as touched, and a failure leaves it drained."""

    HAND_OVER = "hand over"
    DRAIN = "drain"
    GATEWAY = "gateway"
    STOP = "stop"
    RESIZE = "resize"
    PATCH = "patch"
    UPGRADE = "upgrade"
    REBOOT = "reboot"
    REPLACE = "replace"
    START = "start"
    GATE = "gate"
    UNDRAIN = "undrain"
    SOAK = "soak"


TAKE_OUT_STEPS = (Step.HAND_OVER, Step.DRAIN, Step.GATEWAY, Step.STOP)
BRING_BACK_STEPS = (Step.START, Step.GATE, Step.UNDRAIN, Step.SOAK)

STEP_DESCRIPTIONS: Mapping[Step, str] = {
    Step.HAND_OVER: "move the database writer and Redis primaries to another node, holding new connections briefly",
    Step.DRAIN: "stop sending requests to the node, wait for those in flight, and flush search shards",
    Step.GATEWAY: "move the node's gateway addresses to the next node without dropping connections",
    Step.STOP: "stop the services, and the shared volume last",
    Step.RESIZE: "stop, resize and start the machine through the provider",
    Step.PATCH: "upgrade packages while the services are stopped, and reboot if required",
    Step.UPGRADE: "upgrade Debian in place while the services are stopped, then reboot",
    Step.REBOOT: "stop and start the machine through the provider",
    Step.REPLACE: "delete the machine, then create and set up a new one",
    Step.START: "start the services, configured for the machine's resources, and rejoin their clusters",
    Step.GATE: "wait until all of the node's services except search are healthy; otherwise halt the rollout",
    Step.UNDRAIN: "send traffic to the node again",
    Step.SOAK: "move the gateway address back, rejoin the search cluster, and check health under load",
}


class Kind(StrEnum):
    """What a rollout does to each node while it is out of service."""

    RESIZE = "resize"
    RESTART = "restart"
    PATCH = "patch"
    UPGRADE = "upgrade"
    REPLACE = "replace"


GROW = "grow"
"""The kind of change that adds two nodes to a single one. It is not a rollout."""


def is_rolling(change: Mapping[str, Any]) -> bool:
    return change.get("kind") in list(Kind)


@dataclass(frozen=True, slots=True)
class Change:
    """One rollout.

    Attributes:
        nodes: names of the nodes to change.
        size: for a resize, the new size.
        size_before: for a resize, the size that a rollback restores.
        reboot: for a restart, whether to reboot the machines instead of only restarting the services.
        release: for an upgrade, the codename of the target Debian release.
        rolls_back: journal id of the change that this one rolls back.
    """

    kind: Kind
    nodes: tuple[str, ...]
    size: str = ""
    size_before: str = ""
    reboot: bool = False
    rolls_back: str = ""
    release: str = ""

    @property
    def steps(self) -> tuple[Step, ...]:
        """The steps of each node, in order."""
        middle = {
            Kind.RESIZE: (Step.RESIZE,),
            Kind.RESTART: (Step.REBOOT,) if self.reboot else (),
            Kind.PATCH: (Step.PATCH,),
            Kind.UPGRADE: (Step.UPGRADE,),
            Kind.REPLACE: (Step.REPLACE,),
        }[self.kind]
        return (*TAKE_OUT_STEPS, *middle, *BRING_BACK_STEPS)

    @property
    def needs_machines(self) -> tuple[str, ...]:
        """Nodes whose machines must exist at the provider. A machine to be replaced may already be gone."""
        services_only = self.kind is Kind.RESTART and not self.reboot
        return () if services_only or self.kind is Kind.REPLACE else self.nodes

    @property
    def new_machines(self) -> tuple[str, ...]:
        """Nodes that get a new machine."""
        return self.nodes if self.kind is Kind.REPLACE else ()

    @property
    def needs_packages(self) -> bool:
        """Whether the rollout installs packages."""
        return self.kind in (Kind.PATCH, Kind.UPGRADE, Kind.REPLACE)

    @property
    def setting(self) -> tuple[str, str] | None:
        """The inventory variable that this change affects, and its new value."""
        if self.kind is Kind.RESIZE:
            return "trivet_size", self.size
        return (DEBIAN_RELEASE.name, self.release) if self.kind is Kind.UPGRADE else None

    @property
    def purpose(self) -> str:
        """A description of the change for operators."""
        if self.rolls_back:
            return f"roll {', '.join(self.nodes)} back to size {self.size}"
        return {
            Kind.RESIZE: f"resize to size {self.size}",
            Kind.RESTART: f"restart of {'the machines' if self.reboot else 'the services'} of {', '.join(self.nodes)}",
            Kind.PATCH: f"package updates of {', '.join(self.nodes)}",
            Kind.UPGRADE: f"upgrade of {', '.join(self.nodes)} to Debian {self.release}",
            Kind.REPLACE: f"replacement of {', '.join(self.nodes)}",
        }[self.kind]

    @classmethod
    def resize(cls, environment: Environment, size: str) -> Change:
        """Return the change that resizes all nodes of an environment."""
        names = tuple(node.name for node in environment.nodes)
        return cls(Kind.RESIZE, names, size=size, size_before=environment.size)

    def rolled_back(self, journal: str, touched: tuple[str, ...]) -> Change:
        """Return the change that reverts this one on the ``touched`` nodes.

        Raises:
            InputError: the change is not a resize.
        """
        if self.kind is not Kind.RESIZE:
            reasons = {
                Kind.RESTART: "there is nothing to undo",
                Kind.PATCH: "the upgraded packages may have converted their data files",
                Kind.UPGRADE: "Debian does not support downgrades, and data files have been converted",
                Kind.REPLACE: "the old machine has been deleted",
            }
            raise InputError(
                f"cannot roll back the {self.purpose}: {reasons[self.kind]}",
                "trivet rollout resume ENV, or trivet rollout abort ENV to leave it as it is",
            )
        return Change(Kind.RESIZE, touched, self.size_before, self.size, rolls_back=journal)

    def to_dict(self) -> dict[str, Any]:
        """Return the change as JSON data."""
        return {**asdict(self), "kind": self.kind.value, "nodes": list(self.nodes), "summary": self.purpose}

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> Change:
        """Create a change from the output of :meth:`to_dict`."""
        return cls(
            Kind(data["kind"]),
            tuple(data["nodes"]),
            str(data["size"]),
            str(data["size_before"]),
            bool(data["reboot"]),
            str(data["rolls_back"]),
            # Missing in journals of earlier versions.
            str(data.get("release", "")),
        )


def adds_capacity(change: Change) -> bool:
    """Return whether a rollout can relieve overloaded nodes, so that slow health checks must not block it."""
    before, after = SIZES.get(change.size_before), SIZES.get(change.size)
    return change.kind is Kind.REPLACE or bool(before and after and after.cpus > before.cpus)
