# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups and restores of an environment.

>>> from trivet.api.backups import create  # doctest: +SKIP
>>> create(environment, keep="before the sale", anywhere=False, tell=lambda node, text: None)  # doctest: +SKIP
"""

from __future__ import annotations

from trivet.changes.backup import backups
from trivet.changes.backup.backups import Listing, create, forget, need_backups, stop
from trivet.changes.backup.prove import prove, prove_next
from trivet.changes.backup.restore import Aim, Restore, RestorePlan, RestoreReport, Wish, plan
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.services.backup.catalogue import LATEST, Backup, Proof

__all__ = [
    "LATEST",
    "Aim",
    "Backup",
    "Listing",
    "Proof",
    "Restore",
    "RestorePlan",
    "RestoreReport",
    "Wish",
    "create",
    "forget",
    "listed",
    "plan",
    "prove",
    "prove_next",
    "stop",
]


def listed(environment: Environment) -> Listing:
    """All backups that the store has, and what is under way or wrong.

    Raises:
        InputError: the environment is not backed up.
        RemoteError: no node answers, or the store does not.
    """
    need_backups(environment)
    with Nodes(environment) as nodes:
        return backups.read_all(nodes)
