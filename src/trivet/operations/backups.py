# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, list, verify and delete backups."""

from __future__ import annotations

from trivet.changes.backup import backups
from trivet.changes.backup.backups import Listing, create, delete, require_backups, stop
from trivet.changes.backup.verify import verify_backup, verify_next_backup
from trivet.machines.remote import Nodes
from trivet.model import Environment

__all__ = ["create", "delete", "list_backups", "stop", "verify_backup", "verify_next_backup"]


def list_backups(environment: Environment) -> Listing:
    """Return the backups in the repository, with running operations and problems."""
    require_backups(environment)
    with Nodes(environment) as nodes:
        return backups.list_backups(nodes)
