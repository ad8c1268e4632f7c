# SPDX-License-Identifier: GPL-3.0-or-later
"""The signs of a break-in that an environment's nodes have noticed."""

from __future__ import annotations

from trivet.api import types
from trivet.api.environment import Environment
from trivet.operations.guard import integrity


class Integrity:
    """New administrators, roles, integrations, triggers and scripts. The nodes check every five minutes."""

    def __init__(self, environment: Environment) -> None:
        self._environment = environment

    def changes(self) -> types.IntegrityReport:
        """Return the changes that nobody has accepted."""
        return integrity.list_changes(self._environment.description)

    def accept(self, *ids: str) -> tuple[types.IntegrityChange, ...]:
        """Remove changes from the list, and return them. If an ID is unknown, none is removed."""
        return integrity.accept(self._environment.description, ids)

    def accept_all(self) -> tuple[types.IntegrityChange, ...]:
        """Empty the list, and return what it had."""
        return integrity.accept_all(self._environment.description)
