# SPDX-License-Identifier: GPL-3.0-or-later
"""The Git projects on a grid machine: which branch deploys to which environment, and who may push."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from trivet.errors import InputError
from trivet.model.previews import PreviewSettings, parse_previews
from trivet.model.roles import Roles, parse_roles

VARIABLE = "trivet_projects"
KEYS = ("branches", "keys", "roles", "integration", "origin", "previews")
_PROJECT = re.compile(r"[a-z][a-z0-9-]{0,38}")
_USER_NAME = re.compile(r"[a-z0-9][a-z0-9._-]{0,63}")
# A subset of git-check-ref-format(1) that never needs quoting.
_BRANCH = re.compile(r"(?!.*(?:\.\.|//|\.lock(?:/|$)|/\.|\.$|/$))[A-Za-z0-9][A-Za-z0-9._/-]{0,199}")
_ENVIRONMENT = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
_ORIGIN = re.compile(
    r"(?:https|ssh)://[A-Za-z0-9][^\s'\"\\]*|[A-Za-z0-9][A-Za-z0-9._-]*@[A-Za-z0-9][A-Za-z0-9.-]*:[^\s'\"\\]+"
)
_KEY = re.compile(
    r"(?:ssh-ed25519|ssh-rsa|ecdsa-sha2-nistp(?:256|384|521)|sk-ssh-ed25519@openssh\.com"
    r"|sk-ecdsa-sha2-nistp256@openssh\.com) [A-Za-z0-9+/]{40,}={0,3}(?: [^\r\n]*)?"
)


@dataclass(frozen=True, slots=True)
class GitProject:
    """A Git repository and its settings.

    Attributes:
        branches: Maps each branch to the environment that it deploys to.
        keys: (user name, public SSH key) pairs. A user may have several keys.
        integration: Whether each branch that is not in ``branches`` gets its own environment on the grid machine.
        roles: Roles by user and branch.
        origin: The URL of an upstream repository whose pushes are mirrored; empty for none.
        previews: Set if the pull requests of ``origin`` get environments.
    """

    branches: Mapping[str, str]
    keys: tuple[tuple[str, str], ...]
    integration: bool = False
    roles: Roles = field(default_factory=dict)
    origin: str = ""
    previews: PreviewSettings | None = None

    @property
    def pushers(self) -> tuple[str, ...]:
        """The users who may push and fetch."""
        return tuple(dict.fromkeys(name for name, _key in self.keys))


def projects_of(value: Any, where: str) -> dict[str, GitProject]:
    """Parse and validate ``trivet_projects``. ``where`` names the inventory in error messages."""
    if value in (None, "", {}):
        return {}
    if not isinstance(value, Mapping):
        raise InputError(f"{where}: {VARIABLE} must be a dictionary of projects by name")
    projects = {
        str(name): _parse_project(str(name), item, f"{where}: {VARIABLE}.{name}") for name, item in value.items()
    }
    _check_unique(projects, f"{where}: {VARIABLE}")
    return projects


def _parse_project(name: str, value: Any, where: str) -> GitProject:
    if not _PROJECT.fullmatch(name):
        raise InputError(
            f"{where}: a project name must start with a letter and contain only lower-case letters, digits and dashes"
        )
    if not isinstance(value, Mapping) or not set(KEYS) >= set(value):
        raise InputError(f"{where} must be a dictionary with no keys other than {', '.join(KEYS)}")
    integration = value.get("integration", False)
    if not isinstance(integration, bool):
        raise InputError(f"{where}.integration is {integration!r}; it must be true or false")
    branches, keys = value.get("branches"), value.get("keys")
    if not isinstance(branches, Mapping) or not branches:
        raise InputError(f"{where}.branches must map branches to environments, such as {{production: production}}")
    for branch, environment in branches.items():
        if not _BRANCH.fullmatch(str(branch)):
            raise InputError(f"{where}.branches: {branch!r} is not a valid branch name")
        if not _ENVIRONMENT.fullmatch(str(environment)):
            raise InputError(f"{where}.branches.{branch}: {environment!r} is not a valid environment name")
    environments = list(branches.values())
    for environment in environments:
        if environments.count(environment) > 1:
            raise InputError(f"{where}.branches: two branches deploy to {environment}, and would overwrite each other")
    if not isinstance(keys, list):
        raise InputError(f"{where}.keys must be a list of {{name, key}}")
    checked = tuple(_parse_key(item, f"{where}.keys") for item in keys)
    roles = parse_roles(value.get("roles", {}), (name for name, _key in checked), f"{where}.roles")
    origin = str(value.get("origin") or "")
    if origin and not _ORIGIN.fullmatch(origin):
        raise InputError(f"{where}.origin is {origin!r}; it must be a Git URL such as git@github.com:me/shop.git")
    previews = parse_previews(value.get("previews"), origin, f"{where}.previews")
    if previews and previews.parent and (previews.parent in branches or not _BRANCH.fullmatch(previews.parent)):
        raise InputError(f"{where}.previews.parent is {previews.parent!r}; it must name a branch environment")
    return GitProject({str(k): str(v) for k, v in branches.items()}, checked, integration, roles, origin, previews)


def _key_problem(key: str) -> str:
    if "{{" in key:
        return "is a template, which is not rendered here; use the literal key"
    if key.startswith(("---- BEGIN SSH2", "PuTTY")):
        return "is in PuTTY's format; convert it with `ssh-keygen -i -f FILE`"
    if (match := _KEY.search(key)) is not None and match.start() and "\n" not in key:
        return "has options before its type; remove them"
    return "is not a public SSH key, such as `ssh-ed25519 AAAA…`"


def _parse_key(item: Any, where: str) -> tuple[str, str]:
    if not isinstance(item, Mapping) or set(item) != {"name", "key"}:
        raise InputError(f"{where} must be a list of {{name, key}}")
    name, key = str(item["name"]), str(item["key"]).strip()
    if not _USER_NAME.fullmatch(name):
        raise InputError(f"{where}: {name!r} is not a valid user name: use lower-case letters, digits and . _ -")
    if "\n" not in key:
        key = " ".join(key.split())
    if not _KEY.fullmatch(key):
        raise InputError(f"{where}: the key of {name} {_key_problem(key)}")
    return name, " ".join(key.split()[:2])


def _check_unique(projects: Mapping[str, GitProject], where: str) -> None:
    """Check that no two users share an SSH key, and that no two projects deploy to the same environment."""
    owners: dict[str, str] = {}
    for project in projects.values():
        for name, key in project.keys:
            if owners.setdefault(key, name) != name:
                raise InputError(f"{where}: {owners[key]} and {name} have the same key")
    targets: dict[str, str] = {}
    for name, project in projects.items():
        for environment in project.branches.values():
            if targets.setdefault(environment, name) != name:
                raise InputError(f"{where}: {targets[environment]} and {name} both deploy to {environment}")
