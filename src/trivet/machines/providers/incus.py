# SPDX-License-Identifier: GPL-3.0-or-later
"""The provider for labs, whose machines are Incus system containers on this host."""

from __future__ import annotations

from trivet.containers import instances
from trivet.errors import InputError
from trivet.machines.lab import LabState, grid_of, priorities
from trivet.model.environment import Environment, Node
from trivet.model.size import Size
from trivet.node.specs.host import DEBIAN_RELEASE

STATE_ATTRIBUTES = {"trivet_size": "size", DEBIAN_RELEASE.name: "release"}
"""The lab state's attribute for each inventory variable."""


class IncusProvider:
    """Create and delete a lab's containers, and resize them by changing their limits."""

    def __init__(self, environment: Environment) -> None:
        name = environment.variables.get("trivet_lab")
        if not name:
            raise InputError(
                f"{environment.inventory}: provider incus needs trivet_lab, the name of a lab on this machine"
            )
        self._state = LabState.load(str(name))

    def check(self, node: Node, size: str = "") -> None:
        """Check that the node is an instance of the lab."""
        instance = instances.list_instances().get(node.name)
        if instance is None or instance.grid != self._state.name:
            raise InputError(
                f"{node.name} is not an instance of lab {self._state.name}", f"trivet lab up {self._state.name}"
            )

    def target(self, size: str) -> Size:
        """Return the standard size, multiplied by the lab's scale."""
        return self._state.node_size(size)

    def stop(self, node: Node) -> None:
        instances.stop(node.name)

    def resize(self, node: Node, size: str) -> None:
        instances.resize(node.name, self.target(size))

    def start(self, node: Node) -> None:
        """Start the container, and pin the other nodes to separate cores again."""
        instances.start(node.name)
        priorities.after_start(node.name, [other.name for other in self._state.nodes if other.name != node.name])

    def record(self, variable: str, value: str) -> bool:
        """Save the value in the lab's state, from which the inventory is generated."""
        setattr(self._state, STATE_ATTRIBUTES[variable], value)
        self._state.save()
        return True

    def create(self, name: str, size: str, address: str | None = None) -> str:
        """Create a container, or start the existing one, and return its address.

        ``address`` is ignored, because a lab node's address is determined by its name.
        """
        self._state = LabState.load(self._state.name)
        return grid_of(self._state).add_machine(name, self.target(size))

    def admit(self, node: Node) -> None:
        """Do nothing: this provider manages no load balancer."""

    def check_create(self, name: str, size: str, address: str | None = None) -> None:
        """Check that Incus responds and that no other lab has an instance of this name."""
        instance = instances.list_instances().get(name)
        if instance is not None and instance.grid != self._state.name:
            raise InputError(f"the instance {name} already belongs to lab {instance.grid}")

    def delete(self, node: Node) -> None:
        self._state = LabState.load(self._state.name)
        grid_of(self._state).remove_machine(node.name)
