# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan a sync and check its preconditions."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from trivet.changes.backup.backups import get_backup, require_backups
from trivet.changes.sync.dumps import is_production
from trivet.changes.sync.prefix import with_prefixes
from trivet.changes.sync.schema import SCHEMA_QUERY, parse_schema
from trivet.changes.sync.statements import columns_without_rule, sanitize_steps
from trivet.errors import InputError
from trivet.machines.app_access.application import ApplicationClient, connect_to_application
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.services.backup.catalogue import Backup
from trivet.release.project.cleaning import Rules

SIZE_QUERY = "SELECT COALESCE(SUM(DATA_LENGTH), 0) FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE()"
NEWEST = "latest"
DEFAULT_MOUNTS = ("pub/media",)
"""The mounts to copy if the rules name none."""


@dataclass(frozen=True, slots=True)
class SyncPlan:
    """The plan of a sync.

    Attributes:
        rules: the project's sanitization rules.
        cleaned: whether personal data is sanitized.
        database: whether the database is copied.
        mounts: paths of the mounts whose files are copied.
        size_bytes: size of the source's rows.
        steps: each table with a description of how it is sanitized.
        unruled: columns whose names suggest personal data but that have no rule.
        backup: the backup to copy the database from; None for the live database.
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
        """A description of the sync for operators."""
        what = [*(["database"] if self.database else []), *self.mounts]
        cleaned = "" if self.cleaned else ", not sanitized"
        backup = f", backup {self.backup.id}" if self.backup else ""
        return f"sync {' and '.join(what)} from {self.source.environment.name}{backup}{cleaned}"

    def to_dict(self) -> dict[str, Any]:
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
    """Check and plan a sync without changing anything.

    Args:
        rules: how to sanitize personal data, and which of the target's data to preserve.
        cleaned: whether to sanitize. If False, all personal data reaches the target.
        media: whether to also copy the files of the mounts that the rules name.
        relationship: the database's relationship name in both applications.
        backup: copy the database from this backup of the source; ``latest`` for the newest.

    Raises:
        InputError: a rule does not match the database, or the target is not allowed.
        RemoteError: an environment is unreachable.
    """
    if source.inventory == target.inventory:
        raise InputError(f"{source.name} is both source and target", "trivet sync TARGET --from SOURCE")
    if is_production(target):
        raise InputError(f"cannot sync into {target.name}: it is a production environment", "trivet db load --help")
    if backup and (media or not database):
        raise InputError("only the database can be synced from a backup: omit --media", "trivet restore --help")
    source_client, target_client = connect_to_application(source), connect_to_application(target)
    mounts = (rules.mounts or DEFAULT_MOUNTS) if media else ()
    for client in (source_client, target_client):
        client.client(relationship, terminal=False)
        for mount in mounts:
            client.mount_path(mount)
    plan = SyncPlan(source_client, target_client, relationship, rules, cleaned, database, mounts)
    if not database:
        return plan
    schema = parse_schema(source_client.query(relationship, SCHEMA_QUERY))
    rules = with_prefixes(rules, schema)
    steps = sanitize_steps(rules, schema) if cleaned else ()
    return replace(
        plan,
        rules=rules,
        size_bytes=int(source_client.query(relationship, SIZE_QUERY)),
        steps=tuple((step.table, step.what) for step in steps),
        unruled=columns_without_rule(rules, schema) if cleaned else (),
        backup=_backup(source, backup) if backup else None,
    )


def _backup(source: Environment, name: str) -> Backup:
    require_backups(source)
    with Nodes(source) as nodes:
        return get_backup(nodes, "" if name == NEWEST else name)
