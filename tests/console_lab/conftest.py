# SPDX-License-Identifier: GPL-3.0-or-later
"""The console of a lab with a grid machine: `bin/test console-lab`.

TRIVET_CONSOLE_LAB names an already converged lab to reuse. The default is the lab with every feature.
"""

from __future__ import annotations

import os

import pytest

from tests.push.conftest import lab  # noqa: F401
from trivet.machines.lab import LabState

pytest.register_assert_rewrite("tests.console.browsing")


@pytest.fixture(scope="session")
def standing(request: pytest.FixtureRequest) -> LabState:
    name = os.environ.get("TRIVET_CONSOLE_LAB")
    return LabState.load(name) if name else request.getfixturevalue("lab")
