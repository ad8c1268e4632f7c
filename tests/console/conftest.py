# SPDX-License-Identifier: GPL-3.0-or-later
"""The console without a lab: `bin/test console`."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.console.stage import Stage, free_port

pytest.register_assert_rewrite("tests.console.browsing")


@pytest.fixture(scope="session")
def standing(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stage]:
    stage = Stage(tmp_path_factory.mktemp("stage"), free_port())
    stage.furnish()
    stage.start()
    yield stage
    stage.kill()


@pytest.fixture
def stage(standing: Stage) -> Iterator[Stage]:
    yield standing
    standing.reset()
