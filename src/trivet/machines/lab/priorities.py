# SPDX-License-Identifier: GPL-3.0-or-later
"""CPU priorities of a lab's nodes and of the runner during a change."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager

from trivet.containers import instances
from trivet.machines.lab import cores

LOW_PERCENT = 10
"""The CPU share of a low-priority container under contention. It can still use idle cores fully."""


class LabPriorities:
    """Adjust CPU priorities to approximate real machines, where nodes and runner do not compete for cores."""

    def __init__(self, nodes: Sequence[str] = ()) -> None:
        self._nodes = nodes

    def lower_runner_priority(self) -> AbstractContextManager[None]:
        return cores.lower_runner_priority()

    def normal_runner_priority(self) -> AbstractContextManager[None]:
        return cores.normal_runner_priority()

    def lower_node_priority(self, node: str) -> None:
        """Give the other nodes priority and separate cores, since they now serve all traffic."""
        cores.pin_one_core_each([other for other in self._nodes if other != node])
        cores.set_idle(node, False)
        instances.set_cpu_allowance(node, LOW_PERCENT)
        cores.set_idle(node, True)

    def restore_node_priority(self, node: str) -> None:
        """Give the container the same share as the others."""
        cores.set_idle(node, False)
        instances.set_cpu_allowance(node, 100)


def after_start(node: str, others: list[str]) -> None:
    """Reapply the settings lost when a container restarts: the others' core pinning and its own low priority."""
    cores.pin_one_core_each(others)
    if instances.list_instances()[node].cpu_allowance == f"{LOW_PERCENT}%":
        cores.set_idle(node, True)
