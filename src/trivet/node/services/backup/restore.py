# SPDX-License-Identifier: GPL-3.0-or-later
"""The node side of a restore: start a server from a backup, install its data, or restore shared files."""

from __future__ import annotations

import itertools
import os
import re
import shutil
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health.cluster import format_utc
from trivet.node.health.config import MARIADB_DIRECTORY, NodeConfig
from trivet.node.services.backup import binary_logs
from trivet.node.services.backup.binlog_check import has_sequence_reset, replayable_logs
from trivet.node.services.backup.catalogue import DAY, LATEST, Backup, newest_before
from trivet.node.services.backup.database import STREAM
from trivet.node.services.backup.exchange import LOAD_SECONDS
from trivet.node.services.backup.files import CLOCK_SKEW_SECONDS
from trivet.node.services.backup.progress import Report
from trivet.node.services.backup.repository import Repository, Snapshot
from trivet.node.services.backup.restored import ACCOUNT, GALERA_FILES, RestoredServer
from trivet.node.services.backup.shared_state import FAILED, LAST, NO_BACKUP, SHIPPED, BackupState
from trivet.node.services.backup.stored import find_backup, read_contents
from trivet.node.services.database.command import START_SECONDS
from trivet.node.services.database.stop import stop as stop_database
from trivet.node.services.solr.volume import activate_restored_cores
from trivet.node.specs import solr
from trivet.node.specs.backup import BINARY_LOG, DIRECTORY
from trivet.node.specs.files import MOUNT

RESTORE_DIRECTORY = DIRECTORY.default / "restored"
LOGS_DIRECTORY = DIRECTORY.default / "logs"
SPACE_FACTOR = 1.3
"""Disk space factor: a database needs more than its backup size while it is prepared."""


def select_backup(repository: Repository, name: str, until: float | None) -> Backup:
    """Return the named backup, or else the newest one that had finished at ``until``."""
    if name or until is None:
        return find_backup(repository, name)
    backups = read_contents(repository).backups
    matching = newest_before(backups, until)
    if matching is None:
        oldest = f"the oldest is from {_format_time(backups[0].ended)}" if backups else "it is empty"
        raise AgentError(f"the repository has no backup from before {_format_time(until)}: {oldest}")
    return matching


def _format_time(seconds: float) -> str:
    return "the latest change" if seconds == LATEST else format_utc(seconds)


@contextmanager
def restored_server(
    config: NodeConfig, repository: Repository, backup: Backup, until: float | None, report: Report
) -> Iterator[RestoredServer]:
    """Run a temporary server with the restored database, and remove it afterwards.

    Args:
        until: Point in time in epoch seconds; None for the time of the backup.
    """
    server = RestoredServer(RESTORE_DIRECTORY)
    try:
        prepare(config, repository, backup, until, report)
        with server.running():
            yield server
    finally:
        server.remove()


def prepare(config: NodeConfig, repository: Repository, backup: Backup, until: float | None, report: Report) -> None:
    """Restore a backup into ``RESTORE_DIRECTORY``, and replay the binary logs up to ``until``."""
    server = RestoredServer(RESTORE_DIRECTORY)
    try:
        # Check the logs first: it is quick, and avoids a long download before a damaged log is reported.
        logs = _download_logs(config, repository, backup, until, report)
        check_disk_space(backup.database.bytes)
        report(f"downloading the database of {backup.id}")
        _download_database(server, repository, backup)
        report("preparing the data files")
        server.prepare()
        if logs and until is not None:
            report(f"replaying binary logs up to {_format_time(until)}")
            with server.running():
                server.replay(logs, backup.database.position, until)
    finally:
        shutil.rmtree(LOGS_DIRECTORY, ignore_errors=True)


def _download_database(server: RestoredServer, repository: Repository, backup: Backup) -> None:
    read_fd, write_fd = os.pipe()
    errors: list[AgentError] = []

    def read() -> None:
        try:
            with os.fdopen(write_fd, "wb") as target:
                repository.dump(backup.database.snapshot, f"/{STREAM}", target)
        except AgentError as error:
            errors.append(error)

    reader = threading.Thread(target=read)
    reader.start()
    try:
        with os.fdopen(read_fd, "rb") as source:
            server.fill(source)
    except AgentError as error:
        reader.join()
        raise errors[0] if errors else error from error
    reader.join()
    if errors:
        raise errors[0]


