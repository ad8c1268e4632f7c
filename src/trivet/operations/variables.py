# SPDX-License-Identifier: GPL-3.0-or-later
"""The variables that an application gets in an environment: read, set, deleted."""

from __future__ import annotations

from typing import Protocol

from trivet.branches import variables as inherited
from trivet.branches.lifecycle import Integration
from trivet.branches.state import BranchEnvironment
from trivet.branches.variables import Variable
from trivet.errors import InputError
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.variables import (
    SENSITIVE,
    check_name,
    check_value,
    delete_variable,
    given,
    set_variable,
    variables_file,
    variables_of,
)
from trivet.model import Environment
from trivet.operations.integration import here, is_branch, named
from trivet.release.project.variables import BUILD

__all__ = ["Variable", "Variables", "variables_for", "variables_of_inventory"]


class Variables(Protocol):
    """The variables of an environment.

    Attributes:
        name: of the environment.
        told_by: the command that tells a sensitive one.
    """

    name: str
    told_by: str

    def applied_by(self, name: str) -> str:
        """The command by which the application, or its next build, gets a variable."""

    def all(self) -> dict[str, Variable]:
        """All of them, by name."""

    def set(self, name: str, value: str, *, sensitive: bool) -> bool:
        """Have a variable; whether anything changed.

        Raises:
            InputError: name or value cannot be one.
        """

    def delete(self, name: str) -> None:
        """Have a variable no more.

        Raises:
            InputError: there is none.
        """


def variables_for(name: str) -> Variables:
    """The variables of an environment with an inventory, or of that of a branch of this machine.

    Args:
        name: ENV, or PROJECT:BRANCH.

    Raises:
        InputError: there is no such environment.
    """
    integration = here()
    return _OfBranch(integration, name) if is_branch(integration, name) else _OfInventory(load_environment(name))


def variables_of_inventory(environment: Environment) -> Variables:
    """Those of an environment that is loaded already."""
    return _OfInventory(environment)


class _OfInventory:
    def __init__(self, environment: Environment) -> None:
        self._loaded: Environment | None = environment
        self._inventory = environment.inventory
        self._label = environment.label
        self.name = environment.name
        self.told_by = f"ansible-vault view {variables_file(environment).with_name('secrets.yml')}"

    @property
    def _environment(self) -> Environment:
        """Loaded again after each change."""
        self._loaded = self._loaded or load_environment(str(self._inventory))
        return self._loaded

    def applied_by(self, name: str) -> str:
        return f"trivet deploy {self._label} DIR" if name.startswith(BUILD) else f"trivet redeploy {self._label}"

    def all(self) -> dict[str, Variable]:
        hidden = given(self._environment, SENSITIVE)
        found = variables_of(self._environment)
        return {name: Variable(name, value, name in hidden, self.name) for name, value in sorted(found.items())}

    def set(self, name: str, value: str, *, sensitive: bool) -> bool:
        changed = set_variable(self._environment, name, value, sensitive=sensitive)
        self._loaded = None
        return changed

    def delete(self, name: str) -> None:
        delete_variable(self._environment, name)
        self._loaded = None


class _OfBranch:
    def __init__(self, integration: Integration, name: str) -> None:
        self._integration = integration
        self._registry = integration.registry
        self._project, self.name = named(integration, name)
        self._found()
        self._label = name
        self.told_by = f"trivet ssh {name} -- printenv"

    def _found(self) -> BranchEnvironment:
        return self._registry.get(self._project, self.name)

    def applied_by(self, name: str) -> str:
        return "git push" if name.startswith(BUILD) else f"trivet environment redeploy {self._label}"

    def all(self) -> dict[str, Variable]:
        found = inherited.variables_of(self._registry.lineage(self._found()))
        return dict(sorted(found.items()))

    def set(self, name: str, value: str, *, sensitive: bool) -> bool:
        check_name(name)
        check_value(name, value)
        with self._registry.turn(self._project, self.name):
            found = self._found()
            changed = inherited.have(found, name, value, sensitive=sensitive)
            self._registry.save(found)
        return changed

    def delete(self, name: str) -> None:
        with self._registry.turn(self._project, self.name):
            found = self._found()
            if name not in found.variables:
                origin = self.all().get(name)
                where = f": it comes from {origin.origin}" if origin else ""
                raise InputError(f"{self.name} has no variable {name} of its own{where}", "trivet variable list")
            inherited.drop(found, name)
            self._registry.save(found)
