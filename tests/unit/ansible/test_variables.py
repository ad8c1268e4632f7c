# SPDX-License-Identifier: GPL-3.0-or-later
"""Setting, deleting and moving application variables between the plain file and the vault."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from trivet.errors import InputError
from trivet.machines.ansible import secrets, variables
from trivet.model import Environment, Node


@pytest.fixture
def environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Environment:
    monkeypatch.setattr(
        secrets, "_run_ansible_vault", lambda verb, path, text="": path.read_text() if verb == "decrypt" else text
    )
    folder = tmp_path / "group_vars" / "all"
    folder.mkdir(parents=True)
    (folder / "secrets.yml").write_text("trivet_secrets: {redis_password: hidden}\n")
    return Environment("test", tmp_path, (Node("node-1", 1, "192.0.2.1"),), ("192.0.2.21",), "6", ("shop.example",))


def loaded(environment: Environment) -> Environment:
    """Reload the environment's variables from its files."""
    folder = environment.inventory / "group_vars" / "all"
    values: dict[str, object] = {}
    for path in folder.glob("*.yml"):
        values |= yaml.safe_load(path.read_text()) or {}
    return replace(environment, variables=values)


def test_moves_a_variable_between_plain_and_sensitive(environment: Environment) -> None:
    assert variables.set_variable(environment, "env:KEY", "1", sensitive=False)
    environment = loaded(environment)
    assert not variables.set_variable(environment, "env:KEY", "1", sensitive=False)
    assert variables.set_variable(environment, "env:KEY", "2", sensitive=True)
    environment = loaded(environment)
    assert variables.variables_under(environment, variables.PLAIN) == {}
    assert variables.variables_under(environment, variables.SENSITIVE) == {"env:KEY": "2"}
    assert environment.variables["trivet_secrets"] == {"redis_password": "hidden"}
    variables.delete_variable(environment, "env:KEY")
    assert variables.variables_of(loaded(environment)) == {}


@pytest.mark.parametrize("name", ["", "a b", "env:", "-x", "other:X", "env:X=Y", "1X"])
def test_rejects_an_invalid_name(name: str, environment: Environment) -> None:
    with pytest.raises(InputError, match="not a valid variable name"):
        variables.set_variable(environment, name, "x", sensitive=False)


def test_cannot_delete_a_missing_variable(environment: Environment) -> None:
    with pytest.raises(InputError, match="has no variable env:X"):
        variables.delete_variable(environment, "env:X")


def test_does_not_shadow_variables_in_another_file(environment: Environment) -> None:
    elsewhere = replace(environment, variables={"trivet_variables": {"env:OLD": "1"}})
    with pytest.raises(InputError, match=r"is defined in another file .* move it to .*variables\.yml"):
        variables.set_variable(elsewhere, "env:NEW", "1", sensitive=False)
    assert not variables.variables_file(environment).exists()


def test_rejects_anything_but_a_dictionary_of_scalars(environment: Environment) -> None:
    with pytest.raises(InputError, match="trivet_variables must be a dictionary"):
        variables.variables_of(replace(environment, variables={"trivet_variables": {"env:X": ["a"]}}))


@settings(max_examples=60, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(value=st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"])), sensitive=st.booleans())
def test_any_value_round_trips(environment: Environment, value: str, sensitive: bool) -> None:
    before = loaded(environment)
    try:
        variables.set_variable(before, "env:KEY", value, sensitive=sensitive)
    except InputError:
        assert loaded(environment) == before
    else:
        assert variables.variables_of(loaded(environment)) == {"env:KEY": value}


def test_preserves_the_spelling_of_hand_edited_values(environment: Environment) -> None:
    path = variables.variables_file(environment)
    path.write_text("trivet_variables: {env:A: 0612345670, env:B: 12:30, env:C: yes, env:D: 20.10, env:E: text}\n")
    wanted = {"env:A": "0612345670", "env:B": "12:30", "env:C": "yes", "env:D": "20.10", "env:E": "text"}
    assert variables.variables_of(loaded(environment)) == wanted
    variables.set_variable(loaded(environment), "env:F", "1", sensitive=False)
    assert variables.variables_of(loaded(environment)) == wanted | {"env:F": "1"}


@pytest.mark.parametrize("sensitive", [True, False])
def test_rejects_a_non_utf8_value_before_writing(environment: Environment, sensitive: bool) -> None:
    files = sorted(environment.inventory.rglob("*"))
    key = b"Gr\xfcn-4711".decode("utf-8", "surrogateescape")
    with pytest.raises(InputError, match=r"env:KEY is not UTF-8 \(line 1, column 3\)"):
        variables.set_variable(environment, "env:KEY", key, sensitive=sensitive)
    assert sorted(environment.inventory.rglob("*")) == files
