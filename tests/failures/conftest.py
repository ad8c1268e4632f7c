# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab like production for interrupted changes: `bin/test failures`."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.failures.commands import healthy
from tests.labs import converged, wait_until_healthy
from trivet.api import Environment
from trivet.machines.lab import LabState
from trivet.paths import shop_directory


@pytest.fixture(scope="session")
def lab() -> LabState:
    """The lab, converged and healthy."""
    return converged()


@pytest.fixture
def environment(lab: LabState, request: pytest.FixtureRequest) -> Environment:
    """The environment, once it is healthy."""
    if request.session.testsfailed and not healthy(lab.name):
        pytest.fail("a failed test has left the lab unhealthy")
    wait_until_healthy(lab.name)
    return Environment.load(lab.name)


@pytest.fixture
def size(lab: LabState) -> str:
    """A size that the lab does not have now."""
    return "6" if LabState.load(lab.name).size == "12" else "12"


@pytest.fixture
def shop(tmp_path: Path) -> Path:
    """A copy of the demo shop that a test may modify."""
    return Path(shutil.copytree(shop_directory(), tmp_path / "shop"))
