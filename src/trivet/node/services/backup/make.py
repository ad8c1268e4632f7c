# SPDX-License-Identifier: GPL-3.0-or-later
"""Create a backup on this node, record the result, and prune expired backups."""

from __future__ import annotations

import contextlib
import json
import time
from collections.abc import Callable
from dataclasses import asdict

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import instance
from trivet.node.services.backup import binary_logs
from trivet.node.services.backup.catalogue import Backup, Verification, backup_of, last_proven, superfluous
from trivet.node.services.backup.database import copy_database, unreplicated
from trivet.node.services.backup.files import copy_files
from trivet.node.services.backup.restic_errors import Unread
from trivet.node.services.backup.settings import Settings
from trivet.node.services.backup.shared_state import FAILED, LAST, PROVEN, UNPROVEN, Notes
from trivet.node.services.backup.store import Store
from trivet.node.services.backup.stored import DATABASE, FILES, MANIFEST, PROOF, Stored, found, read_all
from trivet.node.specs.web import PHP_VERSION

SHOWN = 5
"""Maximum number of unreadable files or unreplicated tables to record."""

Tell = Callable[[str], None]


def make(config: NodeConfig, settings: Settings, keep: str, owner: str, tell: Tell) -> Backup:
    """Create a backup and record the result. After a failure, data already uploaded is not sent again.

    Args:
        keep: Name under which to retain it indefinitely; empty to apply the retention policy.
        owner: Recorded as the owner of the flow control flag.
    """
    state = Notes(config)
    try:
        with state.running(owner, tell) as report_progress:
            tables = unreplicated(config)
            backup, unread = _made(config, settings, keep, owner, report_progress)
    except BaseException as error:
        state.failed(str(error) or type(error).__name__)
        raise
    first = (state.read(LAST) or {}).get("first") or backup.began
    record = {"id": backup.id, "began": backup.began, "ended": backup.ended, "node": backup.node, "first": first}
    record |= {"unreplicated": tables[:SHOWN]}
    unread_files = [f"{item.path}: {item.reason}" for item in unread[:SHOWN]]
    state.write(LAST, {**record, "position": backup.database.position, "unread": len(unread), "lacks": unread_files})
    state.remove(FAILED)
    return backup


def _made(
    config: NodeConfig, settings: Settings, keep: str, owner: str, tell: Tell
) -> tuple[Backup, tuple[Unread, ...]]:
    repository, started = Store(settings), time.time()
    name = time.strftime("%Y%m%d-%H%M%S", time.gmtime(started))
    repository.free()
    tell(f"backup {name}: copying the database")
    database = copy_database(config, settings, repository, {"backup": name, "part": DATABASE}, owner, tell)
    tell(f"backup {name}: copying the shared files")
    files, unread = copy_files(config, settings, repository, {"backup": name, "part": FILES})
    current = instance.current()
    php, extensions = _runtime(config, current)
    backup = Backup(
        id=name,
        environment=config.environment,
        node=config.name,
        began=started,
        ended=time.time(),
        database=database,
        files=files,
        keep=keep,
        instance=current,
        php=php,
        extensions=extensions,
    )
    saved = repository.save(f"{MANIFEST}.json", json.dumps(backup.to_dict()), {"backup": name, "part": MANIFEST})
    return backup_of(backup.to_dict(), saved.snapshot), unread


def _runtime(config: NodeConfig, name: str | None) -> tuple[str, tuple[str, ...]]:
    """Return an instance's PHP version and extensions, which verification must install."""
    if name not in instance.known():
        return "", ()
    active = instance.load(str(name))
    return active.php or config.terms[PHP_VERSION], active.extensions


def note_proof(config: NodeConfig, store: Store, name: str, proof: Verification) -> None:
    """Save a verification result in the repository and in the shared state."""
    backup = found(store, name)
    store.save(f"{PROOF}.json", json.dumps(asdict(proof)), {"backup": backup.id, "part": PROOF})
    state = Notes(config)
    if proof.good:
        _note_proven(state, backup, proof)
        state.remove(UNPROVEN)
    else:
        state.write(UNPROVEN, {"id": backup.id, "at": proof.at, "problems": list(proof.problems)})


def _note_proven(notes: Notes, backup: Backup, proof: Verification) -> None:
    notes.write(PROVEN, {"id": backup.id, "began": backup.began, "at": proof.at, "seconds": proof.seconds})


def correct(notes: Notes, there: Stored, now: float) -> None:
    """Update the shared state if the verified backup that it names is no longer in the repository."""
    name = (notes.read(PROVEN) or {}).get("id")
    is_gone = name in there.lost or (name not in there.damaged and not there.unread)
    if name is None or not is_gone or any(item.id == name for item in there.backups):
        return
    if name in there.lost:
        notes.write(UNPROVEN, {"id": name, "at": now, "problems": [there.damaged[name]]})
    verified = last_proven(there.backups)
    if verified is None or verified.proof is None:
        notes.remove(PROVEN)
    else:
        _note_proven(notes, verified, verified.proof)


def prune(settings: Settings, store: Store, now: float, notes: Notes | None = None) -> list[str]:
    """Delete expired backups and the remains of interrupted ones. Return the IDs of the expired backups.

    Snapshots of a backup that has a manifest are retained even if the manifest is currently unreadable.

    Args:
        state: If given, it is reconciled with the repository.
    """
    contents = read_all(store)
    if notes is not None:
        with contextlib.suppress(AgentError, OSError):
            correct(notes, contents, now)
    expired = [item.id for item in superfluous(contents.backups, now)]
    binary_logs.prune(settings, store, now)
    store.forget([*contents.of(expired), *contents.broken_off(now)], prune=True)
    return expired
