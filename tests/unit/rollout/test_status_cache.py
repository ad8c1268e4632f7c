# SPDX-License-Identifier: GPL-3.0-or-later
"""When a health check is cached, and when a new one runs."""

from __future__ import annotations

from typing import Any

import pytest

from trivet.changes.rollout import status_cache as looks_module
from trivet.changes.rollout.status_cache import RECENT_SECONDS, StatusCache


class World:
    """Counts health checks on a fake clock. Each takes one second."""

    def __init__(self) -> None:
        self.now = 0.0
        self.made: list[bool] = []

    def monotonic(self) -> float:
        return self.now

    def observe(self, _nodes: object, *, pause_seconds: float, heal_from: object, extended_timeout: bool) -> Any:
        assert pause_seconds > 0
        self.made.append(heal_from is None)
        self.now += 1.0
        return len(self.made)


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    made = World()
    monkeypatch.setattr(looks_module, "time", made)
    monkeypatch.setattr(looks_module, "observe", made.observe)
    return made


def made_looks() -> Any:
    return StatusCache(None)  # type: ignore[arg-type]


def test_explicit_check_is_never_cached(world: World) -> None:
    looks = made_looks()
    assert [looks.look(), looks.look()] == [1, 2]


def test_recent_returns_the_last_full_check(world: World) -> None:
    looks = made_looks()
    assert looks.recent() == 1
    assert looks.look() == 2
    assert looks.look(heal_from=object()) == 3
    assert looks.recent() == 2
    assert world.made == [True, True, False]


def test_recent_runs_a_new_check_when_the_cache_is_stale(world: World) -> None:
    looks = made_looks()
    looks.look()
    world.now = RECENT_SECONDS - 0.1
    assert looks.recent() == 1
    world.now = RECENT_SECONDS
    assert looks.recent() == 2
