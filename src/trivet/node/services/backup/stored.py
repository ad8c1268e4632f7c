# SPDX-License-Identifier: GPL-3.0-or-later
"""What the store has of the backups: whole ones, those that cannot be restored and why, and parts that belong to none.

A manifest names the parts of a backup, and each part has the tag ``backup=ID``. So what belongs together is known
also while a manifest cannot be read.
"""

from __future__ import annotations

import contextlib
import json
from collections.abc import Sequence
from dataclasses import dataclass

from trivet.node.common.atomic import replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health import formats
from trivet.node.services.backup.catalogue import Backup, Verification, backup_of, proof_of, with_proofs
from trivet.node.services.backup.store import Snapshot, Store
from trivet.node.specs.backup import DIRECTORY

DATABASE, FILES, MANIFEST, PROOF = "database", "files", "manifest", "proof"
KNOWN = DIRECTORY.default / "known"
"""Manifests by their snapshots: what the store has under a name never changes."""
BROKEN_OFF_SECONDS = 2 * 86400.0


@dataclass(frozen=True)
class Stored:
    """What the store has of the backups.

    Attributes:
        backups: all whole ones, the oldest first, each with its last proof.
        damaged: why others cannot be restored, by their ids.
        lost: ids of those among them whose data are not in the store any more.
        parts: everything that has the tag of a backup.
        unread: ids of snapshots of which the store does not tell what they are.
    """

    backups: list[Backup]
    damaged: dict[str, str]
    lost: tuple[str, ...]
    parts: list[Snapshot]
    unread: tuple[str, ...] = ()

    @property
    def any(self) -> bool:
        """Whether there is a backup, be it one that cannot be restored."""
        return bool(self.backups or self.damaged or self.unread)

    def of(self, names: Sequence[str]) -> list[str]:
        """Ids of everything that belongs to some backups."""
        return [item.id for item in self.parts if item.tags["backup"] in names]

    def broken_off(self, now: float) -> list[str]:
        """Ids of what was left by backups that never came to their manifest. None while one may be unread."""
        manifests = [item for item in self.parts if item.tags.get("part") == MANIFEST]
        if self.unread or not manifests:
            return []
        whole = {item.tags["backup"] for item in manifests}
        # What is newer than all of them may be of a backup that is being made, whatever the clock says.
        until = min(now - BROKEN_OFF_SECONDS, max(item.time for item in manifests))
        return [item.id for item in self.parts if item.tags["backup"] not in whole and item.time < until]


def read_all(store: Store) -> Stored:
    """Look through the store. What cannot be read hides nothing else."""
    snapshots, unread = store.everything()
    parts = [item for item in snapshots if "backup" in item.tags]
    manifests = [item for item in parts if item.tags.get("part") == MANIFEST]
    backups: list[Backup] = []
    damaged: dict[str, str] = {}
    lost: list[str] = []
    for item in manifests:
        name = item.tags["backup"]
        try:
            found = backup_of(_known(store, item.id, MANIFEST), item.id)
        except formats.LaterFormat as problem:
            damaged[name] = str(problem)
        except (AgentError, ValueError) as problem:
            damaged[name] = f"its manifest cannot be read: {problem}"
        else:
            if not (gone := _gone(found, parts)):
                backups.append(found)
            elif unread:
                damaged[name] = f"the store does not tell whether it has {gone}"
            else:
                damaged[name] = f"{gone} is not in the store any more"
                lost.append(name)
    if not unread:
        _forget({item.id for item in parts})
    return Stored(with_proofs(backups, _proofs(store, parts)), damaged, tuple(lost), parts, unread)


def _gone(backup: Backup, parts: Sequence[Snapshot]) -> str:
    """What the store has no more of a backup, in words. restic 0.14 told the first letters of an id alone."""
    needed = {"its database": backup.database.snapshot, "its copy of the shared files": backup.files.snapshot}
    return " and ".join(what for what, id in needed.items() if not any(item.id.startswith(id) for item in parts))


def _proofs(store: Store, parts: Sequence[Snapshot]) -> dict[str, Verification | None]:
    """The last proof of each backup; None where it cannot be read: the one before it may say what is not so."""
    found: dict[str, Verification | None] = {}
    for item in parts:
        if item.tags.get("part") == PROOF:
            found[item.tags["backup"]] = None
            with contextlib.suppress(AgentError, ValueError):
                found[item.tags["backup"]] = proof_of(_known(store, item.id, PROOF))
    return found


def _known(store: Store, snapshot: str, name: str) -> dict[str, object]:
    path = KNOWN / f"{snapshot}.json"
    # A power loss may have left a part of it.
    with contextlib.suppress(OSError, ValueError):
        return _object(path.read_text(encoding="utf-8"))
    text = store.read(snapshot, f"/{name}.json")
    found = _object(text)
    with contextlib.suppress(OSError):
        path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        replace_file(path, text, sync=False)
    return found


def _object(text: str) -> dict[str, object]:
    found = json.loads(text)
    if not isinstance(found, dict):
        raise ValueError("it is no object of JSON")
    return found


def _forget(kept: set[str]) -> None:
    """Remove what is known of manifests and proofs that are gone."""
    for path in KNOWN.glob("*.json"):
        if path.stem not in kept:
            path.unlink(missing_ok=True)


def found(store: Store, name: str) -> Backup:
    """One backup by its id or name; the newest without.

    Raises:
        AgentError: there is none, or it cannot be restored.
    """
    return named(read_all(store), name)


def named(there: Stored, name: str) -> Backup:
    """The same of what was read of a store already."""
    if why := there.damaged.get(name):
        raise AgentError(f"backup {name} cannot be restored: {why}")
    if not there.backups:
        raise AgentError("the store has no backup yet: `trivet backup create` makes one")
    backups = there.backups
    chosen = next((item for item in backups if name in (item.id, item.keep)), None) if name else backups[-1]
    if chosen is None:
        raise AgentError(f"the store has no backup {name}; the newest is {backups[-1].id}")
    return chosen
