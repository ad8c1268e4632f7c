# SPDX-License-Identifier: GPL-3.0-or-later
"""Creating a machine deletes only an incomplete instance of the same grid."""

from unittest.mock import MagicMock

import pytest

from trivet.containers import grid
from trivet.containers.instances import Instance
from trivet.containers.state import GridNode, GridState

NAME = "lab-grid"
INCOMPLETE = Instance(NAME, "Stopped", 1, 512, "lab", made=False)


# The listing omits instances that Trivet did not create.
@pytest.mark.parametrize(("listed", "deletions"), [({}, 0), ({NAME: INCOMPLETE}, 1)])
@pytest.mark.parametrize("kind", ["web node", "grid machine"])
def test_deletes_only_its_own_incomplete_instance(tmp_path, monkeypatch, kind, listed, deletions):
    monkeypatch.setenv("TRIVET_LABS", str(tmp_path))
    instances = MagicMock(list_instances=lambda: listed)
    monkeypatch.setattr(grid, "instances", instances)
    monkeypatch.setattr(grid, "image", MagicMock())
    state = GridState("lab", 1, "small", [], [], builder=GridNode(NAME, 1, "192.0.2.1"))
    state.known_hosts.parent.mkdir(parents=True)
    if kind == "web node":
        grid.Grid(state, {}).add_machine(NAME, MagicMock())
    else:
        grid.Grid(state, {}).ensure_grid_machines(MagicMock(), print)
    assert (instances.delete.call_count, instances.create.call_count) == (deletions, 1)
