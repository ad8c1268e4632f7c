# SPDX-License-Identifier: GPL-3.0-or-later
"""A verb for an environment with its arguments, and the command that it is. Pure."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.console_backend.environments import EnvironmentView
from trivet.model.action import Form, Values
from trivet.model.action_table import BRANCH, FORMS, MERGE, VERBS


@dataclass(frozen=True, slots=True)
class ActionRequest:
    """What somebody asks for.

    Attributes:
        name: of the verb.
        values: checked by its form.
    """

    name: str
    place: EnvironmentView
    values: Values

    @property
    def form(self) -> Form:
        """That of the verb."""
        return FORMS[self.name]

    @property
    def branches(self) -> list[str]:
        """All that it changes or copies data from: it takes its role for each."""
        found = [self.place.branch]
        if self.name in (BRANCH, MERGE):
            found += self.values.values()
        if VERBS[self.name].from_parent and self.place.own and self.place.own.parent:
            found.append(self.place.own.parent)
        return found

    @property
    def piped(self) -> str:
        """What the command gets on standard input."""
        return "".join(self.values[item.name] for item in self.form.arguments if item.piped)

    @property
    def what(self) -> str:
        """In words, without what may be a secret."""
        if self.name == BRANCH:
            return f"branch from {self.place.branch}"
        options, words = self._arguments()
        named = [option.removeprefix("--").replace("=", " ", 1) for option in options]
        verb = "merge into" if self.name == MERGE else self.form.slug.replace("-", " ")
        return f"{verb} {', '.join([*words, *named])}".strip()

    def words(self, *more: str) -> list[str]:
        """The arguments of ``trivet``, with further options. No value can become an option."""
        place, (options, words) = self.place, self._arguments()
        if self.name == BRANCH:
            words = [f"{place.project}:{words[0]}", place.branch]
        elif self.name == MERGE and place.own is None:
            words = [f"{place.project}:{place.branch}", *words]
        else:
            words = [place.typed, *words]
        return [*self.name.split(), *VERBS[self.name].added, *more, *options, "--", *words]

    def _arguments(self) -> tuple[list[str], list[str]]:
        given = [(item, value) for item in self.form.arguments if (value := self.values[item.name]) and not item.piped]
        options = [item.option if item.flag else f"{item.option}={value}" for item, value in given if item.option]
        return options, [value for item, value in given if not item.option]
