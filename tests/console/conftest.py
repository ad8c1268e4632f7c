# SPDX-License-Identifier: GPL-3.0-or-later
"""Fixtures for the console tests, which need no lab: `bin/test console`."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.console.stage import Stage, free_port

pytest.register_assert_rewrite("tests.console.browsing")


@pytest.fixture(scope="session")
def running_stage(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stage]:
    stage = Stage(tmp_path_factory.mktemp("stage"), free_port())
    stage.furnish()
    stage.start()
    yield stage
    stage.kill()


@pytest.fixture
def stage(running_stage: Stage) -> Iterator[Stage]:
    yield running_stage
    running_stage.reset()
