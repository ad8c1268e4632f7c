# SPDX-License-Identifier: GPL-3.0-or-later
"""Application variables of an environment. Plain ones are stored in a YAML file, sensitive ones in the vault."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from trivet.errors import InputError
from trivet.machines.ansible.secrets import SENSITIVE as SENSITIVE
from trivet.machines.ansible.secrets import read_vault, secrets_file, write_vault
from trivet.machines.ansible.yaml_writer import dump_yaml
from trivet.model.environment import Environment
from trivet.node.common.atomic import replace_file
from trivet.release.project.variables import ENVIRONMENT, NAME
from trivet.user_input import MAX_INPUT_BYTES, MAX_INPUT_MIB, PROCESS_VARIABLE_NAME

PLAIN = "trivet_variables"
FILE_HEADER = "# Application variables, managed by `trivet variable`. You can also edit this file by hand.\n---\n"


def variables_file(environment: Environment) -> Path:
    return secrets_file(environment).with_name("variables.yml")


def variables_of(environment: Environment) -> dict[str, str]:
    """Return both the plain and the sensitive variables."""
    return variables_under(environment, PLAIN) | variables_under(environment, SENSITIVE)


def variables_under(environment: Environment, key: str) -> dict[str, str]:
    """Return the variables under the inventory key ``key``, with their values as strings."""
    values = environment.variables.get(key) or {}
    if not isinstance(values, Mapping) or not all(isinstance(value, str | int | float) for value in values.values()):
        raise InputError(f"{environment.inventory}: {key} must be a dictionary of scalar values")
    if all(isinstance(value, str) for value in values.values()):
        return {str(name): str(value) for name, value in values.items()}
    return _to_strings(values, variables_file(environment), key)


def _to_strings(values: Mapping[Any, Any], path: Path, key: str) -> dict[str, str]:
    spellings = _raw_scalars(path, key)
    return {str(name): _to_string(value, spellings.get(str(name))) for name, value in values.items()}


def _raw_scalars(path: Path, key: str) -> dict[str, str]:
    """Return the values under ``key`` as spelled in the file, before YAML converts them to numbers or booleans."""
    try:
        top = yaml.compose(path.read_text(encoding="utf-8"), Loader=yaml.CSafeLoader) if path.is_file() else None
    except (OSError, ValueError, yaml.YAMLError):
        return {}
    for name, table in top.value if isinstance(top, yaml.MappingNode) else ():
        if name.value == key and isinstance(table, yaml.MappingNode):
            return {str(item.value): value.value for item, value in table.value if isinstance(value, yaml.ScalarNode)}
    return {}


def _to_string(value: str | int | float, spelling: str | None) -> str:
    """Return a value as it was spelled: ``yes`` rather than ``True``, ``0612345670`` rather than ``103402424``."""
    if isinstance(value, str):
        return value
    if spelling is not None and yaml.safe_load(spelling) == value:
        return spelling
    return str(value).lower() if isinstance(value, bool) else str(value)


def check_name(name: str) -> None:
    if not NAME.fullmatch(name):
        raise InputError(
            f"{name!r} is not a valid variable name: "
            "use NAME, env:NAME, php:NAME or build:NAME, with letters, digits and _ . -"
        )
    _, prefix, process_name = name.partition(ENVIRONMENT)
    if prefix and not re.fullmatch(PROCESS_VARIABLE_NAME, process_name):
        raise InputError(f"{process_name!r} is not a valid environment variable name: use letters, digits and _")


def check_value(name: str, value: str) -> None:
    """Raise an InputError if the value is not UTF-8, is too large, or contains a NUL character."""
    try:
        size = len(value.encode("utf-8"))
    except UnicodeEncodeError as error:
        before = value[: error.start]
        position = f"line {before.count(chr(10)) + 1}, column {error.start - before.rfind(chr(10))}"
        raise InputError(f"the value of {name} is not UTF-8 ({position}); save the file as UTF-8") from error
    if size > MAX_INPUT_BYTES:
        raise InputError(f"the value of {name} is larger than {MAX_INPUT_MIB} MiB")
    if "\0" in value:
        raise InputError(f"the value of {name} must not contain a NUL character")


def set_variable(environment: Environment, name: str, value: str, *, sensitive: bool) -> bool:
    """Store a variable as either plain or sensitive, effective at the next deploy. Return whether anything changed."""
    check_name(name)
    check_value(name, value)
    target_key, other_key = (SENSITIVE, PLAIN) if sensitive else (PLAIN, SENSITIVE)
    # Write before deleting, so that a rejected value leaves the previous one in place.
    changed = _store(environment, target_key, name, value)
    return _store(environment, other_key, name, None) or changed


def delete_variable(environment: Environment, name: str) -> None:
    """Delete a variable, effective at the next deploy."""
    if name not in variables_of(environment):
        raise InputError(f"{environment.name} has no variable {name}", f"trivet variable list {environment.label}")
    for key in (PLAIN, SENSITIVE):
        _store(environment, key, name, None)


def _store(environment: Environment, key: str, name: str, value: str | None) -> bool:
    """Set a plain or sensitive variable, or delete it if ``value`` is None. Return whether anything changed.

    Raises:
        InputError: Another inventory file defines ``key``, so one definition would override the other.
    """
    values = variables_under(environment, key)
    if values.get(name) == value:
        return False
    path = secrets_file(environment) if key == SENSITIVE else variables_file(environment)
    content = _read_file(path, key)
    if _to_strings(content.get(key) or {}, path, key) != values:
        raise InputError(
            f"{key} of {environment.name} is defined in another file of {environment.inventory}: move it to {path}"
        )
    if value is None:
        del values[name]
    else:
        values[name] = value
    content[key] = values
    if key == SENSITIVE:
        write_vault(path, content)
    else:
        text = dump_yaml(content, path, FILE_HEADER)
        path.parent.mkdir(parents=True, exist_ok=True)
        replace_file(path, text)
    return True


def _read_file(path: Path, key: str) -> dict[str, Any]:
    if not path.exists():
        return {}
    if key == SENSITIVE:
        return read_vault(path)
    try:
        content = yaml.load(path.read_text(encoding="utf-8"), Loader=yaml.CSafeLoader) or {}
    except yaml.YAMLError as error:
        raise InputError(f"{path} cannot be read: {error}") from error
    if not isinstance(content, dict):
        raise InputError(f"{path} must contain a dictionary of variables")
    return content
