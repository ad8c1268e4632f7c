# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, list, verify and delete backups."""

from __future__ import annotations

from trivet.changes.backup import backups
from trivet.changes.backup.backups import Listing, create, forget, need_backups, stop
from trivet.changes.backup.verify import prove, prove_next
from trivet.machines.remote import Nodes
from trivet.model import Environment

__all__ = ["create", "forget", "listed", "prove", "prove_next", "stop"]


def listed(environment: Environment) -> Listing:
    """Return the backups in the repository, with running operations and problems."""
    need_backups(environment)
    with Nodes(environment) as nodes:
        return backups.read_all(nodes)
