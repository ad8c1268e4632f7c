# SPDX-License-Identifier: GPL-3.0-or-later
"""What describes a verb: its role, its options by SSH, and its form for buttons and REST. Pure."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from trivet.errors import InputError

FLAG, VALUE = False, True
SHOWN: Mapping[str, bool] = {"--json": FLAG}
WORD = r"[A-Za-z0-9_][A-Za-z0-9_.-]*"

Values = Mapping[str, str]
"""Arguments by their names; a flag is ``true`` or empty."""


class Trait(StrEnum):
    """What an environment must be or have for a verb; each value completes "it takes …"."""

    BRANCH = "a branch environment"
    ACTIVE = "an active branch environment"
    INACTIVE = "an inactive branch environment"
    AWAKE = "a branch environment that is awake"
    ASLEEP = "a branch environment that sleeps"
    CHILD = "an active branch environment with a parent"
    GIT = "a repository on a grid machine"
    CLUSTER = "a cluster"
    VARIABLES = "a branch environment, or the console of the controller, which has the inventory"
    BACKUPS = "a cluster that is backed up"
    METRICS = "a cluster that records metrics"
    MACHINES = "the console of the controller, which has the provider"
    UNFINISHED = "an unfinished rotation, and the console of the controller"


@dataclass(frozen=True, slots=True)
class Argument:
    """A field of a form, and a key of a request.

    Attributes:
        option: of the command; empty for a word after the environment.
        pattern: that all of a value matches.
        choices: all that it takes.
        among: names what an environment offers as choices, such as ``snapshots``.
        piped: it goes by standard input and is kept nowhere, since it may be a secret.
    """

    name: str
    label: str
    help: str = ""
    option: str = ""
    required: bool = True
    flag: bool = False
    pattern: str = WORD
    longest: int = 200
    choices: tuple[str, ...] = ()
    among: str = ""
    piped: bool = False

    def checked(self, value: object) -> str:
        """A value of a form or of JSON, as text.

        Raises:
            InputError: it takes no such value.
        """
        if self.flag:
            if value not in (True, False, "true", "false", "", None):
                raise InputError(f"{self.name} takes true or false")
            return "true" if value in (True, "true") else ""
        if value is None or value == "":
            if self.required:
                raise InputError(f"{self.name} is missing")
            return ""
        if isinstance(value, int) and not isinstance(value, bool) and value.bit_length() < 64:
            value = str(value)
        if not isinstance(value, str) or len(value) > self.longest or re.search(r"[\x00\ud800-\udfff]", value):
            raise InputError(f"{self.name} takes a text of up to {self.longest} characters")
        if self.choices and value not in self.choices:
            raise InputError(f"{self.name} takes {', '.join(self.choices)}")
        if not (self.piped or self.among or re.fullmatch(self.pattern, value)):
            raise InputError(f"{self.name} cannot be {value!r}. {self.help}".strip())
        return value


@dataclass(frozen=True, slots=True)
class Form:
    """A verb as a button, and as a path of the REST API.

    Attributes:
        slug: last part of that path.
        page: where the button stands: ``environment``, ``changes``, ``backups``, ``performance``, ``variables``
            or ``snapshots``.
        planned: where it changes a cluster, its plan is shown first.
        typed: data are replaced or removed, so the name of the environment has to be typed.
    """

    slug: str
    title: str
    summary: str
    takes: Trait
    arguments: tuple[Argument, ...] = ()
    page: str = "environment"
    planned: bool = False
    typed: bool = False

    def checked(self, given: Mapping[str, object]) -> dict[str, str]:
        """A value for each argument.

        Raises:
            InputError: one is unknown, missing or wrong.
        """
        names = [item.name for item in self.arguments]
        if unknown := sorted(given.keys() - set(names)):
            raise InputError(f"{self.slug} takes {', '.join(names) or 'no arguments'}, and not {unknown[0][:40]!r}")
        return {item.name: item.checked(given.get(item.name)) for item in self.arguments}


@dataclass(frozen=True, slots=True)
class Verb:
    """A command that may be asked for.

    Attributes:
        role: that it takes.
        options: that may be given by SSH: whether each has a value.
        added: what it always gets: nobody can be asked, and no file of this machine is written.
        rest: what follows the branch goes to the application as it is.
        branch: whether it is about a branch; else about a project.
        cluster: it takes an inventory. Not by SSH, where no plan would be shown and no activity kept.
        from_parent: it copies the parent's data, and takes the role there too.
    """

    role: str
    options: Mapping[str, bool] = field(default_factory=lambda: SHOWN)
    added: tuple[str, ...] = ()
    rest: bool = False
    branch: bool = True
    cluster: bool = False
    from_parent: bool = False
    form: Form | None = None
