# SPDX-License-Identifier: GPL-3.0-or-later
"""A build gets the variables of its environment, or of the project's first environment."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.environments import environment
from trivet.model import Environment
from trivet.operations import build_settings as module
from trivet.operations.build_settings import build_settings, project_settings
from trivet.push.settings import Project, Settings

GIVEN = {
    "trivet_variables": {"build:MODE": "fast", "env:MODE": "slow"},
    "trivet_sensitive_variables": {"build:COMPOSER_AUTH": "{}", "env:KEY": "hidden"},
}


def test_build_gets_only_build_variables() -> None:
    settings = build_settings(replace(environment(), variables=GIVEN), "shop")
    assert (settings.project, settings.variables, settings.secrets) == (
        "shop",
        {"MODE": "fast"},
        {"COMPOSER_AUTH": "{}"},
    )


def test_branch_uses_the_first_available_environment(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    def load(name: str) -> Environment:
        return replace(environment(), name=name, variables=GIVEN)

    project = Project("shop", {"staging": "staging", "production": "live"}, ())
    (tmp_path / "projects.json").touch()
    monkeypatch.setattr(module, "FILE", tmp_path / "projects.json")
    monkeypatch.setattr(module, "read_settings", lambda: Settings({"shop": project}, 1.0))
    monkeypatch.setattr(module, "has_inventory", lambda name: name == "live")
    monkeypatch.setattr(module, "load_environment", load)
    assert project_settings("shop").secrets == {"COMPOSER_AUTH": "{}"}
    assert project_settings("other").secrets == {}
