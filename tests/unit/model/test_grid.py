# SPDX-License-Identifier: GPL-3.0-or-later
"""The placement of environments on grid machines."""

from __future__ import annotations

import pytest

from trivet.errors import InputError
from trivet.model.grid import FIRST, Machines, MachineState, choose_machine

ROOM, FULL = 4000, 100


@pytest.mark.parametrize(
    ("seen", "beside", "wanted"),
    [
        # A copy stays on its source's machine, even if another has more free memory.
        ([MachineState(FIRST, 8000, ROOM), MachineState("b", 8000, 7000)], FIRST, FIRST),
        ([MachineState(FIRST, 8000, FULL), MachineState("b", 8000, 3000), MachineState("c", 8000, ROOM)], FIRST, "c"),
        # No machine has enough free memory.
        ([MachineState(FIRST, 8000, FULL), MachineState("b", 8000, FULL - 1)], "b", FIRST),
        # Without a parent, the machine with the most free memory wins; on a tie, the first.
        ([MachineState(FIRST, 8000, 3000), MachineState("b", 8000, ROOM), MachineState("c", 8000, ROOM)], None, "b"),
        # An unreachable or evacuated machine is never chosen.
        ([MachineState(FIRST, 8000, 3000), MachineState("b", 0, 0)], "b", FIRST),
        ([MachineState(FIRST, 8000, 3000), MachineState("b", 8000, ROOM, evacuated=True)], "b", FIRST),
    ],
)
def test_chooses_the_machine(seen: list[MachineState], beside: str | None, wanted: str) -> None:
    assert choose_machine(seen, 2000, beside) == wanted


def test_fails_if_no_machine_is_available() -> None:
    with pytest.raises(InputError, match="no grid machine is available"):
        choose_machine([MachineState("b", 0, 0), MachineState("c", 8000, ROOM, evacuated=True)], 2000)


def test_maps_between_names_and_identifiers() -> None:
    machines = Machines("grid", "192.0.2.1", {"grid-2": "192.0.2.2"})
    assert [machines.resolve_name(name) for name in ("grid", "grid-2")] == [FIRST, "grid-2"] == list(machines.all)
    assert [machines.display_name(member) for member in machines.all] == ["grid", "grid-2"]
    with pytest.raises(InputError, match="the grid has no machine grid-3; it has grid, grid-2"):
        machines.resolve_name("grid-3")
