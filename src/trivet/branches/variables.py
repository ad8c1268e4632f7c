# SPDX-License-Identifier: GPL-3.0-or-later
"""The variables of a branch environment: its own, and those that it inherits from its parents. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from trivet.branches.state import BranchEnvironment
from trivet.release.build import BuildSettings
from trivet.release.project.variables import for_builds


@dataclass(frozen=True, slots=True)
class Variable:
    """A variable as an environment has it.

    Attributes:
        name: as the platform has it: ``NAME``, ``env:NAME`` or ``php:NAME``.
        origin: the branch that has it itself.
    """

    name: str
    value: str
    sensitive: bool
    origin: str


def variables_of(lineage: Sequence[BranchEnvironment]) -> dict[str, Variable]:
    """All that an environment has, by name: what is nearer wins.

    Args:
        lineage: the environment, its parent, and so on.
    """
    return {
        name: Variable(name, value, name in item.sensitive, item.branch)
        for item in reversed(lineage)
        for name, value in item.variables.items()
    }


def with_variables(settings: BuildSettings, lineage: Sequence[BranchEnvironment]) -> BuildSettings:
    """The settings of a build with the variables of builds that an environment has itself or inherits."""
    found = variables_of(lineage).values()
    plain = for_builds({item.name: item.value for item in found if not item.sensitive})
    secret = for_builds({item.name: item.value for item in found if item.sensitive})
    return replace(
        settings,
        variables={name: value for name, value in settings.variables.items() if name not in secret} | plain,
        secrets={name: value for name, value in settings.secrets.items() if name not in plain} | secret,
    )


def have(environment: BranchEnvironment, name: str, value: str, *, sensitive: bool) -> bool:
    """Have an environment have a variable itself; whether anything changed."""
    if environment.variables.get(name) == value and (name in environment.sensitive) == sensitive:
        return False
    drop(environment, name)
    environment.variables[name] = value
    environment.sensitive += [name] if sensitive else []
    return True


def drop(environment: BranchEnvironment, name: str) -> None:
    """Have an environment not have a variable itself. Harmless when it does not."""
    environment.variables.pop(name, None)
    environment.sensitive = [known for known in environment.sensitive if known != name]


def hand_down(parent: BranchEnvironment, child: BranchEnvironment) -> None:
    """Have a child of an environment that goes keep what it inherited from it."""
    for name, value in parent.variables.items():
        if name not in child.variables:
            have(child, name, value, sensitive=name in parent.sensitive)
    child.parent = parent.parent
