# SPDX-License-Identifier: GPL-3.0-or-later
"""The placement of environments on grid machines."""

from __future__ import annotations

import pytest

from trivet.errors import InputError
from trivet.model.grid import FIRST, Machines, Seen, place

ROOM, FULL = 4000, 100


@pytest.mark.parametrize(
    ("seen", "beside", "wanted"),
    [
        # A copy stays on its source's machine, even if another has more free memory.
        ([Seen(FIRST, 8000, ROOM), Seen("b", 8000, 7000)], FIRST, FIRST),
        ([Seen(FIRST, 8000, FULL), Seen("b", 8000, 3000), Seen("c", 8000, ROOM)], FIRST, "c"),
        # No machine has enough free memory.
        ([Seen(FIRST, 8000, FULL), Seen("b", 8000, FULL - 1)], "b", FIRST),
        # Without a parent, the machine with the most free memory wins; on a tie, the first.
        ([Seen(FIRST, 8000, 3000), Seen("b", 8000, ROOM), Seen("c", 8000, ROOM)], None, "b"),
        # An unreachable or evacuated machine is never chosen.
        ([Seen(FIRST, 8000, 3000), Seen("b", 0, 0)], "b", FIRST),
        ([Seen(FIRST, 8000, 3000), Seen("b", 8000, ROOM, evacuated=True)], "b", FIRST),
    ],
)
def test_chooses_the_machine(seen: list[Seen], beside: str | None, wanted: str) -> None:
    assert place(seen, 2000, beside) == wanted


def test_fails_if_no_machine_is_available() -> None:
    with pytest.raises(InputError, match="no grid machine is available"):
        place([Seen("b", 0, 0), Seen("c", 8000, ROOM, evacuated=True)], 2000)


def test_maps_between_names_and_identifiers() -> None:
    machines = Machines("grid", "192.0.2.1", {"grid-2": "192.0.2.2"})
    assert [machines.named(name) for name in ("grid", "grid-2")] == [FIRST, "grid-2"] == list(machines.all)
    assert [machines.called(member) for member in machines.all] == ["grid", "grid-2"]
    with pytest.raises(InputError, match="the grid has no machine grid-3; it has grid, grid-2"):
        machines.named("grid-3")
