# SPDX-License-Identifier: GPL-3.0-or-later
"""Running environments are limited to a machine's memory."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from trivet.branches import idle_controller, router
from trivet.branches.lifecycle import Integration
from trivet.branches.memory import fitting_in_memory
from trivet.branches.state import ACTIVE, BranchEnvironment
from trivet.containers import machine
from trivet.errors import InputError, LeaseHeld
from trivet.model.grid import FIRST

SERVICES = {"mysql": "mysql", "redis": "redis", "sessions": "redis-persistent", "search": "opensearch"}
MACHINE_MIB = 4096


class Grid(Integration):
    """A fake 4 GiB machine without real containers."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.busy: set[str] = set()
        self.idle_controller.rest = self.rest

    def have(self, branch: str, idle_seconds: float) -> BranchEnvironment:
        made = self.registry.new("shop", branch, "shops.example", None)
        made.state, made.services, made.used = ACTIVE, dict(SERVICES), time.time() - idle_seconds
        self.registry.save(made)
        return made

    def rest(self, idle: BranchEnvironment, seconds: float = 0.0) -> bool:
        if idle.branch in self.busy:
            raise LeaseHeld("somebody is at it")
        idle.asleep = True
        self.registry.save(idle)
        return True

    def awake(self) -> list[str]:
        return [item.branch for item in self.registry.list() if not item.asleep]

    def room(self) -> list[str]:
        """Free memory for another environment, and return the log lines."""
        told: list[str] = []
        self._provisioner.place_new(idle_controller.memory_limit_mib(SERVICES.values()), None, told.append, "new")
        return told


@pytest.fixture
def grid(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Grid:
    made = Grid(tmp_path)
    monkeypatch.setattr(made.members, "memory", lambda _member: (MACHINE_MIB, MACHINE_MIB - 500))
    monkeypatch.setattr(router, "asked_ago", dict)
    return made


def test_pauses_the_longest_idle_environment_first(grid: Grid, monkeypatch: pytest.MonkeyPatch) -> None:
    for branch, seconds in (("a", 4000), ("b", 9000), ("c", 5000)):
        grid.have(branch, seconds)
    asked = {grid.registry.get("shop", "b").host: 10.0}
    monkeypatch.setattr(router, "asked_ago", lambda: asked)
    assert grid.room() == ["paused c to free memory"]
    assert grid.awake() == ["a", "b"]
    assert grid.room() == []


def test_does_not_pause_a_locked_environment(grid: Grid) -> None:
    for branch, seconds in (("a", 4000), ("b", 9000), ("c", 5000)):
        grid.have(branch, seconds)
    grid.busy = {"b"}
    grid.room()
    assert grid.awake() == ["a", "b"]


def test_error_lists_the_environments_in_use(grid: Grid) -> None:
    for branch in "abc":
        grid.have(branch, 5)
    with pytest.raises(InputError, match="in use: shop:a, shop:b, shop:c") as refused:
        grid.room()
    assert refused.value.next_command == "trivet environment pause shop:a"
    assert grid.awake() == ["a", "b", "c"]


def test_single_environment_may_exceed_the_memory(grid: Grid, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(grid.members, "memory", lambda _member: (1024, 500))
    assert grid.room() == []


def test_pauses_nothing_if_memory_is_unknown(grid: Grid, monkeypatch: pytest.MonkeyPatch) -> None:
    made = [grid.have(branch, 9000) for branch in "abcdef"]
    monkeypatch.setattr(grid.members, "memory", lambda _member: (0, 0))
    assert grid.room() == [] and len(grid.awake()) == 6
    assert len(fitting_in_memory(made, 0, lambda _item: 1000)) == 6
    assert len(fitting_in_memory(made, 1024, lambda _item: 1000)) == 1


def test_boot_resumes_as_many_as_fit(grid: Grid, monkeypatch: pytest.MonkeyPatch) -> None:
    for number in range(6):
        grid.have(f"b{number}", 1000 * number)
    monkeypatch.setattr(machine, "prepare", lambda *_words: None)
    monkeypatch.setattr(grid.idle_controller, "resume", lambda project, branch: grid.registry.get(project, branch))
    told: list[str] = []
    assert [item.branch for item in grid.idle_controller.resume_all(told.append)] == ["b0", "b1", "b2"]
    assert grid.awake() == ["b0", "b1", "b2"]
    assert "paused b5: not enough memory" in told
    assert grid.registry.get("shop", "b5").next_cron > 0
    assert grid.registry.get("shop", "b5").member == FIRST
