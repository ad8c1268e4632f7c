# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab like production for interrupted changes: `bin/test failures`."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.failures.commands import RATE, describe_failures, healthy
from tests.labs import converged, wait_until_healthy
from trivet.api import Environment, load_environment, measured
from trivet.machines.lab import LabState
from trivet.paths import shop_directory

WARM_UP_ROUNDS, WARM_UP_SECONDS = 6, 10


@pytest.fixture(scope="session")
def lab() -> LabState:
    """The lab, converged and healthy, once it serves the tests' load without a failed request.

    On a slow machine, search engines that have just started cannot serve that load for up to a minute.
    """
    lab = converged()
    for _ in range(WARM_UP_ROUNDS):
        report, _ = measured(load_environment(lab.name), RATE, lambda _listener: None, before=WARM_UP_SECONDS)
        if not report.total.failures:
            return lab
        print(f"warm-up: {report.total.failures_by_kind}")
    pytest.fail(f"requests fail before any change:\n{describe_failures(report)}")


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
