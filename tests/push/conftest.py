# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab like production with a grid machine, and clones of the demo shop that are pushed to it: `bin/test push`."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.labs import converged
from tests.push.clones import Clone
from trivet.machines.lab import LabState
from trivet.paths import collection_root


@pytest.fixture(scope="session")
def lab() -> LabState:
    """The lab, converged."""
    return converged("push", "--grid")


def cloned(lab: LabState, folder: Path) -> Clone:
    """The demo shop in a work tree of its own."""
    made = Clone(lab, folder)
    shutil.copytree(collection_root() / "demo" / "store", folder)
    made.git("init", "--quiet", "-b", "production")
    made.commit()
    return made


@pytest.fixture(scope="session")
def live(lab: LabState, tmp_path_factory: pytest.TempPathFactory) -> LabState:
    """The lab with the demo shop pushed to it."""
    code, told = cloned(lab, tmp_path_factory.mktemp("first") / "shop").push()
    assert code == 0, told
    return lab


@pytest.fixture
def clone(live: LabState, tmp_path: Path) -> Clone:
    """The demo shop as it was pushed first, in a work tree of its own."""
    return cloned(live, tmp_path / "shop")
