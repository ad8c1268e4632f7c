# SPDX-License-Identifier: GPL-3.0-or-later
"""Read, set and delete an environment's application variables."""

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
    set_variable,
    variables_file,
    variables_of,
    variables_under,
)
from trivet.model import Environment
from trivet.operations.integration import is_branch, local_integration, resolve_branch
from trivet.release.project.variables import BUILD


class Variables(Protocol):
    """The variables of an environment.

    Attributes:
        name: The environment's name.
        told_by: The command that reveals a sensitive value.
    """

    name: str
    told_by: str

    def applied_by(self, name: str) -> str:
        """Return the command that makes a change of this variable take effect."""

    def all(self) -> dict[str, Variable]:
        """Return all variables by name."""

    def set(self, name: str, value: str, *, sensitive: bool) -> bool:
        """Set a variable, and return whether it changed. Raise InputError for an invalid name or value."""

    def delete(self, name: str) -> None:
        """Delete a variable. Raise InputError if it does not exist."""


def variables_for(name: str) -> Variables:
    """Return the variables of ENV, or of a PROJECT:BRANCH on this machine."""
    integration = local_integration()
    return (
        _BranchVariables(integration, name)
        if is_branch(integration, name)
        else _InventoryVariables(load_environment(name))
    )


def variables_of_inventory(environment: Environment) -> Variables:
    return _InventoryVariables(environment)


class _InventoryVariables:
    def __init__(self, environment: Environment) -> None:
        self._loaded: Environment | None = environment
        self._inventory = environment.inventory
        self._label = environment.label
        self.name = environment.name
        self.told_by = f"ansible-vault view {variables_file(environment).with_name('secrets.yml')}"

    @property
    def _environment(self) -> Environment:
        """The inventory, reloaded after each change."""
        self._loaded = self._loaded or load_environment(str(self._inventory))
        return self._loaded

    def applied_by(self, name: str) -> str:
        return f"trivet deploy {self._label} DIR" if name.startswith(BUILD) else f"trivet redeploy {self._label}"

    def all(self) -> dict[str, Variable]:
        sensitive_names = variables_under(self._environment, SENSITIVE)
        values = variables_of(self._environment)
        return {
            name: Variable(name, value, name in sensitive_names, self.name) for name, value in sorted(values.items())
        }

    def set(self, name: str, value: str, *, sensitive: bool) -> bool:
        changed = set_variable(self._environment, name, value, sensitive=sensitive)
        self._loaded = None
        return changed

    def delete(self, name: str) -> None:
        delete_variable(self._environment, name)
        self._loaded = None


class _BranchVariables:
    def __init__(self, integration: Integration, name: str) -> None:
        self._integration = integration
        self._registry = integration.registry
        self._project, self.name = resolve_branch(integration, name)
        self._load_environment()
        self._label = name
        self.told_by = f"trivet ssh {name} -- printenv"

    def _load_environment(self) -> BranchEnvironment:
        return self._registry.get(self._project, self.name)

    def applied_by(self, name: str) -> str:
        return "git push" if name.startswith(BUILD) else f"trivet environment redeploy {self._label}"

    def all(self) -> dict[str, Variable]:
        variables = inherited.variables_of(self._registry.lineage(self._load_environment()))
        return dict(sorted(variables.items()))

    def set(self, name: str, value: str, *, sensitive: bool) -> bool:
        check_name(name)
        check_value(name, value)
        with self._registry.lock(self._project, self.name):
            environment = self._load_environment()
            changed = inherited.set_variable(environment, name, value, sensitive=sensitive)
            self._registry.save(environment)
        return changed

    def delete(self, name: str) -> None:
        with self._registry.lock(self._project, self.name):
            environment = self._load_environment()
            if name not in environment.variables:
                origin = self.all().get(name)
                source = f": it is inherited from {origin.origin}" if origin else ""
                raise InputError(f"{self.name} has no variable {name} of its own{source}", "trivet variable list")
            inherited.unset_variable(environment, name)
            self._registry.save(environment)
