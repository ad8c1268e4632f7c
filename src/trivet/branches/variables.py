# SPDX-License-Identifier: GPL-3.0-or-later
"""A branch environment's own variables, and those that it inherits from its ancestors."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from trivet.branches.state import BranchEnvironment
from trivet.release.build import BuildSettings
from trivet.release.project.variables import for_builds


@dataclass(frozen=True, slots=True)
class Variable:
    """A variable of an environment.

    Attributes:
        name: ``NAME``, ``env:NAME`` or ``php:NAME``, as on Adobe Commerce Cloud.
        sensitive: Whether the value is hidden from output.
        origin: The branch that defines it.
    """

    name: str
    value: str
    sensitive: bool
    origin: str


def variables_of(lineage: Sequence[BranchEnvironment]) -> dict[str, Variable]:
    """Return the effective variables by name, given an environment and its ancestors. The nearest definition wins."""
    return {
        name: Variable(name, value, name in item.sensitive, item.branch)
        for item in reversed(lineage)
        for name, value in item.variables.items()
    }


def with_variables(settings: BuildSettings, lineage: Sequence[BranchEnvironment]) -> BuildSettings:
    """Return the build settings with an environment's own and inherited build variables added."""
    variables = variables_of(lineage).values()
    plain = for_builds({item.name: item.value for item in variables if not item.sensitive})
    secret = for_builds({item.name: item.value for item in variables if item.sensitive})
    return replace(
        settings,
        variables={name: value for name, value in settings.variables.items() if name not in secret} | plain,
        secrets={name: value for name, value in settings.secrets.items() if name not in plain} | secret,
    )


def set_variable(environment: BranchEnvironment, name: str, value: str, *, sensitive: bool) -> bool:
    """Set a variable on an environment, and return whether anything changed."""
    if environment.variables.get(name) == value and (name in environment.sensitive) == sensitive:
        return False
    unset_variable(environment, name)
    environment.variables[name] = value
    environment.sensitive += [name] if sensitive else []
    return True


def unset_variable(environment: BranchEnvironment, name: str) -> None:
    environment.variables.pop(name, None)
    environment.sensitive = [known for known in environment.sensitive if known != name]


def reparent(parent: BranchEnvironment, child: BranchEnvironment) -> None:
    """Reparent the child of a deleted environment, and copy the variables that it inherited from it."""
    for name, value in parent.variables.items():
        if name not in child.variables:
            set_variable(child, name, value, sensitive=name in parent.sensitive)
    child.parent = parent.parent
