# SPDX-License-Identifier: GPL-3.0-or-later
"""A requested action, and its translation into a ``trivet`` command line."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.console_backend.environments import EnvironmentView
from trivet.model.action import Form, Values
from trivet.model.action_table import ACTIONS, BRANCH, FORMS, GUARD_PAGE, MERGE


@dataclass(frozen=True, slots=True)
class ActionRequest:
    """An action by name, with its target environment and its validated form values."""

    name: str
    place: EnvironmentView
    values: Values

    @property
    def form(self) -> Form:
        return FORMS[self.name]

    @property
    def changes_guard(self) -> bool:
        return self.form.page == GUARD_PAGE

    @property
    def branches(self) -> list[str]:
        """The branches that the action changes or copies data from. The caller needs its role on each."""
        branches = [self.place.branch]
        if self.name in (BRANCH, MERGE):
            branches += self.values.values()
        if ACTIONS[self.name].from_parent and self.place.own and self.place.own.parent:
            branches.append(self.place.own.parent)
        return branches

    @property
    def piped(self) -> str:
        """The command's standard input."""
        return "".join(self.values[item.name] for item in self.form.arguments if item.piped)

    @property
    def what(self) -> str:
        """A description of the action that omits values which may be secret."""
        if self.name == BRANCH:
            return f"branch from {self.place.branch}"
        options, positional = self._arguments()
        named = [option.removeprefix("--").replace("=", " ", 1) for option in options]
        action = "merge into" if self.name == MERGE else self.form.slug.replace("-", " ")
        return f"{action} {', '.join([*positional, *named])}".strip()

    def argv(self, *more: str) -> list[str]:
        """Return the ``trivet`` arguments, with extra options. User values cannot be parsed as options."""
        environment, (options, positional) = self.place, self._arguments()
        if self.name == BRANCH:
            positional = [f"{environment.project}:{positional[0]}", environment.branch]
        elif self.name == MERGE and environment.own is None:
            positional = [f"{environment.project}:{environment.branch}", *positional]
        else:
            positional = [environment.typed, *positional]
        return [*self.name.split(), *ACTIONS[self.name].added, *more, *options, "--", *positional]

    def _arguments(self) -> tuple[list[str], list[str]]:
        given = [(item, value) for item in self.form.arguments if (value := self.values[item.name]) and not item.piped]
        options = [item.option if item.flag else f"{item.option}={value}" for item, value in given if item.option]
        return options, [value for item, value in given if not item.option]