def check_disk_space(size: int) -> None:
    directory = DIRECTORY.default
    directory.mkdir(parents=True, exist_ok=True, mode=0o711)
    free = shutil.disk_usage(directory).free
    if free < size * SPACE_FACTOR:
        needed = int(size * SPACE_FACTOR) // 2**20
        raise AgentError(f"not enough disk space in {directory}: {free // 2**20} MiB free, {needed} MiB needed")


def _download_logs(
    config: NodeConfig, repository: Repository, backup: Backup, until: float | None, report: Report
) -> list[Path]:
    """Download the intact binary logs from a backup up to ``until``; empty if ``until`` is None.

    Raises:
        AgentError: No node's logs reach that time. The message is for the first node tried.
    """
    if until is None:
        return []
    errors: list[AgentError] = []
    for snapshot in _log_snapshots(config, repository, backup, until):
        # Logs that ended before the backup started are not needed, even if they are damaged.
        needed = [
            path
            for path in _download_snapshot(repository, snapshot)
            if path.stat().st_mtime > backup.began - CLOCK_SKEW_SECONDS
        ]
        try:
            if has_sequence_reset(needed, backup.database.position, backup.ended):
                node = snapshot.tags.get("node", "a node")
                raise AgentError(f"{node} reset its GTID sequence after {backup.id}: restore with --backup only")
            return replayable_logs(needed, until, report, backup.database.position)
        except AgentError as error:
            errors.append(error)
    if errors:
        raise errors[0]
    return []


def _log_snapshots(config: NodeConfig, repository: Repository, backup: Backup, until: float) -> list[Snapshot]:
    """Return the log snapshots that reach from a backup to ``until``; empty if nothing followed the backup."""
    if not backup.database.position:
        raise AgentError(f"{backup.id} was created without binary logs, so it does not support point-in-time restores")
    logs = repository.snapshots(part=binary_logs.PART, cluster=backup.database.cluster)
    uploaded = [item for item in logs if item.time >= backup.began]
    if until == LATEST:
        return uploaded[-1:]
    matching = [item for item in uploaded if _covered_until(item) >= until]
    if not matching and uploaded and BackupState(config).read(SHIPPED).get("at", 0) >= until:
        # Nothing was written after the last upload, so it covers the requested time.
        return uploaded[-1:]
    if not matching:
        last = f"they end at {_format_time(_covered_until(uploaded[-1]))}" if uploaded else "it has none"
        raise AgentError(f"the repository has no binary logs from {backup.id} up to {_format_time(until)}: {last}")
    return first_per_node(matching, backup)


def first_per_node(matching: Sequence[Snapshot], backup: Backup) -> list[Snapshot]:
    """Return the first snapshot of each node, starting with the node that created the backup.

    After a failure of several nodes, some may number their changes differently from the backup's node. Snapshots taken
    more than a day after the backup may lack the oldest logs, so only the first of those is used.
    """
    recent = [item for item in matching[1:] if item.time - backup.began < DAY]
    first: dict[str, Snapshot] = {}
    for item in (matching[0], *recent):
        first.setdefault(item.tags.get("node", ""), item)
    return sorted(first.values(), key=lambda item: item.tags.get("node") != backup.node)


def _covered_until(logs: Snapshot) -> float:
    return float(logs.tags[binary_logs.UNTIL])


def _download_snapshot(repository: Repository, logs: Snapshot) -> list[Path]:
    shutil.rmtree(LOGS_DIRECTORY, ignore_errors=True)
    LOGS_DIRECTORY.mkdir(parents=True, mode=0o700)
    repository.run(["restore", logs.id, "--target", str(LOGS_DIRECTORY)], LOAD_SECONDS)
    return sorted(LOGS_DIRECTORY.rglob(f"{BINARY_LOG.default}.[0-9]*"), key=lambda path: int(path.suffix[1:]))


