# SPDX-License-Identifier: GPL-3.0-or-later
"""CPU priorities during a rollout. They matter in a lab, where the nodes and the runner share cores."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext

from trivet.machines.lab import LabPriorities
from trivet.model import Environment


class DedicatedCores:
    """No-op priorities for machines that have their own cores."""

    def lower_runner_priority(self) -> AbstractContextManager[None]:
        return nullcontext()

    def normal_runner_priority(self) -> AbstractContextManager[None]:
        """For use while client connections are held."""
        return nullcontext()

    def lower_node_priority(self, node: str) -> None:
        pass

    def restore_node_priority(self, node: str) -> None:
        pass


CorePriorities = LabPriorities | DedicatedCores


def core_priorities(environment: Environment) -> CorePriorities:
    if environment.provider != "incus":
        return DedicatedCores()
    return LabPriorities([node.name for node in environment.nodes])
