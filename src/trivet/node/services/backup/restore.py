# SPDX-License-Identifier: GPL-3.0-or-later
"""The node side of a restore: start a server from a backup, install its data, or restore shared files."""

from __future__ import annotations

import itertools
import os
import re
import shutil
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health.config import MARIADB_DIRECTORY, NodeConfig
from trivet.node.services.backup import binary_logs
from trivet.node.services.backup.binlog_check import counts_anew, intact
from trivet.node.services.backup.catalogue import LATEST, Backup, before
from trivet.node.services.backup.database import STREAM
from trivet.node.services.backup.files import CLOCKS_SECONDS
from trivet.node.services.backup.restored import ACCOUNT, GALERA_FILES, Restored
from trivet.node.services.backup.shared_state import FAILED, LAST, NEVER, SHIPPED, Notes
from trivet.node.services.backup.store import Snapshot, Store
from trivet.node.services.backup.stored import found, read_all
from trivet.node.services.database.command import START_SECONDS, STOP_SECONDS
from trivet.node.services.solr.volume import take_restored
from trivet.node.specs import solr
from trivet.node.specs.backup import BINARY_LOG, DIRECTORY
from trivet.node.specs.files import MOUNT

FOLDER = DIRECTORY.default / "restored"
LOGS = DIRECTORY.default / "logs"
ROOM = 1.3
"""Disk space factor: a database needs more than its backup size while it is prepared."""
LOAD_SECONDS = 12 * 3600.0
Tell = Callable[[str], None]


def chosen(store: Store, name: str, until: float | None) -> Backup:
    """Return the named backup, or else the newest one that had finished at ``until``."""
    if name or until is None:
        return found(store, name)
    backups = read_all(store).backups
    matching = before(backups, until)
    if matching is None:
        oldest = f"the oldest is from {_moment(backups[0].ended)}" if backups else "it is empty"
        raise AgentError(f"the repository has no backup from before {_moment(until)}: {oldest}")
    return matching


def _moment(seconds: float) -> str:
    if seconds == LATEST:
        return "the latest change"
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(seconds))


@contextmanager
def database_of(
    config: NodeConfig, store: Store, backup: Backup, until: float | None, tell: Tell
) -> Iterator[Restored]:
    """Run a temporary server with the restored database, and remove it afterwards.

    Args:
        until: Point in time in epoch seconds; None for the time of the backup.
    """
    server = Restored(FOLDER)
    try:
        prepare(server, config, store, backup, until, tell)
        with server.running():
            yield server
    finally:
        server.remove()


def prepare(
    server: Restored, config: NodeConfig, store: Store, backup: Backup, until: float | None, tell: Tell
) -> None:
    """Restore a backup into a server's data directory, and replay the binary logs up to ``until``."""
    try:
        # Check the logs first: it is quick, and avoids a long download before a damaged log is reported.
        logs = _logs_for(config, store, backup, until, tell)
        need_room(backup.database.bytes)
        tell(f"downloading the database of {backup.id}")
        _fill(server, store, backup)
        tell("preparing the data files")
        server.prepare()
        if logs and until is not None:
            tell(f"replaying binary logs up to {_moment(until)}")
            with server.running():
                server.replay(logs, backup.database.position, until)
    finally:
        shutil.rmtree(LOGS, ignore_errors=True)


def _fill(server: Restored, store: Store, backup: Backup) -> None:
    read_fd, write_fd = os.pipe()
    errors: list[AgentError] = []

    def read() -> None:
        try:
            with os.fdopen(write_fd, "wb") as target:
                store.dump(backup.database.snapshot, f"/{STREAM}", target)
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


def need_room(size: int, folder: Path = DIRECTORY.default) -> None:
    folder.mkdir(parents=True, exist_ok=True, mode=0o711)
    free = shutil.disk_usage(folder).free
    if free < size * ROOM:
        needed = int(size * ROOM) // 2**20
        raise AgentError(f"not enough disk space in {folder}: {free // 2**20} MiB free, {needed} MiB needed")


def _logs_for(config: NodeConfig, store: Store, backup: Backup, until: float | None, tell: Tell) -> list[Path]:
    """Download the intact binary logs from a backup up to ``until``; empty if ``until`` is None.

    Raises:
        AgentError: No node's logs reach that time. The message is for the first node tried.
    """
    if until is None:
        return []
    errors: list[AgentError] = []
    for snapshot in _snapshots_for(config, store, backup, until):
        # Logs that ended before the backup started are not needed, even if they are damaged.
        needed = [path for path in _fetched(store, snapshot) if path.stat().st_mtime > backup.began - CLOCKS_SECONDS]
        try:
            if counts_anew(needed, backup.database.position, backup.ended):
                node = snapshot.tags.get("node", "a node")
                raise AgentError(f"{node} reset its GTID sequence after {backup.id}: restore with --backup only")
            return intact(needed, until, tell, backup.database.position)
        except AgentError as error:
            errors.append(error)
    if errors:
        raise errors[0]
    return []


def _snapshots_for(config: NodeConfig, store: Store, backup: Backup, until: float) -> list[Snapshot]:
    """Return the log snapshots that reach from a backup to ``until``; empty if nothing followed the backup."""
    if not backup.database.position:
        raise AgentError(f"{backup.id} was created without binary logs, so it does not support point-in-time restores")
    logs = store.snapshots(part=binary_logs.PART, cluster=backup.database.cluster)
    uploaded = [item for item in logs if item.time >= backup.began]
    if until == LATEST:
        return uploaded[-1:]
    matching = [item for item in uploaded if _reaches(item) >= until]
    if not matching and uploaded and (Notes(config).read(SHIPPED) or {}).get("at", 0) >= until:
        # Nothing was written after the last upload, so it covers the requested time.
        return uploaded[-1:]
    if not matching:
        last = f"they end at {_moment(_reaches(uploaded[-1]))}" if uploaded else "it has none"
        raise AgentError(f"the repository has no binary logs from {backup.id} up to {_moment(until)}: {last}")
    return by_node(matching, backup)