def install(name: str) -> str:
    """Replace this node's data with the prepared data and form a new cluster. Return where the old data was moved.

    MariaDB must be stopped on all other nodes.
    """
    server = RestoredServer(RESTORE_DIRECTORY)
    if not server.data.is_dir():
        raise AgentError(f"backup {name} has not been prepared on this node")
    kept = _unused_path(DIRECTORY.default / f"before-{name}")
    kept.mkdir(mode=0o700)
    stop_database()
    for source, target in ((MARIADB_DIRECTORY, kept), (server.data, MARIADB_DIRECTORY)):
        for path in source.iterdir():
            shutil.move(path, target / path.name)
    run_command(["chown", "--recursive", f"{ACCOUNT}:{ACCOUNT}", str(MARIADB_DIRECTORY)], 600.0)
    # A move between file systems is a copy, and MariaDB syncs only the files that it writes itself.
    run_command(["sync", "--file-system", str(kept), str(MARIADB_DIRECTORY)], LOAD_SECONDS)
    run_command(["galera_new_cluster"], START_SECONDS)
    server.remove()
    return str(kept)


def force_state_transfer() -> None:
    stop_database()
    for name in GALERA_FILES:
        (MARIADB_DIRECTORY / name).unlink(missing_ok=True)


def reset_backup_state(config: NodeConfig) -> None:
    """Make a backup due immediately, because the old binary logs do not lead to the current data."""
    state = BackupState(config)
    state.write(LAST, NO_BACKUP)
    state.remove(SHIPPED)
    state.remove(FAILED)


def restore_files(config: NodeConfig, repository: Repository, backup: Backup, path: str, into: str) -> dict[str, str]:
    """Restore shared files. If they include Solr's cores, Solr restarts with them.

    Args:
        path: Path under the shared directory; empty to restore everything over the existing files.
        into: Destination for ``path``; empty to restore in place, after moving the existing entry aside.

    Returns:
        The ``restored`` path and, if an entry was moved aside, where it is ``kept``.
    """
    root = config.terms[MOUNT]
    copy = root / solr.COPY
    if into or not config.terms[solr.ENABLED] or (path and _resolve_under(root, path) != copy):
        return _restore_files(root, repository, backup, path, into)
    # Remove a copy left by a killed backup.
    shutil.rmtree(copy, ignore_errors=True)
    result = _restore_files(root, repository, backup, path, into)
    return result | activate_restored_cores(config) if copy.exists() else result


def _restore_files(root: Path, repository: Repository, backup: Backup, path: str, into: str) -> dict[str, str]:
    if not path:
        repository.run(["restore", backup.files.snapshot, "--target", "/"], LOAD_SECONDS)
        return {"restored": str(root)}
    source = _resolve_under(root, path)
    work = root / f".restoring-{backup.id}"
    try:
        repository.run(
            ["restore", backup.files.snapshot, "--target", str(work), "--include", _escape_pattern(source)],
            LOAD_SECONDS,
        )
        restored = work / source.relative_to("/")
        if not os.path.lexists(restored):
            raise AgentError(f"backup {backup.id} does not contain {source}")
        target = _resolve_under(root, into) if into else source
        if into and os.path.lexists(target):
            raise AgentError(f"{target} already exists")
        result = {"restored": str(target)}
        if os.path.lexists(target):
            kept = _unused_path(target.with_name(f"{target.name}.before-{backup.id}"))
            target.rename(kept)
            result["kept"] = str(kept)
        target.parent.mkdir(parents=True, exist_ok=True)
        restored.rename(target)
    finally:
        shutil.rmtree(work, ignore_errors=True)
    return result


def _unused_path(path: Path) -> Path:
    """Return an unused variant of a path. What an earlier restore moved aside may be the only copy."""
    numbered = (path.with_name(f"{path.name}-{number}") for number in itertools.count(2))
    return next(item for item in itertools.chain([path], numbered) if not os.path.lexists(item))


def _escape_pattern(path: Path) -> str:
    return re.sub(r"([\\*?\[])", r"\\\1", str(path))


def _resolve_under(root: Path, path: str) -> Path:
    resolved = Path(os.path.normpath(root / path.lstrip("/")))
    if root not in resolved.parents:
        raise AgentError(f"{path} is outside {root}")
    return resolved
