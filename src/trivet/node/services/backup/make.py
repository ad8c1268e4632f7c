# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes a backup on this node, notes what became of it, and has the old ones go."""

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
"""Of files that could not be read, so many are named."""

Tell = Callable[[str], None]


def make(config: NodeConfig, settings: Settings, keep: str, owner: str, tell: Tell) -> Backup:
    """Make a backup, and note how it went.

    Args:
        keep: the name by which it is kept for good; empty for one that goes by its age.
        owner: who wants it, for the flag of the database.

    Raises:
        AgentError: it is not whole. What the store has of it already need not be sent again.
    """
    notes = Notes(config)
    try:
        with notes.running(owner, tell) as told:
            tables = unreplicated(config)
            made, unread = _made(config, settings, keep, owner, told)
    except BaseException as problem:
        notes.failed(str(problem) or type(problem).__name__)
        raise
    first = (notes.read(LAST) or {}).get("first") or made.began
    note = {"id": made.id, "began": made.began, "ended": made.ended, "node": made.node, "first": first}
    note |= {"unreplicated": tables[:SHOWN]}
    lacks = [f"{item.path}: {item.reason}" for item in unread[:SHOWN]]
    notes.write(LAST, {**note, "position": made.database.position, "unread": len(unread), "lacks": lacks})
    notes.remove(FAILED)
    return made


def _made(
    config: NodeConfig, settings: Settings, keep: str, owner: str, tell: Tell
) -> tuple[Backup, tuple[Unread, ...]]:
    store, began = Store(settings), time.time()
    name = time.strftime("%Y%m%d-%H%M%S", time.gmtime(began))
    store.free()
    tell(f"backup {name}: the database")
    database = copy_database(config, settings, store, {"backup": name, "part": DATABASE}, owner, tell)
    tell(f"backup {name}: the shared files")
    files, unread = copy_files(config, settings, store, {"backup": name, "part": FILES})
    current = instance.current()
    php, extensions = _runtime(config, current)
    made = Backup(
        id=name,
        environment=config.environment,
        node=config.name,
        began=began,
        ended=time.time(),
        database=database,
        files=files,
        keep=keep,
        instance=current,
        php=php,
        extensions=extensions,
    )
    saved = store.save(f"{MANIFEST}.json", json.dumps(made.to_dict()), {"backup": name, "part": MANIFEST})
    return backup_of(made.to_dict(), saved.snapshot), unread


def _runtime(config: NodeConfig, name: str | None) -> tuple[str, tuple[str, ...]]:
    """PHP version and extensions of an instance, which the backup's verification has to install."""
    if name not in instance.known():
        return "", ()
    active = instance.load(str(name))
    return active.php or config.terms[PHP_VERSION], active.extensions


def note_proof(config: NodeConfig, store: Store, name: str, proof: Verification) -> None:
    """Keep what became of a backup that was tried."""
    backup = found(store, name)
    store.save(f"{PROOF}.json", json.dumps(asdict(proof)), {"backup": backup.id, "part": PROOF})
    notes = Notes(config)
    if proof.good:
        _note_proven(notes, backup, proof)
        notes.remove(UNPROVEN)
    else:
        notes.write(UNPROVEN, {"id": backup.id, "at": proof.at, "problems": list(proof.problems)})


def _note_proven(notes: Notes, backup: Backup, proof: Verification) -> None:
    notes.write(PROVEN, {"id": backup.id, "began": backup.began, "at": proof.at, "seconds": proof.seconds})


def correct(notes: Notes, there: Stored, now: float) -> None:
    """Have the notes name a proven backup that the store still has."""
    name = (notes.read(PROVEN) or {}).get("id")
    gone = name in there.lost or (name not in there.damaged and not there.unread)
    if name is None or not gone or any(item.id == name for item in there.backups):
        return
    if name in there.lost:
        notes.write(UNPROVEN, {"id": name, "at": now, "problems": [there.damaged[name]]})
    good = last_proven(there.backups)
    if good is None or good.proof is None:
        notes.remove(PROVEN)
    else:
        _note_proven(notes, good, good.proof)


def prune(settings: Settings, store: Store, now: float, notes: Notes | None = None) -> list[str]:
    """Have go what is too old, and what backups left that were broken off; the names of those backups.

    Whatever has the tag of a backup that has a manifest stays, be it one that cannot be read just now.

    Args:
        now: epoch seconds.
        notes: to correct by what the store has.
    """
    there = read_all(store)
    if notes is not None:
        with contextlib.suppress(AgentError, OSError):
            correct(notes, there, now)
    going = [item.id for item in superfluous(there.backups, now)]
    binary_logs.prune(settings, store, now)
    store.forget([*there.of(going), *there.broken_off(now)], prune=True)
    return going
