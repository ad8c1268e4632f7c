# SPDX-License-Identifier: GPL-3.0-or-later
"""The parts of ``trivet_application`` that the controller needs.

The Ansible roles read the same dictionary. See docs/reference/application.md for all keys.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from trivet.errors import InputError

_NAME = re.compile(r"[a-z][a-z0-9_]{0,63}")


@dataclass(frozen=True, slots=True)
class Application:
    """The application of an environment.

    Attributes:
        health_page: The path that must return 200 for a node to receive requests.
        secrets: The names of the secrets that the application needs in ``trivet_secrets``.
        probe: The default workload of the probe (Trivet's load generator), if any.
        role: The Ansible role that installs the application; None if a deploy installs it.
    """

    name: str
    health_page: str
    secrets: tuple[str, ...] = ()
    probe: str | None = None
    role: str | None = None

    @classmethod
    def from_variables(cls, variables: Mapping[str, Any], where: str) -> Application | None:
        """Parse ``trivet_application``, or return None if it is not set. ``where`` prefixes error messages."""
        settings = variables.get("trivet_application")
        if settings is None:
            return None
        if not isinstance(settings, Mapping):
            raise InputError(f"{where}: trivet_application must be a dictionary of plain values")
        secrets = settings.get("secrets") or []
        if not isinstance(secrets, list) or not all(_NAME.fullmatch(str(name)) for name in secrets):
            raise InputError(f"{where}: trivet_application.secrets must be a list of names such as api_token")
        health_page = str(settings.get("health_page") or "")
        if not health_page.startswith("/"):
            raise InputError(
                f"{where}: trivet_application.health_page is {health_page!r}; it must be a path that starts with /"
            )
        if not settings.get("name"):
            raise InputError(f"{where}: trivet_application.name is not set")
        return cls(
            name=str(settings["name"]),
            health_page=health_page,
            secrets=tuple(map(str, secrets)),
            probe=str(settings["probe"]) if settings.get("probe") else None,
            role=str(settings["role"]) if settings.get("role") else None,
        )
