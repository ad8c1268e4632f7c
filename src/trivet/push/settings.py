# SPDX-License-Identifier: GPL-3.0-or-later
"""What the grid machine knows of its projects, as the role ``grid`` wrote it. Standard library alone."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.model.grid import ALONE, Machines
from trivet.model.roles import Administrator, Roles, role_of, suffices
from trivet.node.health import formats

FILE = Path("/etc/trivet/projects.json")
REPOSITORIES = Path("/srv/trivet/git")
ACTIVITIES = Path("/srv/trivet/activities")
DOMAIN = "integration.internal"
CONVERGE = "trivet converge ENV, on the controller"


@dataclass(frozen=True, slots=True)
class Project:
    """A project of this machine.

    Attributes:
        branches: the environment that a branch goes to, by the branch.
        pushers: who may push and fetch.
        integration: whether every other branch is an environment of its own on this machine.
        roles: of people, by branch.
        origin: address of a repository elsewhere whose pushes it follows; empty for none.
    """

    name: str
    branches: Mapping[str, str]
    pushers: tuple[str, ...]
    integration: bool = False
    roles: Roles = field(default_factory=dict)
    origin: str = ""

    @property
    def repository(self) -> Path:
        """Its bare repository."""
        return REPOSITORIES / f"{self.name}.git"

    def need(self, person: str, role: str, branch: str) -> None:
        """Refuse somebody whose role does not suffice.

        Args:
            person: by the name of a key, or an administrator, who may do everything.

        Raises:
            InputError: naming the role that they have, and the one that it takes.
        """
        if isinstance(person, Administrator):
            return
        if person not in self.pushers:
            raise InputError(f"{person} has no project {self.name}")
        own = role_of(self.roles, person, branch)
        if not suffices(own, role):
            raise InputError(f"{person} is {own} of {branch}, and this takes {role}", "ask an admin of the project")


@dataclass(frozen=True, slots=True)
class OpenId:
    """The provider by which people without a key sign in to the console.

    Attributes:
        groups: roles by project, by the provider's name of a group.
    """

    issuer: str
    client: str
    scope: str
    groups: Mapping[str, Mapping[str, str]]


@dataclass(frozen=True, slots=True)
class Settings:
    """All projects of this machine.

    Attributes:
        queue_seconds: how long a push waits for another change of the same environment.
        domain: that the hosts of branch environments are below.
        machines: that branch environments live on.
        console: its address; empty without one.
        approval: what takes an operator in the console takes two.
    """

    projects: Mapping[str, Project]
    queue_seconds: float
    domain: str = DOMAIN
    machines: Machines = ALONE
    console: str = ""
    approval: bool = False
    openid: OpenId | None = None

    def project(self, name: str) -> Project:
        """The project of a name.

        Raises:
            InputError: there is none.
        """
        if name not in self.projects:
            raise InputError(f"this machine has no project {name!r}")
        return self.projects[name]


def read_settings(file: Path = FILE) -> Settings:
    """Read what the role wrote.

    Raises:
        InputError: it is missing or cannot be read.
    """
    try:
        raw = formats.GRID_SETTINGS.checked(json.loads(file.read_text(encoding="utf-8")))
        projects = {
            str(name): Project(
                str(name),
                dict(item["branches"]),
                tuple(item["pushers"]),
                item.get("integration") is True,
                dict(item.get("roles") or {}),
                str(item.get("origin") or ""),
            )
            for name, item in raw["projects"].items()
        }
        machines = _machines(raw["machines"]) if "machines" in raw else ALONE
        domain, console = str(raw.get("domain") or DOMAIN), str(raw.get("console") or "")
        openid = OpenId(**formats.known_keys(OpenId, raw["openid"])) if raw.get("openid", {}).get("issuer") else None
        approval = raw.get("approval") is True
        return Settings(projects, float(raw["queue_seconds"]), domain, machines, console, approval, openid)
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise InputError(f"{file} cannot be read: {error}", CONVERGE) from error


def _machines(raw: Mapping[str, Any]) -> Machines:
    first, addresses = str(raw["first"]), {str(name): str(address) for name, address in raw["addresses"].items()}
    others = {name: address for name, address in addresses.items() if name != first}
    return Machines(first, addresses[first], others, str(raw["ssh"]))
