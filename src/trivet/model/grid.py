# SPDX-License-Identifier: GPL-3.0-or-later
"""The machines of a grid, and the placement of environments on them. Uses only the standard library."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from trivet.errors import InputError

FIRST = ""
"""Identifies the first grid machine, which hosts Git, builds and routing. Empty, so a single machine needs no name."""


@dataclass(frozen=True, slots=True)
class Machines:
    """The machines that host branch environments.

    Attributes:
        name: The first machine's inventory name.
        address: The first machine's address.
        others: The addresses of the other machines, by name.
        ssh: The SSH options with which the first machine reaches the others.
    """

    name: str = "this machine"
    address: str = ""
    others: Mapping[str, str] = field(default_factory=dict)
    ssh: str = ""

    @property
    def all(self) -> tuple[str, ...]:
        """The identifiers of all machines; :data:`FIRST` for the first one."""
        return (FIRST, *self.others)

    def display_name(self, member: str) -> str:
        """Return the inventory name for a machine identifier."""
        return member or self.name

    def resolve_name(self, name: str) -> str:
        """Return the identifier for an inventory name, or raise an InputError."""
        if name == self.name:
            return FIRST
        if name not in self.others:
            raise InputError(
                f"the grid has no machine {name}; it has {', '.join(map(self.display_name, self.all))}",
                "trivet grid list",
            )
        return name


SINGLE_MACHINE = Machines()


@dataclass(frozen=True, slots=True)
class MachineState:
    """The current state of a grid machine.

    Attributes:
        member: The machine's identifier.
        memory_mib: Total memory; 0 if it is unreachable.
        free_mib: The machine's unused memory.
        evacuated: Whether the machine was evacuated, and so must not host environments.
    """

    member: str
    memory_mib: int
    free_mib: int
    evacuated: bool = False

    @property
    def is_reachable(self) -> bool:
        return self.memory_mib > 0


def choose_machine(machines: Sequence[MachineState], needed_mib: int, source_machine: str | None = None) -> str:
    """Choose the machine for a new environment.

    A copy of an environment stays on the source's machine if that has enough free memory, because a local copy is
    copy-on-write. Otherwise the machine with the most free memory is chosen.

    Args:
        source_machine: The machine of the environment that is copied.
    """
    available = [item for item in machines if item.is_reachable and not item.evacuated]
    if not available:
        raise InputError("no grid machine is available for a new environment", "trivet grid list")
    preferred = next((item for item in available if item.member == source_machine), None)
    if preferred is not None and preferred.free_mib >= needed_mib:
        return preferred.member
    return max(available, key=lambda item: item.free_mib).member
