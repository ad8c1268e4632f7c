# SPDX-License-Identifier: GPL-3.0-or-later
"""A branch inherits its parents' variables, and can override them."""

from __future__ import annotations

from pathlib import Path

import pytest

from trivet.branches.state import BranchEnvironment, Registry
from trivet.branches.variables import reparent, set_variable, unset_variable, variables_of, with_variables
from trivet.release.build import BuildSettings


@pytest.fixture
def family(tmp_path: Path) -> tuple[Registry, BranchEnvironment, BranchEnvironment, BranchEnvironment]:
    registry = Registry(tmp_path)
    main = registry.new("shop", "main", "shops.example", None)
    feature = registry.new("shop", "feature", "shops.example", main)
    detail = registry.new("shop", "feature/detail", "shops.example", feature)
    set_variable(main, "env:KEY", "main's", sensitive=True)
    set_variable(main, "env:COLOUR", "red", sensitive=False)
    set_variable(feature, "env:COLOUR", "blue", sensitive=False)
    registry.save(main)
    registry.save(feature)
    return registry, main, feature, detail


def test_nearest_definition_wins(
    family: tuple[Registry, BranchEnvironment, BranchEnvironment, BranchEnvironment],
) -> None:
    registry, _main, feature, detail = family
    found = variables_of(registry.lineage(detail))
    assert {name: (item.value, item.origin, item.sensitive) for name, item in found.items()} == {
        "env:KEY": ("main's", "main", True),
        "env:COLOUR": ("blue", "feature", False),
    }
    unset_variable(feature, "env:COLOUR")
    registry.save(feature)
    assert variables_of(registry.lineage(detail))["env:COLOUR"].value == "red"


def test_branch_build_variables_override_the_project(
    family: tuple[Registry, BranchEnvironment, BranchEnvironment, BranchEnvironment],
) -> None:
    registry, main, feature, detail = family
    set_variable(main, "build:MODE", "slow", sensitive=False)
    set_variable(feature, "build:AUTH", "secret", sensitive=True)
    registry.save(main)
    registry.save(feature)
    of_project = BuildSettings(variables={"MODE": "fast", "AUTH": "none"}, secrets={"TOKEN": "hidden"})
    settings = with_variables(of_project, registry.lineage(detail))
    assert settings.variables == {"MODE": "slow"}
    assert settings.secrets == {"TOKEN": "hidden", "AUTH": "secret"}


def test_setting_a_variable_is_idempotent(
    family: tuple[Registry, BranchEnvironment, BranchEnvironment, BranchEnvironment],
) -> None:
    _registry, main, _feature, _detail = family
    assert not set_variable(main, "env:KEY", "main's", sensitive=True)
    assert set_variable(main, "env:KEY", "main's", sensitive=False)
    assert main.sensitive == [] and main.variables["env:KEY"] == "main's"


def test_child_keeps_the_variables_of_a_deleted_parent(
    family: tuple[Registry, BranchEnvironment, BranchEnvironment, BranchEnvironment],
) -> None:
    registry, _main, feature, detail = family
    before = {name: (item.value, item.sensitive) for name, item in variables_of(registry.lineage(detail)).items()}
    reparent(feature, detail)
    registry.remove(feature)
    after = {name: (item.value, item.sensitive) for name, item in variables_of(registry.lineage(detail)).items()}
    assert detail.parent == "main"
    assert after == before


def test_lineage_stops_at_a_parent_cycle(tmp_path: Path) -> None:
    registry = Registry(tmp_path)
    main = registry.new("shop", "main", "shops.example", None)
    feature = registry.new("shop", "feature", "shops.example", main)
    main.parent = "feature"
    registry.save(main)
    assert [item.branch for item in registry.lineage(feature)] == ["feature", "main"]
