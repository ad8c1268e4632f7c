# SPDX-License-Identifier: GPL-3.0-or-later
"""The grid machine's project settings, as written by the ``grid`` role. Uses only the standard library."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.model.grid import SINGLE_MACHINE, Machines
from trivet.model.roles import Administrator, Roles, includes_role, role_of
from trivet.node.health import formats

FILE = Path("/etc/trivet/projects.json")
REPOSITORIES = Path("/srv/trivet/git")
ACTIVITIES = Path("/srv/trivet/activities")
EXPORTS = Path("/srv/trivet/exports")
DOMAIN = "integration.internal"
CONVERGE_HINT = "trivet converge ENV, on the controller"


@dataclass(frozen=True, slots=True)
class Project:
    """A project on this grid machine.

    Attributes:
        branches: The target environment by branch.
        pushers: The users who may push and fetch.
        integration: Whether every other branch gets its own environment on this machine.
        roles: Roles by user and branch.
        origin: The URL of an upstream repository whose pushes are mirrored; empty for none.
    """

    name: str
    branches: Mapping[str, str]
    pushers: tuple[str, ...]
    integration: bool = False
    roles: Roles = field(default_factory=dict)
    origin: str = ""

    @property
    def repository(self) -> Path:
        return REPOSITORIES / f"{self.name}.git"

    def require_role(self, user: str, role: str, branch: str) -> None:
        """Raise an InputError unless the user has at least ``role`` on the branch, or is an administrator."""
        if isinstance(user, Administrator):
            return
        if user not in self.pushers:
            raise InputError(f"{user} has no project {self.name}")
        actual_role = role_of(self.roles, user, branch)
        if not includes_role(actual_role, role):
            raise InputError(
                f"{user} has the role {actual_role} on {branch}, but this requires {role}",
                "ask an admin of the project",
            )


@dataclass(frozen=True, slots=True)
class OpenId:
    """The OpenID Connect provider through which users without an SSH key sign in to the console.

    Attributes:
        groups: Roles by the provider's group name, then by project.
    """

    issuer: str
    client: str
    scope: str
    groups: Mapping[str, Mapping[str, str]]


@dataclass(frozen=True, slots=True)
class Settings:
    """The settings of this grid machine.

    Attributes:
        queue_seconds: How long a push waits for another change of the same environment.
        domain: The parent domain of the branch environments' hosts.
        machines: The machines that host branch environments.
        console: The console's address; empty if there is none.
        approval: Whether operator actions in the console need the approval of a second operator.
    """

    projects: Mapping[str, Project]
    queue_seconds: float
    domain: str = DOMAIN
    machines: Machines = SINGLE_MACHINE
    console: str = ""
    approval: bool = False
    openid: OpenId | None = None

    def project(self, name: str) -> Project:
        if name not in self.projects:
            raise InputError(f"this machine has no project {name!r}")
        return self.projects[name]


def read_settings(file: Path = FILE) -> Settings:
    """Read the settings file. Raise an InputError if it is missing or invalid."""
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
        machines = _machines(raw["machines"]) if "machines" in raw else SINGLE_MACHINE
        domain, console = str(raw.get("domain") or DOMAIN), str(raw.get("console") or "")
        openid = OpenId(**formats.known_keys(OpenId, raw["openid"])) if raw.get("openid", {}).get("issuer") else None
        approval = raw.get("approval") is True
        return Settings(projects, float(raw["queue_seconds"]), domain, machines, console, approval, openid)
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise InputError(f"{file} cannot be read: {error}", CONVERGE_HINT) from error


def _machines(raw: Mapping[str, Any]) -> Machines:
    first, addresses = str(raw["first"]), {str(name): str(address) for name, address in raw["addresses"].items()}
    others = {name: address for name, address in addresses.items() if name != first}
    return Machines(first, addresses[first], others, str(raw["ssh"]))
