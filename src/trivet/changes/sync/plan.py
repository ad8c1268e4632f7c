# SPDX-License-Identifier: GPL-3.0-or-later
"""What a sync would bring where, and what refuses it. Nothing is touched."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from trivet.changes.backup.backups import chosen, need_backups
from trivet.changes.sync.dumps import is_production
from trivet.changes.sync.prefix import with_prefixes
from trivet.changes.sync.schema import QUESTION, read
from trivet.changes.sync.statements import steps, unruled
from trivet.errors import InputError
from trivet.machines.app_access.application import ApplicationClient, enter
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.services.backup.catalogue import Backup
from trivet.release.project.cleaning import Rules

SIZE = "SELECT COALESCE(SUM(DATA_LENGTH), 0) FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE()"
NEWEST = "latest"
MOUNTS = ("pub/media",)
"""Whose files are brought where the rules name none."""


@dataclass(frozen=True, slots=True)
class SyncPlan:
    """What would be brought where.

    Attributes:
        rules: of the project.
        cleaned: whether personal data are cleaned.
        database: whether the database is brought.
        mounts: paths of those whose files are.
        size_bytes: of the source's rows.
        steps: what is done to each table, in words.
        unruled: columns that no rule has, though their names sound personal.
        backup: whose database is brought; None for the one that serves.
    """

    source: ApplicationClient
    target: ApplicationClient
    relationship: str
    rules: Rules
    cleaned: bool
    database: bool
    mounts: tuple[str, ...]
    size_bytes: int = 0
    steps: tuple[tuple[str, str], ...] = ()
    unruled: tuple[str, ...] = ()
    backup: Backup | None = None

    @property
    def purpose(self) -> str:
        """In one line, for another operator."""
        what = [*(["database"] if self.database else []), *self.mounts]
        cleaned = "" if self.cleaned else ", not cleaned"
        backup = f", backup {self.backup.id}" if self.backup else ""
        return f"sync {' and '.join(what)} from {self.source.environment.name}{backup}{cleaned}"

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        return {
            "source": self.source.environment.name,
            "target": self.target.environment.name,
            "database": self.target.relationships[self.relationship]["path"] if self.database else None,
            "backup": self.backup.id if self.backup else None,
            "bytes": self.size_bytes,
            "mounts": self.mounts,
            "cleaned": self.cleaned,
            "steps": [{"table": table, "what": what} for table, what in self.steps],
            "unruled": self.unruled,
            "after": self.rules.after,
        }


def plan_sync(
    source: Environment,
    target: Environment,
    rules: Rules,
    *,
    cleaned: bool = True,
    database: bool = True,
    media: bool = False,
    relationship: str = "database",
    backup: str = "",
) -> SyncPlan:
    """Look whether data can be brought, and what would be done to them. Nothing is touched.

    Args:
        rules: what becomes of personal data, and what the target keeps of its own.
        cleaned: whether personal data are cleaned; else they all reach the target.
        media: whether the files of the mounts that the rules name are brought, too.
        relationship: which database, as both applications call it.
        backup: bring the database as it was in this backup of the source; ``latest`` for the newest.

    Raises:
        InputError: a rule does not fit the database, or data would go where they must not.
        RemoteError: an environment does not answer.
    """
    if source.inventory == target.inventory:
        raise InputError(f"{source.name} is both source and target", "trivet sync TARGET --from SOURCE")
    if is_production(target):
        raise InputError(f"{target.name} is production: data go down from there, and never up", "trivet db load --help")
    if backup and (media or not database):
        raise InputError("a backup gives its database alone: leave --media out", "trivet restore --help")
    from_there, to_there = enter(source), enter(target)
    mounts = (rules.mounts or MOUNTS) if media else ()
    for inside in (from_there, to_there):
        inside.client(relationship, terminal=False)
        for mount in mounts:
            inside.need_mount(mount)
    if not database:
        return SyncPlan(from_there, to_there, relationship, rules, cleaned, False, mounts)
    schema = read(from_there.ask(relationship, QUESTION))
    rules = with_prefixes(rules, schema)
    found = steps(rules, schema) if cleaned else ()
    return SyncPlan(
        source=from_there,
        target=to_there,
        relationship=relationship,
        rules=rules,
        cleaned=cleaned,
        database=True,
        mounts=mounts,
        size_bytes=int(from_there.ask(relationship, SIZE)),
        steps=tuple((step.table, step.what) for step in found),
        unruled=unruled(rules, schema) if cleaned else (),
        backup=_backup(source, backup) if backup else None,
    )


def _backup(source: Environment, name: str) -> Backup:
    need_backups(source)
    with Nodes(source) as nodes:
        return chosen(nodes, "" if name == NEWEST else name)
