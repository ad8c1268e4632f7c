# SPDX-License-Identifier: GPL-3.0-or-later
"""The variables that an environment's application gets: plain ones in a file, sensitive ones vaulted."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from trivet.errors import InputError
from trivet.machines.ansible.secrets import SENSITIVE as SENSITIVE
from trivet.machines.ansible.secrets import read_vault, secrets_file, write_vault
from trivet.machines.ansible.yaml_writer import yaml_of
from trivet.model.environment import Environment
from trivet.node.common.atomic import replace_file
from trivet.release.project.variables import ENVIRONMENT, NAME
from trivet.user_input import LARGEST_BYTES, LARGEST_MIB, PROCESS_VARIABLE_NAME

PLAIN = "trivet_variables"
HEAD = "# Variables of the application, for `trivet variable`; edit them by hand as you like.\n---\n"


def variables_file(environment: Environment) -> Path:
    """The file of the plain ones: ``group_vars/all/variables.yml`` of the inventory."""
    return secrets_file(environment).with_name("variables.yml")


def variables_of(environment: Environment) -> dict[str, str]:
    """The variables of an environment: ``trivet_variables``, and the sensitive ones of the vault.

    Raises:
        InputError: they are no dictionary of plain values.
    """
    return given(environment, PLAIN) | given(environment, SENSITIVE)


def given(environment: Environment, key: str) -> dict[str, str]:
    """The variables of one of the two kinds, wherever the inventory has them.

    Raises:
        InputError: they are no dictionary of plain values.
    """
    found = environment.variables.get(key) or {}
    if not isinstance(found, Mapping) or not all(isinstance(value, str | int | float) for value in found.values()):
        raise InputError(f"{environment.inventory}: {key} takes a dictionary of plain values")
    if all(isinstance(value, str) for value in found.values()):
        return {str(name): str(value) for name, value in found.items()}
    written = _written(variables_file(environment), key)
    return {str(name): _text(value, written.get(str(name))) for name, value in found.items()}


def _written(path: Path, key: str) -> dict[str, str]:
    """The texts of plain values as they stand in a file, where YAML makes a number or a truth value of them."""
    try:
        top = yaml.compose(path.read_text(encoding="utf-8"), Loader=yaml.CSafeLoader) if path.is_file() else None
    except (OSError, ValueError, yaml.YAMLError):
        return {}
    for name, table in top.value if isinstance(top, yaml.MappingNode) else ():
        if name.value == key and isinstance(table, yaml.MappingNode):
            return {str(item.value): value.value for item, value in table.value if isinstance(value, yaml.ScalarNode)}
    return {}


def _text(value: str | int | float, written: str | None) -> str:
    """A value as it was written: ``yes`` and not ``True``, ``0612345670`` and not ``103402424``."""
    if isinstance(value, str):
        return value
    if written is not None and yaml.safe_load(written) == value:
        return written
    return str(value).lower() if isinstance(value, bool) else str(value)


def check_name(name: str) -> None:
    """Refuse what cannot name a variable.

    Raises:
        InputError: it cannot.
    """
    if not NAME.fullmatch(name):
        raise InputError(
            f"{name!r} is no name of a variable: NAME, env:NAME, php:NAME or build:NAME of letters, digits and _ . -"
        )
    _, prefix, own = name.partition(ENVIRONMENT)
    if prefix and not re.fullmatch(PROCESS_VARIABLE_NAME, own):
        raise InputError(f"{own!r} is not a valid name of an environment variable: use letters, digits and _")


def check_value(name: str, value: str) -> None:
    """Refuse what no process can get as a variable.

    Raises:
        InputError: it is no text, such as a file in another encoding, or is too large.
    """
    try:
        size = len(value.encode("utf-8"))
    except UnicodeEncodeError as error:
        before = value[: error.start]
        place = f"line {before.count(chr(10)) + 1}, column {error.start - before.rfind(chr(10))}"
        raise InputError(f"the value of {name} is not UTF-8 ({place}); save the file as UTF-8") from error
    if size > LARGEST_BYTES:
        raise InputError(f"the value of {name} has more than {LARGEST_MIB} MiB")
    if "\0" in value:
        raise InputError(f"the value of {name} has a character NUL, which no variable can have")


def set_variable(environment: Environment, name: str, value: str, *, sensitive: bool) -> bool:
    """Have a variable, of one kind alone; whether anything changed. The application gets it by its next deploy.

    Raises:
        InputError: name or value cannot be one, or the inventory has variables in another file.
    """
    check_name(name)
    check_value(name, value)
    own, other = (SENSITIVE, PLAIN) if sensitive else (PLAIN, SENSITIVE)
    # In this order a value that is refused leaves the one before it.
    changed = _store(environment, own, _changed(environment, own, name, value))
    return _store(environment, other, _changed(environment, other, name, None)) or changed


def delete_variable(environment: Environment, name: str) -> None:
    """Have a variable no more. The application loses it by its next deploy.

    Raises:
        InputError: there is none, or the inventory has variables in another file.
    """
    if name not in variables_of(environment):
        raise InputError(f"{environment.name} has no variable {name}", f"trivet variable list {environment.label}")
    for key in (PLAIN, SENSITIVE):
        _store(environment, key, _changed(environment, key, name, None))


def _changed(environment: Environment, key: str, name: str, value: str | None) -> dict[str, str]:
    others = {known: old for known, old in given(environment, key).items() if known != name}
    return others if value is None else {**others, name: value}


def _store(environment: Environment, key: str, values: dict[str, str]) -> bool:
    """Write one kind, when it is not as it should be; whether it was not.

    Raises:
        InputError: another file of the inventory has it, and would win or lose against this one.
    """
    before = given(environment, key)
    if values == before:
        return False
    path = secrets_file(environment) if key == SENSITIVE else variables_file(environment)
    content = _content(path, key)
    written = _written(path, key)
    if {str(name): _text(value, written.get(str(name))) for name, value in (content.get(key) or {}).items()} != before:
        raise InputError(
            f"{key} of {environment.name} stands in another file of {environment.inventory}: move it to {path}"
        )
    content[key] = values
    if key == SENSITIVE:
        write_vault(path, content)
    else:
        _write(path, content)
    return True


def _content(path: Path, key: str) -> dict[str, Any]:
    if not path.exists():
        return {}
    if key == SENSITIVE:
        return read_vault(path)
    try:
        found = yaml.load(path.read_text(encoding="utf-8"), Loader=yaml.CSafeLoader) or {}
    except yaml.YAMLError as error:
        raise InputError(f"{path} cannot be read: {error}") from error
    if not isinstance(found, dict):
        raise InputError(f"{path} takes a dictionary of variables")
    return found


def _write(path: Path, content: Mapping[str, Any]) -> None:
    text = yaml_of(content, path, HEAD)
    path.parent.mkdir(parents=True, exist_ok=True)
    replace_file(path, text)
