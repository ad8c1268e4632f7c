# SPDX-License-Identifier: GPL-3.0-or-later
"""The projects that a grid machine keeps: which branch goes to which environment, and who may push."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from trivet.errors import InputError
from trivet.model.roles import Roles, roles_of

VARIABLE = "trivet_projects"
KEYS = ("branches", "keys", "roles", "integration", "origin")
_PROJECT = re.compile(r"[a-z][a-z0-9-]{0,38}")
_PUSHER = re.compile(r"[a-z0-9][a-z0-9._-]{0,63}")
# git-check-ref-format(1), less what nobody needs: such a name is quoted nowhere.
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
    """One repository.

    Attributes:
        branches: the environment that a branch goes to, by the branch.
        keys: public SSH keys by the name of who has it; one may have several.
        integration: whether every other branch is an environment of its own on the grid machine.
        roles: of people, by branch.
        origin: address of a repository elsewhere whose pushes it follows; empty for none.
    """

    branches: Mapping[str, str]
    keys: tuple[tuple[str, str], ...]
    integration: bool = False
    roles: Roles = field(default_factory=dict)
    origin: str = ""

    @property
    def pushers(self) -> tuple[str, ...]:
        """Who may push and fetch."""
        return tuple(dict.fromkeys(name for name, _key in self.keys))


def projects_of(value: Any, where: str) -> dict[str, GitProject]:
    """Read and check ``trivet_projects``.

    Args:
        value: of the inventory; None or empty for no project.
        where: the inventory, for messages.

    Raises:
        InputError: naming project and key.
    """
    if value in (None, "", {}):
        return {}
    if not isinstance(value, Mapping):
        raise InputError(f"{where}: {VARIABLE} takes a dictionary of projects by their names")
    found = {str(name): _project(str(name), item, f"{where}: {VARIABLE}.{name}") for name, item in value.items()}
    _check_keys(found, f"{where}: {VARIABLE}")
    return found


def _project(name: str, value: Any, where: str) -> GitProject:
    if not _PROJECT.fullmatch(name):
        raise InputError(
            f"{where}: a project's name has lower-case letters, digits and dashes, and begins with a letter"
        )
    if not isinstance(value, Mapping) or not set(KEYS) >= set(value):
        raise InputError(f"{where} takes the keys {', '.join(KEYS)}")
    integration = value.get("integration", False)
    if not isinstance(integration, bool):
        raise InputError(f"{where}.integration is {integration!r}; it takes true or false")
    branches, keys = value.get("branches"), value.get("keys")
    if not isinstance(branches, Mapping) or not branches:
        raise InputError(f"{where}.branches takes the environment of each branch, as {{production: production}}")
    for branch, environment in branches.items():
        if not _BRANCH.fullmatch(str(branch)):
            raise InputError(f"{where}.branches: {branch!r} cannot name a branch")
        if not _ENVIRONMENT.fullmatch(str(environment)):
            raise InputError(f"{where}.branches.{branch}: {environment!r} cannot name an environment")
    environments = list(branches.values())
    for environment in environments:
        if environments.count(environment) > 1:
            raise InputError(f"{where}.branches: {environment} is named by two branches; each would undo the other")
    if not isinstance(keys, list):
        raise InputError(f"{where}.keys takes a list of {{name, key}}")
    checked = tuple(_key(item, f"{where}.keys") for item in keys)
    roles = roles_of(value.get("roles", {}), (name for name, _key in checked), f"{where}.roles")
    origin = str(value.get("origin") or "")
    if origin and not _ORIGIN.fullmatch(origin):
        raise InputError(f"{where}.origin is {origin!r}; it takes an address such as git@github.com:me/shop.git")
    return GitProject({str(k): str(v) for k, v in branches.items()}, checked, integration, roles, origin)


def _wrong_key(key: str) -> str:
    if "{{" in key:
        return "is a template, which nobody renders here; write the key itself"
    if key.startswith(("---- BEGIN SSH2", "PuTTY")):
        return "is in PuTTY's format; `ssh-keygen -i -f FILE` prints it as it is wanted"
    if (found := _KEY.search(key)) is not None and found.start() and "\n" not in key:
        return "has options before its type; leave them out"
    return "is no public SSH key, such as `ssh-ed25519 AAAA…`"


def _key(item: Any, where: str) -> tuple[str, str]:
    if not isinstance(item, Mapping) or set(item) != {"name", "key"}:
        raise InputError(f"{where} takes a list of {{name, key}}")
    name, key = str(item["name"]), str(item["key"]).strip()
    if not _PUSHER.fullmatch(name):
        raise InputError(f"{where}: {name!r} cannot name a person: use lower-case letters, digits and . _ -")
    if "\n" not in key:
        key = " ".join(key.split())
    if not _KEY.fullmatch(key):
        raise InputError(f"{where}: the key of {name} {_wrong_key(key)}")
    return name, " ".join(key.split()[:2])


def _check_keys(projects: Mapping[str, GitProject], where: str) -> None:
    """One key says one name: who pushes is told by it."""
    owners: dict[str, str] = {}
    for project in projects.values():
        for name, key in project.keys:
            if owners.setdefault(key, name) != name:
                raise InputError(f"{where}: {owners[key]} and {name} have the same key")
    targets: dict[str, str] = {}
    for name, project in projects.items():
        for environment in project.branches.values():
            if targets.setdefault(environment, name) != name:
                raise InputError(f"{where}: {targets[environment]} and {name} both go to {environment}")
