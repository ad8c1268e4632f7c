# SPDX-License-Identifier: GPL-3.0-or-later
"""Clones of the demo shop that are pushed to the lab with every feature: `bin/test push`."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.features.lab import running
from tests.push.clones import Clone, cloned
from tests.push.developer import set_up_branches
from trivet.machines.lab import LabState


@pytest.fixture(scope="session")
def lab() -> Iterator[LabState]:
    with running() as state:
        yield state


@pytest.fixture
def clone(lab: LabState, tmp_path: Path) -> Clone:
    """A new working tree with the unchanged demo shop."""
    return cloned(lab, tmp_path / "shop")


@pytest.fixture(scope="module")
def integrated(lab: LabState) -> LabState:
    """The lab, with branch environments and a viewer."""
    set_up_branches(lab)
    return lab
