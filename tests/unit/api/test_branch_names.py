# SPDX-License-Identifier: GPL-3.0-or-later
"""Resolving branch names on the grid machine and on the controller."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.environments import environment
from trivet.branches.lifecycle import Integration
from trivet.errors import InputError
from trivet.model import Node
from trivet.operations import integration as api
from trivet.push.settings import read_settings


@pytest.fixture
def grid(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Integration:
    """Return a grid machine with a project that deploys to ``production``."""
    file = tmp_path / "projects.json"
    shop = {"branches": {"production": "production"}, "pushers": ["anna"], "integration": True}
    file.write_text(json.dumps({"queue_seconds": 1, "projects": {"shop": shop}}))
    monkeypatch.setattr(api, "FILE", file)
    monkeypatch.setattr(api, "read_settings", lambda: read_settings(file))
    return Integration(tmp_path / "environments")


def test_resolves_a_branch_by_project_environment_or_id(grid: Integration) -> None:
    made = grid.registry.new("shop", "feature/x", "shops.example", None)
    for name in ("feature/x", "shop:feature/x", "production:feature/x", made.id, f"shop:{made.id}"):
        assert api.resolve_branch(grid, name) == ("shop", "feature/x")
    assert api.resolve_branch(grid, "feature/x", "production") == ("shop", "feature/x")
    assert api.is_branch(grid, made.id) and api.is_branch(grid, "shop:new") and not api.is_branch(grid, "production")


def test_requires_a_project_if_there_are_several(grid: Integration) -> None:
    grid.registry.new("outlet", "main", "shops.example", None)
    with pytest.raises(InputError, match="specify a project; available: outlet, shop"):
        api.resolve_branch(grid, "main")


def test_controller_forwards_to_the_grid_machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    given = replace(environment(), grid=Node("grid", 0, "192.0.2.50"))
    monkeypatch.setattr(api, "FILE", tmp_path / "none")
    monkeypatch.setattr(api, "environments_directory", lambda: tmp_path)
    monkeypatch.setattr(api, "has_inventory", lambda name: name == "inventories/live")
    monkeypatch.setattr(api, "load_environment", lambda name: given)
    monkeypatch.setenv("TRIVET_PUSHER", "anna")
    words = ["environment", "merge", "inventories/live:feature/x", "--json"]
    command = api.grid_command("inventories/live:feature/x", "", words, terminal=False)
    assert command is not None and "root@192.0.2.50" in command.words
    asked = f"env TRIVET_PUSHER=anna trivet environment merge {given.label}:feature/x --json"
    assert command.words[-1] == asked
    monkeypatch.delenv("TRIVET_PUSHER")
    monkeypatch.setenv("SUDO_USER", "ben")
    command = api.grid_command("inventories/live:feature/x", "", words, terminal=False)
    assert command is not None and " TRIVET_PUSHER=administrator:ben@" in f" {command.words[-1]}"
    assert api.grid_command("feature/x", "", words, terminal=False) is None
    # A new project, which its first push will create on this machine.
    assert api.grid_command("main", "new", words, terminal=False) is None
