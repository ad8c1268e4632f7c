# SPDX-License-Identifier: GPL-3.0-or-later
"""List the repository's complete backups, damaged backups and orphaned snapshots.

A manifest names a backup's snapshots, and each snapshot also has the tag ``backup=ID``. The grouping is therefore
known even if a manifest is unreadable.
"""

from __future__ import annotations

import contextlib
import json
from collections.abc import Sequence
from dataclasses import dataclass

from trivet.node.common.atomic import replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health import formats
from trivet.node.services.backup.catalogue import (
    Backup,
    Verification,
    parse_manifest,
    parse_verification,
    with_verifications,
)
from trivet.node.services.backup.repository import Repository, Snapshot
from trivet.node.specs.backup import DIRECTORY

DATABASE, FILES, MANIFEST, VERIFICATION = "database", "files", "manifest", "proof"
CACHE_DIRECTORY = DIRECTORY.default / "known"
"""Local cache of manifests and verification results, by snapshot ID. Snapshots are immutable."""
ORPHAN_SECONDS = 2 * 86400.0


@dataclass(frozen=True)
class RepositoryContents:
    """The backups in a repository.

    Attributes:
        backups: The complete backups, oldest first, each with its latest verification.
        damaged: Why each of the others cannot be restored, by ID.
        lost: IDs of the damaged backups whose data is no longer in the repository.
        parts: All snapshots that have a ``backup`` tag.
        unread: IDs of unreadable snapshots.
    """

    backups: list[Backup]
    damaged: dict[str, str]
    lost: tuple[str, ...]
    parts: list[Snapshot]
    unread: tuple[str, ...] = ()

    @property
    def any(self) -> bool:
        return bool(self.backups or self.damaged or self.unread)

    def of(self, names: Sequence[str]) -> list[str]:
        """Return the IDs of all snapshots of the named backups."""
        return [item.id for item in self.parts if item.tags["backup"] in names]

    def orphaned_snapshots(self, now: float) -> list[str]:
        """Return the snapshot IDs left by interrupted backups; empty if an unreadable snapshot could be a manifest."""
        manifests = [item for item in self.parts if item.tags.get("part") == MANIFEST]
        if self.unread or not manifests:
            return []
        complete = {item.tags["backup"] for item in manifests}
        # Whatever the clock says, a snapshot newer than every manifest may belong to a running backup.
        cutoff = min(now - ORPHAN_SECONDS, max(item.time for item in manifests))
        return [item.id for item in self.parts if item.tags["backup"] not in complete and item.time < cutoff]


def read_contents(repository: Repository) -> RepositoryContents:
    """List the repository's contents. An unreadable snapshot does not hide the others."""
    snapshots, unread = repository.all_snapshots()
    parts = [item for item in snapshots if "backup" in item.tags]
    manifests = [item for item in parts if item.tags.get("part") == MANIFEST]
    backups: list[Backup] = []
    damaged: dict[str, str] = {}
    lost: list[str] = []
    for item in manifests:
        name = item.tags["backup"]
        try:
            backup = parse_manifest(_read_cached(repository, item.id, MANIFEST), item.id)
        except formats.LaterFormat as error:
            damaged[name] = str(error)
        except (AgentError, ValueError) as error:
            damaged[name] = f"its manifest is unreadable: {error}"
        else:
            if not (missing := _missing_parts(backup, parts)):
                backups.append(backup)
            elif unread:
                damaged[name] = f"{missing} is missing or unreadable"
            else:
                damaged[name] = f"{missing} is no longer in the repository"
                lost.append(name)
    if not unread:
        _prune_cache({item.id for item in parts})
    return RepositoryContents(
        with_verifications(backups, _verifications(repository, parts)), damaged, tuple(lost), parts, unread
    )


def _missing_parts(backup: Backup, parts: Sequence[Snapshot]) -> str:
    """Describe a backup's missing parts. IDs are matched by prefix, because restic 0.14 reported short IDs."""
    needed = {"its database": backup.database.snapshot, "its copy of the shared files": backup.files.snapshot}
    return " and ".join(what for what, id in needed.items() if not any(item.id.startswith(id) for item in parts))


def _verifications(repository: Repository, parts: Sequence[Snapshot]) -> dict[str, Verification | None]:
    """Return each backup's latest verification, or None if it is unreadable. An older result could be wrong."""
    verifications: dict[str, Verification | None] = {}
    for item in parts:
        if item.tags.get("part") == VERIFICATION:
            verifications[item.tags["backup"]] = None
            with contextlib.suppress(AgentError, ValueError):
                verifications[item.tags["backup"]] = parse_verification(_read_cached(repository, item.id, VERIFICATION))
    return verifications


def _read_cached(repository: Repository, snapshot: str, name: str) -> dict[str, object]:
    path = CACHE_DIRECTORY / f"{snapshot}.json"
    # A power failure may have left a partial file.
    with contextlib.suppress(OSError, ValueError):
        return _parse_object(path.read_text(encoding="utf-8"))
    text = repository.read(snapshot, f"/{name}.json")
    content = _parse_object(text)
    with contextlib.suppress(OSError):
        path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        replace_file(path, text, sync=False)
    return content


def _parse_object(text: str) -> dict[str, object]:
    content = json.loads(text)
    if not isinstance(content, dict):
        raise ValueError("expected a JSON object")
    return content


def _prune_cache(existing: set[str]) -> None:
    for path in CACHE_DIRECTORY.glob("*.json"):
        if path.stem not in existing:
            path.unlink(missing_ok=True)


def find_backup(repository: Repository, name: str) -> Backup:
    """Return a backup by ID or name, or the newest backup if ``name`` is empty."""
    return find_in(read_contents(repository), name)


def find_in(contents: RepositoryContents, name: str) -> Backup:
    if reason := contents.damaged.get(name):
        raise AgentError(f"backup {name} cannot be restored: {reason}")
    if not contents.backups:
        raise AgentError("the repository has no backup yet: run `trivet backup create`")
    backups = contents.backups
    backup = next((item for item in backups if name in (item.id, item.keep)), None) if name else backups[-1]
    if backup is None:
        raise AgentError(f"the repository has no backup {name}; the newest is {backups[-1].id}")
    return backup
