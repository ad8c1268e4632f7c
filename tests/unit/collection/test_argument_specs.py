# SPDX-License-Identifier: GPL-3.0-or-later
"""Every role's argument spec matches its variables and defaults."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from trivet.node.specs.registry import SETTINGS, settings_of
from trivet.node.specs.service_spec import SettingValues

ROOT = Path(__file__).resolve().parents[3]
ROLES = sorted(path.parent.name for path in (ROOT / "roles").glob("*/defaults"))


LOOKUP = re.compile(r"\{\{ lookup\('trivet\.commerce\.contract', '(\w+)'\) \}\}")
"""A default that looks up a service spec setting."""


def defaults(role: str) -> dict[str, Any]:
    values = yaml.safe_load((ROOT / "roles" / role / "defaults" / "main.yml").read_text()) or {}
    return {name: resolve_default(name, value) for name, value in values.items()}


def resolve_default(name: str, value: Any) -> Any:
    match = LOOKUP.fullmatch(value) if isinstance(value, str) else None
    # Environment-wide settings belong to no role.
    if match is None or match[1].startswith("trivet_"):
        return value
    assert match[1] == name, "a role default must look up the setting with the same name"
    return settings_of(SettingValues())[name]


def options(role: str) -> dict[str, Any]:
    specs = yaml.safe_load((ROOT / "roles" / role / "meta" / "argument_specs.yml").read_text())
    return specs["argument_specs"]["main"].get("options") or {}


def test_roles_are_found() -> None:
    assert len(ROLES) >= 10


@pytest.mark.parametrize("role", ROLES)
def test_every_default_is_documented_and_every_option_exists(role: str) -> None:
    required = {name for name, option in options(role).items() if option.get("required")}
    assert set(options(role)) - required == set(defaults(role))


@pytest.mark.parametrize("role", ROLES)
def test_documented_defaults_match_the_role_defaults(role: str) -> None:
    documented = {name: option["default"] for name, option in options(role).items() if "default" in option}
    assert documented == {name: value for name, value in defaults(role).items() if name in documented}


def test_every_spec_setting_is_a_default_of_one_role() -> None:
    texts = [(ROOT / "roles" / role / "defaults" / "main.yml").read_text() for role in ROLES]
    names = [name for text in texts for name in LOOKUP.findall(text) if not name.startswith("trivet_")]
    # Topology settings belong to no role.
    assert sorted(names) == sorted(name for name in SETTINGS if not name.startswith("trivet_"))


@pytest.mark.parametrize("role", ROLES)
def test_validate_and_main_have_the_same_options(role: str) -> None:
    specs = yaml.safe_load((ROOT / "roles" / role / "meta" / "argument_specs.yml").read_text())["argument_specs"]
    assert specs["validate"]["options"] == specs["main"]["options"]


@pytest.mark.parametrize("role", ROLES)
def test_variables_have_the_prefix_of_their_role(role: str) -> None:
    assert [name for name in defaults(role) if not name.startswith(f"{role}_")] == []


@pytest.mark.parametrize("role", ROLES)
def test_every_variable_has_a_description(role: str) -> None:
    assert [name for name, option in options(role).items() if not option.get("description")] == []
