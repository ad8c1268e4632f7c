# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe an action: its required role, the options allowed over SSH, and its form in the console and REST API."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from trivet.errors import InputError

FLAG, VALUE = False, True
OUTPUT_OPTIONS: Mapping[str, bool] = {"--json": FLAG}
DEFAULT_PATTERN = r"[A-Za-z0-9_][A-Za-z0-9_.-]*"

Values = Mapping[str, str]
"""Argument values by name. A flag is ``true`` or empty."""


class Trait(StrEnum):
    """A precondition of an action. Each value completes the sentence "Requires ..." that users see."""

    BRANCH = "a branch environment"
    ACTIVE = "an active branch environment"
    INACTIVE = "an inactive branch environment"
    AWAKE = "a running branch environment"
    ASLEEP = "a paused branch environment"
    CHILD = "an active branch environment with a parent"
    GIT = "a repository on a grid machine"
    CLUSTER = "a cluster"
    VARIABLES = "a branch environment, or the console on the controller, which has the inventory"
    BACKUPS = "a cluster with backups enabled"
    METRICS = "a cluster that records metrics"
    MACHINES = "the console on the controller, which has access to the provider"
    UNFINISHED = "an unfinished rollout, and the console on the controller"


@dataclass(frozen=True, slots=True)
class Argument:
    """An argument of an action: a field of the console form, and a key in the body of the REST request.

    Attributes:
        option: The command-line option; empty for a positional argument after the environment.
        pattern: A regular expression that the whole value must match.
        longest: The maximum length.
        among: The name of an environment-specific list of choices, such as ``snapshots``.
        piped: Pass the value on stdin and never store it, because it may be a secret.
    """

    name: str
    label: str
    help: str = ""
    option: str = ""
    required: bool = True
    flag: bool = False
    pattern: str = DEFAULT_PATTERN
    longest: int = 200
    choices: tuple[str, ...] = ()
    among: str = ""
    piped: bool = False

    def checked(self, value: object) -> str:
        """Validate a form or JSON value and return it as a string. Raise an InputError if it is invalid."""
        if self.flag:
            if value not in (True, False, "true", "false", "", None):
                raise InputError(f"{self.name} must be true or false")
            return "true" if value in (True, "true") else ""
        if value is None or value == "":
            if self.required:
                raise InputError(f"{self.name} is missing")
            return ""
        if isinstance(value, int) and not isinstance(value, bool) and value.bit_length() < 64:
            value = str(value)
        if not isinstance(value, str) or len(value) > self.longest or re.search(r"[\x00\ud800-\udfff]", value):
            raise InputError(f"{self.name} must be a string of at most {self.longest} characters")
        if self.choices and value not in self.choices:
            raise InputError(f"{self.name} must be one of {', '.join(self.choices)}")
        if not (self.piped or self.among or re.fullmatch(self.pattern, value)):
            raise InputError(f"{self.name} cannot be {value!r}. {self.help}".strip())
        return value


@dataclass(frozen=True, slots=True)
class Form:
    """How an action is presented in the console (button and form) and in the REST API (path and arguments).

    Attributes:
        slug: The last segment of the REST path.
        takes: The precondition that the environment must meet.
        page: The page with the button: ``environment``, ``changes``, ``backups``, ``performance``, ``variables``
            or ``snapshots``.
        planned: Show a plan first if the action changes a cluster.
        typed: Require typing the environment's name to confirm, because data is replaced or deleted.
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
        """Validate a request and return a value for each argument. Raise an InputError if it is invalid."""
        names = [item.name for item in self.arguments]
        if unknown := sorted(given.keys() - set(names)):
            raise InputError(f"unknown argument {unknown[0][:40]!r}; {self.slug} accepts {', '.join(names) or 'none'}")
        return {item.name: item.checked(given.get(item.name)) for item in self.arguments}


@dataclass(frozen=True, slots=True)
class Action:
    """A ``trivet`` command that users can run over SSH, in the console or through the REST API.

    Attributes:
        role: The minimum role.
        options: The options allowed over SSH, and whether each takes a value.
        added: Arguments that are always added, so that the command neither prompts nor writes a local file.
        rest: Pass all arguments after the branch name to the application unchanged.
        branch: Whether the command applies to a branch rather than to a project.
        cluster: Whether the command needs an inventory. Such commands are not offered over SSH, which cannot
            show a plan or record an activity.
        from_parent: Whether the command copies the parent's data, and so requires the role on the parent too.
        admin_options: The options that require the admin role on a branch that deploys to a cluster.
    """

    role: str
    options: Mapping[str, bool] = field(default_factory=lambda: OUTPUT_OPTIONS)
    added: tuple[str, ...] = ()
    rest: bool = False
    branch: bool = True
    cluster: bool = False
    from_parent: bool = False
    form: Form | None = None
    admin_options: tuple[str, ...] = ()
