# SPDX-License-Identifier: GPL-3.0-or-later
"""Back up this node's database while it keeps serving.

The node leaves Galera flow control for the duration, so changes that it cannot apply in time do not slow the writer.
"""

from __future__ import annotations

import contextlib
import re
import signal
import subprocess
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.common.limits import raise_open_file_limit
from trivet.node.health.config import MARIADB_SOCKET, NodeConfig
from trivet.node.health.external import NoAnswer, OperationDeadline
from trivet.node.services.backup.catalogue import Database
from trivet.node.services.backup.progress import Report, repeating
from trivet.node.services.backup.repository import Repository
from trivet.node.services.backup.rows import RowCounter
from trivet.node.services.backup.settings import Settings
from trivet.node.services.database.server import run_sql
from trivet.node.specs.backup import DIRECTORY, FLAGS_DIRECTORY

STREAM = "database.mbstream"
"""File name of the mariadb-backup stream in the repository."""
FLAG = "database"
FLAG_SECONDS = 24 * 3600.0
COMMITS_BLOCKED = "Acquired locks for BACKUP STAGE BLOCK_COMMIT"
"""mariadb-backup prints this once commits are blocked. At that point the database and the copy are identical."""
BROKEN_PIPE = "Broken pipe"
_POSITION = re.compile(r"binlog position: .*GTID of the last change '([^']*)'")
CHUNK_MIB = 10
"""mariadb-backup's read size, and the unit of its ``--throttle`` option."""
PROGRESS_SECONDS = 10.0
MIB = 2**20
UNREPLICATED = (
    "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES"
    " WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')"
    " AND ENGINE NOT IN ('InnoDB', 'MEMORY') ORDER BY 1"
)
"""MEMORY tables are excluded: their rows survive neither a backup nor a restart."""


def flags() -> FlagFiles:
    """Return the flag files that record that this node's database is out of flow control."""
    return FlagFiles(FLAGS_DIRECTORY.default)


@contextlib.contextmanager
def out_of_flow_control(config: NodeConfig, owner: str) -> Iterator[None]:
    if len(config.members) == 1:
        yield
        return
    flags().set(FLAG, owner, FLAG_SECONDS)
    try:
        run_sql("SET GLOBAL wsrep_desync = ON", OperationDeadline(10))
        yield
    finally:
        rejoin_flow_control()


def rejoin_flow_control() -> None:
    if run_sql("SELECT @@global.wsrep_desync", OperationDeadline(10)).strip() == "1":
        run_sql("SET GLOBAL wsrep_desync = OFF", OperationDeadline(10))
    flags().clear(FLAG)


def unreplicated_tables(config: NodeConfig) -> list[str]:
    """Return the tables that Galera does not replicate. This node may lack some of their rows."""
    try:
        return run_sql(UNREPLICATED, OperationDeadline(300)).splitlines() if len(config.members) > 1 else []
    except NoAnswer as error:
        raise AgentError(str(error)) from error


class _CopyMonitor:
    """Parses mariadb-backup's output during a copy.

    Args:
        pause: Suspends mariadb-backup while the read view for the row counts is opened.
    """

    def __init__(self, rows: RowCounter, pause: Callable[[], AbstractContextManager[None]]) -> None:
        self._rows = rows
        self._pause = pause
        self._view_position: str | None = None
        self.position = ""
        self.last: deque[str] = deque(maxlen=5)

    def feed(self, line: str) -> None:
        self.last.append(line.strip())
        if COMMITS_BLOCKED in line:
            with self._pause():
                self._view_position = self._rows.freeze()
        if match := _POSITION.search(line):
            self.position = match[1]

    @property
    def exact(self) -> bool:
        """Whether the read view is at exactly the copy's GTID. Always False without binary logs."""
        return bool(self.position) and self._view_position == self.position


@contextlib.contextmanager
def _paused(process: subprocess.Popen[bytes]) -> Iterator[None]:
    """Suspend a process. mariadb-backup would otherwise unblock commits before the read view is open."""
    process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


def copy_database(
    config: NodeConfig, settings: Settings, repository: Repository, tags: Mapping[str, str], owner: str, report: Report
) -> Database:
    """Stream the database into the repository.

    Args:
        owner: Recorded as the owner of the flow control flag.
    """
    return repository.with_retries(partial(_copy, config, settings, repository, tags, owner, report), tags["part"])


def _copy(
    config: NodeConfig,
    settings: Settings,
    repository: Repository,
    tags: Mapping[str, str],
    owner: str,
    report: Report,
    options: Sequence[str],
) -> Database:
    work_directory = DIRECTORY.default / "target"
    work_directory.mkdir(parents=True, exist_ok=True, mode=0o700)
    # mariadb-backup keeps the file of every table open.
    raise_open_file_limit()
    with out_of_flow_control(config, owner), RowCounter(str(MARIADB_SOCKET)) as rows:
        with (
            subprocess.Popen(
                _backup_command(settings, work_directory), stdout=subprocess.PIPE, stderr=subprocess.PIPE
            ) as backup,
            repository.start_upload(
                [*options, "--stdin", "--stdin-filename", STREAM], tags, stdin=backup.stdout
            ) as upload,
        ):
            assert backup.stdout is not None and backup.stderr is not None
            # Leave restic as the pipe's only reader, so that the copy stops if restic dies.
            backup.stdout.close()
            monitor = _CopyMonitor(rows, partial(_paused, backup))
            with repeating(partial(_report_progress, backup.pid, report), PROGRESS_SECONDS), _kill_on_error(backup):
                for line in backup.stderr:
                    monitor.feed(line.decode(errors="replace"))
            if backup.wait() != 0:
                if any(BROKEN_PIPE in line for line in monitor.last):
                    # restic has failed, and only its error says why.
                    upload.result()
                upload.process.terminate()
                raise AgentError(f"mariadb-backup: {'; '.join(monitor.last)[-800:]}")
            saved = upload.result()
        counts = rows.count() if monitor.exact else {}
    version = run_sql("SELECT VERSION()", OperationDeadline(10)).strip()
    return Database(
        snapshot=saved.snapshot,
        bytes=saved.bytes,
        added=saved.added,
        version=version,
        cluster=cluster_uuid(),
        position=monitor.position,
        counts=counts,
        exact=monitor.exact,
    )


def cluster_uuid() -> str:
    """Return the UUID of this node's Galera cluster. A cluster formed from other data has a different one."""
    return run_sql("SHOW STATUS LIKE 'wsrep_cluster_state_uuid'", OperationDeadline(10)).partition("\t")[2].strip()


def _backup_command(settings: Settings, work_directory: Path) -> list[str]:
    throttle = [f"--throttle={max(1, settings.database_mib // CHUNK_MIB)}"] if settings.database_mib else []
    return [
        "mariadb-backup",
        "--backup",
        "--stream=mbstream",
        "--user=root",
        f"--socket={MARIADB_SOCKET}",
        f"--target-dir={work_directory}",
        "--galera-info",
        *throttle,
    ]


@contextlib.contextmanager
def _kill_on_error(process: subprocess.Popen[bytes]) -> Iterator[None]:
    try:
        yield
    except BaseException:
        # It ignores SIGTERM. SIGKILL is safe: it only reads, and the server releases a dead client's locks.
        process.kill()
        raise


def _report_progress(pid: int, report: Report) -> None:
    with contextlib.suppress(OSError):
        lines = Path(f"/proc/{pid}/io").read_text(encoding="ascii").splitlines()
        written = int(dict(line.split(": ") for line in lines)["wchar"])
        report(f"database: {written // MIB} MiB copied")
