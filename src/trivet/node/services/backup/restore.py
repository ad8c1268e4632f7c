# SPDX-License-Identifier: GPL-3.0-or-later
"""This node's part of a restore: it makes a server of a backup, and takes from it what is wanted."""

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
"""A restored database takes more than its copy while it is prepared."""
LOAD_SECONDS = 12 * 3600.0
Tell = Callable[[str], None]


def chosen(store: Store, name: str, until: float | None) -> Backup:
    """The backup that a restore begins with: the named one, or the last that was complete at a moment.

    Raises:
        AgentError: there is none.
    """
    if name or until is None:
        return found(store, name)
    backups = read_all(store).backups
    fitting = before(backups, until)
    if fitting is None:
        oldest = f"the oldest is of {_moment(backups[0].ended)}" if backups else "it has none"
        raise AgentError(f"the store has no backup from before {_moment(until)}: {oldest}")
    return fitting


def _moment(seconds: float) -> str:
    if seconds == LATEST:
        return "the last one"
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(seconds))


@contextmanager
def database_of(
    config: NodeConfig, store: Store, backup: Backup, until: float | None, tell: Tell
) -> Iterator[Restored]:
    """A server that runs with the database as it was, and nothing left of it afterwards.

    Args:
        until: epoch seconds; None for the moment of the backup.

    Raises:
        AgentError: it cannot be had; the live database was not touched.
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
    """Have the data of a server as they were.

    Raises:
        AgentError: they cannot be had.
    """
    try:
        # First, since it is quick: nobody should wait for a database to be told that a log is damaged.
        logs = _logs_for(config, store, backup, until, tell)
        need_room(backup.database.bytes)
        tell(f"reading the database of {backup.id}")
        _fill(server, store, backup)
        tell("bringing it to one moment")
        server.prepare()
        if logs and until is not None:
            tell(f"repeating the changes up to {_moment(until)}")
            with server.running():
                server.replay(logs, backup.database.position, until)
    finally:
        shutil.rmtree(LOGS, ignore_errors=True)


def _fill(server: Restored, store: Store, backup: Backup) -> None:
    """Unpack while it is read."""
    end, begin = os.pipe()
    problems: list[AgentError] = []

    def read() -> None:
        try:
            with os.fdopen(begin, "wb") as target:
                store.dump(backup.database.snapshot, f"/{STREAM}", target)
        except AgentError as problem:
            problems.append(problem)

    reader = threading.Thread(target=read)
    reader.start()
    try:
        with os.fdopen(end, "rb") as source:
            server.fill(source)
    except AgentError as problem:
        reader.join()
        raise problems[0] if problems else problem from problem
    reader.join()
    if problems:
        raise problems[0]


def need_room(size: int, folder: Path = DIRECTORY.default) -> None:
    """Refuse what would fill the disk.

    Raises:
        AgentError: says how much is missing.
    """
    folder.mkdir(parents=True, exist_ok=True, mode=0o711)
    free = shutil.disk_usage(folder).free
    if free < size * ROOM:
        needed = int(size * ROOM) // 2**20
        raise AgentError(f"{folder} has room for {free // 2**20} MiB; the database needs {needed}")


def _logs_for(config: NodeConfig, store: Store, backup: Backup, until: float | None, tell: Tell) -> list[Path]:
    """The binary logs that reach from a backup to a moment, as far as they are whole; none without a moment.

    Raises:
        AgentError: no node's logs are whole up to there; says what is wrong with the first ones.
    """
    if until is None:
        return []
    problems: list[AgentError] = []
    for snapshot in _snapshots_for(config, store, backup, until):
        # One that ends before the backup began is not needed, whatever became of it.
        needed = [path for path in _fetched(store, snapshot) if path.stat().st_mtime > backup.began - CLOCKS_SECONDS]
        try:
            if counts_anew(needed, backup.database.position, backup.ended):
                node = snapshot.tags.get("node", "a node")
                raise AgentError(f"{node} numbered its changes anew after {backup.id}: restore by --backup alone")
            return intact(needed, until, tell, backup.database.position)
        except AgentError as problem:
            problems.append(problem)
    if problems:
        raise problems[0]
    return []


def _snapshots_for(config: NodeConfig, store: Store, backup: Backup, until: float) -> list[Snapshot]:
    """Snapshots of binary logs that reach from a backup to a moment; none when nothing came after the backup.

    Raises:
        AgentError: there are none; says what can be restored.
    """
    if not backup.database.position:
        raise AgentError(f"{backup.id} was made without binary logs: it can be restored as it is only")
    logs = store.snapshots(part=binary_logs.PART, cluster=backup.database.cluster)
    taken = [item for item in logs if item.time >= backup.began]
    if until == LATEST:
        return taken[-1:]
    fitting = [item for item in taken if _reaches(item) >= until]
    if not fitting and taken and (Notes(config).read(SHIPPED) or {}).get("at", 0) >= until:
        # Nothing was written since: the last ones reach to there.
        return taken[-1:]
    if not fitting:
        last = f"they end at {_moment(_reaches(taken[-1]))}" if taken else "it has none"
        raise AgentError(f"the store has no binary logs up to {_moment(until)} after {backup.id}: {last}")
    return by_node(fitting, backup)


def by_node(fitting: Sequence[Snapshot], backup: Backup) -> list[Snapshot]:
    """The first snapshot of each node, that of the backup's own node before the others.

    After a failure of several nodes, some may number their changes in another way than the backup's node does.
    Later than a day after the backup, a node may have removed the begin of its logs: only the first is taken then.
    """
    young = [item for item in fitting[1:] if item.time - backup.began < binary_logs.DAY]
    first: dict[str, Snapshot] = {}
    for item in (fitting[0], *young):
        first.setdefault(item.tags.get("node", ""), item)
    return sorted(first.values(), key=lambda item: item.tags.get("node") != backup.node)


def _reaches(logs: Snapshot) -> float:
    return float(logs.tags[binary_logs.UNTIL])


def _fetched(store: Store, logs: Snapshot) -> list[Path]:
    shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(parents=True, mode=0o700)
    store.run(["restore", logs.id, "--target", str(LOGS)], LOAD_SECONDS)
    return sorted(LOGS.rglob(f"{BINARY_LOG.default}.[0-9]*"), key=lambda path: int(path.suffix[1:]))


# ---------------------------------------------------------------- everything anew


def install(name: str) -> str:
    """Have the prepared data in the place of this node's, and form a new cluster with them.

    MariaDB runs on no other node then.

    Returns:
        where the data of before are kept.

    Raises:
        AgentError: none were prepared, or the server does not start with them.
    """
    server = Restored(FOLDER)
    if not server.data.is_dir():
        raise AgentError(f"no data of {name} were prepared on this node")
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
    """Stop this member, and have it ask the others for a whole copy at its next start.

    Raises:
        AgentError: it does not stop.
    """
    run_command(["systemctl", "stop", "mariadb"], STOP_SECONDS)
    for name in GALERA_FILES:
        (MARIADB_DIRECTORY / name).unlink(missing_ok=True)


def begin_anew(config: NodeConfig) -> None:
    """Have the next backup made soon: the binary logs of before do not lead to what comes now."""
    notes = Notes(config)
    notes.write(LAST, NEVER)
    notes.remove(SHIPPED)
    notes.remove(FAILED)


# ---------------------------------------------------------------- files


def restore_files(config: NodeConfig, store: Store, backup: Backup, path: str, into: str) -> dict[str, str]:
    """Bring shared files back; Solr starts anew with its cores, where they are among them.

    Args:
        path: below the shared folder; empty for everything, which goes over what is there.
        into: for a path, the place that it gets; empty for its own. What was there is kept.

    Returns:
        ``restored``, and ``kept`` where something was there.

    Raises:
        AgentError: the backup does not have it.
    """
    root = config.terms[MOUNT]
    copy = root / solr.COPY
    if into or not config.terms[solr.ENABLED] or (path and _below(root, path) != copy):
        return _restore_files(root, store, backup, path, into)
    # Of a backup that was killed.
    shutil.rmtree(copy, ignore_errors=True)
    answer = _restore_files(root, store, backup, path, into)
    return answer | take_restored(config) if copy.exists() else answer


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
        came = work / source.relative_to("/")
        if not os.path.lexists(came):
            raise AgentError(f"{backup.id} has no {source}")
        target = _below(root, into) if into else source
        if into and os.path.lexists(target):
            raise AgentError(f"{target} is there already")
        answer = {"restored": str(target)}
        if os.path.lexists(target):
            kept = _unused(target.with_name(f"{target.name}.before-{backup.id}"))
            target.rename(kept)
            answer["kept"] = str(kept)
        target.parent.mkdir(parents=True, exist_ok=True)
        came.rename(target)
    finally:
        shutil.rmtree(work, ignore_errors=True)
    return answer


def _unused(path: Path) -> Path:
    """A second restore of a backup must not overwrite what the first has kept: that may be the only copy."""
    numbered = (path.with_name(f"{path.name}-{number}") for number in itertools.count(2))
    return next(item for item in itertools.chain([path], numbered) if not os.path.lexists(item))


def _literal(path: Path) -> str:
    """A path as restic's pattern for it alone."""
    return re.sub(r"([\\*?\[])", r"\\\1", str(path))


def _below(root: Path, path: str) -> Path:
    whole = Path(os.path.normpath(root / path.lstrip("/")))
    if root not in whole.parents:
        raise AgentError(f"{path} leads out of {root}")
    return whole
