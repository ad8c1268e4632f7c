# SPDX-License-Identifier: GPL-3.0-or-later
"""Create a backup on this node, record the result, and prune expired backups."""

from __future__ import annotations

import contextlib
import json
import time
from dataclasses import asdict

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import instance
from trivet.node.services.backup import binary_logs
from trivet.node.services.backup.catalogue import Backup, Verification, expired_backups, last_verified, parse_manifest
from trivet.node.services.backup.database import copy_database, unreplicated_tables
from trivet.node.services.backup.files import copy_files
from trivet.node.services.backup.progress import Report
from trivet.node.services.backup.repository import Repository
from trivet.node.services.backup.restic_errors import UnreadableFile
from trivet.node.services.backup.settings import Settings
from trivet.node.services.backup.shared_state import FAILED, LAST, VERIFICATION_FAILED, VERIFIED, BackupState
from trivet.node.services.backup.stored import (
    DATABASE,
    FILES,
    MANIFEST,
    VERIFICATION,
    RepositoryContents,
    find_backup,
    read_contents,
)
from trivet.node.specs.web import PHP_VERSION

MAX_LISTED = 5
"""Maximum number of unreadable files or unreplicated tables to record."""


def create_backup(config: NodeConfig, settings: Settings, keep: str, owner: str, report: Report) -> Backup:
    """Create a backup and record the result. After a failure, data already uploaded is not sent again.

    Args:
        keep: Name under which to retain it indefinitely; empty to apply the retention policy.
        owner: Recorded as the owner of the flow control flag.
    """
    state = BackupState(config)
    try:
        with state.running(owner, report) as report_progress:
            tables = unreplicated_tables(config)
            backup, unread = _create(config, settings, keep, owner, report_progress)
    except BaseException as error:
        state.failed(str(error) or type(error).__name__)
        raise
    first = state.read(LAST).get("first") or backup.began
    record = {
        "id": backup.id,
        "began": backup.began,
        "ended": backup.ended,
        "node": backup.node,
        "first": first,
        "unreplicated": tables[:MAX_LISTED],
        "position": backup.database.position,
        "unread": len(unread),
        "lacks": [f"{item.path}: {item.reason}" for item in unread[:MAX_LISTED]],
    }
    state.write(LAST, record)
    state.remove(FAILED)
    return backup


def _create(
    config: NodeConfig, settings: Settings, keep: str, owner: str, report: Report
) -> tuple[Backup, tuple[UnreadableFile, ...]]:
    repository, started = Repository(settings), time.time()
    name = time.strftime("%Y%m%d-%H%M%S", time.gmtime(started))
    repository.wait_until_unlocked()
    report(f"backup {name}: copying the database")
    database = copy_database(config, settings, repository, {"backup": name, "part": DATABASE}, owner, report)
    report(f"backup {name}: copying the shared files")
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
    return parse_manifest(backup.to_dict(), saved.snapshot), unread


def _runtime(config: NodeConfig, name: str | None) -> tuple[str, tuple[str, ...]]:
    """Return an instance's PHP version and extensions, which verification must install."""
    if name not in instance.list_names():
        return "", ()
    active = instance.load(str(name))
    return active.php or config.terms[PHP_VERSION], active.extensions


def record_verification(config: NodeConfig, repository: Repository, name: str, verification: Verification) -> None:
    backup = find_backup(repository, name)
    repository.save(
        f"{VERIFICATION}.json", json.dumps(asdict(verification)), {"backup": backup.id, "part": VERIFICATION}
    )
    state = BackupState(config)
    if verification.good:
        _record_verified(state, backup, verification)
        state.remove(VERIFICATION_FAILED)
    else:
        state.write(
            VERIFICATION_FAILED, {"id": backup.id, "at": verification.at, "problems": list(verification.problems)}
        )


def _record_verified(state: BackupState, backup: Backup, verification: Verification) -> None:
    state.write(
        VERIFIED, {"id": backup.id, "began": backup.began, "at": verification.at, "seconds": verification.seconds}
    )


def reconcile_state(state: BackupState, contents: RepositoryContents, now: float) -> None:
    """Update the shared state if the verified backup that it names is no longer in the repository."""
    name = state.read(VERIFIED).get("id")
    is_gone = name in contents.lost or (name not in contents.damaged and not contents.unread)
    if name is None or not is_gone or any(item.id == name for item in contents.backups):
        return
    if name in contents.lost:
        state.write(VERIFICATION_FAILED, {"id": name, "at": now, "problems": [contents.damaged[name]]})
    verified = last_verified(contents.backups)
    if verified is None or verified.proof is None:
        state.remove(VERIFIED)
    else:
        _record_verified(state, verified, verified.proof)


def prune(settings: Settings, repository: Repository, now: float, state: BackupState | None = None) -> list[str]:
    """Delete expired backups and the remains of interrupted ones. Return the IDs of the expired backups.

    Snapshots of a backup that has a manifest are retained even if the manifest is currently unreadable.

    Args:
        state: If given, it is reconciled with the repository.
    """
    contents = read_contents(repository)
    if state is not None:
        with contextlib.suppress(AgentError, OSError):
            reconcile_state(state, contents, now)
    expired = [item.id for item in expired_backups(contents.backups, now)]
    binary_logs.prune(settings, repository, now)
    repository.forget([*contents.of(expired), *contents.orphaned_snapshots(now)], prune=True)
    return expired