def by_node(fitting: Sequence[Snapshot], backup: Backup) -> list[Snapshot]:
    """Return the first snapshot of each node, starting with the node that created the backup.

    After a failure of several nodes, some may number their changes differently from the backup's node. Snapshots taken
    more than a day after the backup may lack the oldest logs, so only the first of those is used.
    """
    recent = [item for item in fitting[1:] if item.time - backup.began < binary_logs.DAY]
    first: dict[str, Snapshot] = {}
    for item in (fitting[0], *recent):
        first.setdefault(item.tags.get("node", ""), item)
    return sorted(first.values(), key=lambda item: item.tags.get("node") != backup.node)


def _reaches(logs: Snapshot) -> float:
    return float(logs.tags[binary_logs.UNTIL])


def _fetched(store: Store, logs: Snapshot) -> list[Path]:
    shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(parents=True, mode=0o700)
    store.run(["restore", logs.id, "--target", str(LOGS)], LOAD_SECONDS)
    return sorted(LOGS.rglob(f"{BINARY_LOG.default}.[0-9]*"), key=lambda path: int(path.suffix[1:]))


# ---------------------------------------------------------------- full restore


def install(name: str) -> str:
    """Replace this node's data with the prepared data and form a new cluster. Return where the old data was moved.

    MariaDB must be stopped on all other nodes.
    """
    server = Restored(FOLDER)
    if not server.data.is_dir():
        raise AgentError(f"backup {name} has not been prepared on this node")
    kept = _unused(DIRECTORY.default / f"before-{name}")
    kept.mkdir(mode=0o700)
    run_command(["systemctl", "stop", "mariadb"], STOP_SECONDS)
    for source, target in ((MARIADB_DIRECTORY, kept), (server.data, MARIADB_DIRECTORY)):
        for path in source.iterdir():
            shutil.move(path, target / path.name)
    run_command(["chown", "--recursive", f"{ACCOUNT}:{ACCOUNT}", str(MARIADB_DIRECTORY)], 600.0)
    run_command(["galera_new_cluster"], START_SECONDS)
    server.remove()
    return str(kept)


def give_way() -> None:
    run_command(["systemctl", "stop", "mariadb"], STOP_SECONDS)
    for name in GALERA_FILES:
        (MARIADB_DIRECTORY / name).unlink(missing_ok=True)


def begin_anew(config: NodeConfig) -> None:
    """Make a backup due immediately, because the old binary logs do not lead to the current data."""
    notes = Notes(config)
    notes.write(LAST, NEVER)
    notes.remove(SHIPPED)
    notes.remove(FAILED)


# ---------------------------------------------------------------- files


def restore_files(config: NodeConfig, store: Store, backup: Backup, path: str, into: str) -> dict[str, str]:
    """Restore shared files. If they include Solr's cores, Solr restarts with them.

    Args:
        path: Path under the shared directory; empty to restore everything over the existing files.
        into: Destination for ``path``; empty to restore in place, after moving the existing entry aside.

    Returns:
        The ``restored`` path and, if an entry was moved aside, where it is ``kept``.
    """
    root = config.terms[MOUNT]
    copy = root / solr.COPY
    if into or not config.terms[solr.ENABLED] or (path and _below(root, path) != copy):
        return _restore_files(root, store, backup, path, into)
    # Remove a copy left by a killed backup.
    shutil.rmtree(copy, ignore_errors=True)
    result = _restore_files(root, store, backup, path, into)
    return result | take_restored(config) if copy.exists() else result


def _restore_files(root: Path, store: Store, backup: Backup, path: str, into: str) -> dict[str, str]:
    if not path:
        store.run(["restore", backup.files.snapshot, "--target", "/"], LOAD_SECONDS)
        return {"restored": str(root)}
    source = _below(root, path)
    work = root / f".restoring-{backup.id}"
    try:
        store.run(
            ["restore", backup.files.snapshot, "--target", str(work), "--include", _literal(source)], LOAD_SECONDS
        )
        restored = work / source.relative_to("/")
        if not os.path.lexists(restored):
            raise AgentError(f"backup {backup.id} does not contain {source}")
        target = _below(root, into) if into else source
        if into and os.path.lexists(target):
            raise AgentError(f"{target} already exists")
        result = {"restored": str(target)}
        if os.path.lexists(target):
            kept = _unused(target.with_name(f"{target.name}.before-{backup.id}"))
            target.rename(kept)
            result["kept"] = str(kept)
        target.parent.mkdir(parents=True, exist_ok=True)
        restored.rename(target)
    finally:
        shutil.rmtree(work, ignore_errors=True)
    return result


def _unused(path: Path) -> Path:
    """Return an unused variant of a path. What an earlier restore moved aside may be the only copy."""
    numbered = (path.with_name(f"{path.name}-{number}") for number in itertools.count(2))
    return next(item for item in itertools.chain([path], numbered) if not os.path.lexists(item))


def _literal(path: Path) -> str:
    return re.sub(r"([\\*?\[])", r"\\\1", str(path))


def _below(root: Path, path: str) -> Path:
    resolved = Path(os.path.normpath(root / path.lstrip("/")))
    if root not in resolved.parents:
        raise AgentError(f"{path} is outside {root}")
    return resolved
