# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes the database of this node into the store, while it goes on serving.

The node is out of flow control meanwhile: what it cannot apply in time waits here, and holds no writer back.
"""

from __future__ import annotations

import contextlib
import re
import signal
import subprocess
import threading
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import IO

from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import MARIADB_SOCKET, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.backup.catalogue import Database
from trivet.node.services.backup.rows import Rows
from trivet.node.services.backup.settings import Settings
from trivet.node.services.backup.store import Store
from trivet.node.services.database.server import ask
from trivet.node.specs.backup import DIRECTORY, FLAGS_DIRECTORY

STREAM = "database.mbstream"
"""Name of the copy in the store, in the format of mariadb-backup."""
FLAG = "database"
FLAG_SECONDS = 24 * 3600.0
LAST = "Acquired locks for BACKUP STAGE BLOCK_COMMIT"
"""mariadb-backup says so when nothing is written any more: what the database has now is what the copy has."""
_POSITION = re.compile(r"binlog position: .*GTID of the last change '([^']*)'")
CHUNK_MIB = 10
"""What mariadb-backup reads in one go; its throttle counts these."""
TOLD_SECONDS = 10.0
MIB = 2**20
UNREPLICATED = (
    "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES"
    " WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')"
    " AND ENGINE NOT IN ('InnoDB', 'MEMORY') ORDER BY 1"
)
"""No backup has the rows of a MEMORY table, and no restart keeps them."""

Tell = Callable[[str], None]


def flags() -> FlagFiles:
    """The flag of this node while its database is out of flow control."""
    return FlagFiles(FLAGS_DIRECTORY.default)


@contextlib.contextmanager
def out_of_flow_control(config: NodeConfig, owner: str) -> Iterator[None]:
    """Have this member hold no writer back, and take part again at the end."""
    if len(config.members) == 1:
        yield
        return
    flags().set(FLAG, owner, FLAG_SECONDS)
    try:
        ask("SET GLOBAL wsrep_desync = ON", Deadline(10))
        yield
    finally:
        take_part()


def take_part() -> None:
    """Have this member take part in flow control; harmless when it does."""
    if ask("SELECT @@global.wsrep_desync", Deadline(10)).strip() == "1":
        ask("SET GLOBAL wsrep_desync = OFF", Deadline(10))
    flags().clear(FLAG)


def unreplicated(config: NodeConfig) -> list[str]:
    """Tables whose rows stay on the node that wrote them, so that this one may lack some.

    Raises:
        AgentError: the server does not say.
    """
    try:
        return ask(UNREPLICATED, Deadline(300)).splitlines() if len(config.members) > 1 else []
    except NoAnswer as problem:
        raise AgentError(str(problem)) from problem


class _Copy:
    """What mariadb-backup says while it copies.

    Args:
        pause: has it wait while the rows are looked at, for no longer than that takes.
    """

    def __init__(self, rows: Rows, pause: Callable[[], AbstractContextManager[None]]) -> None:
        self._rows = rows
        self._pause = pause
        self._seen: str | None = None
        self.position = ""
        self.last: deque[str] = deque(maxlen=5)

    def hear(self, line: str) -> None:
        """Take a line."""
        self.last.append(line.strip())
        if LAST in line:
            with self._pause():
                self._seen = self._rows.freeze()
        if found := _POSITION.search(line):
            self.position = found[1]

    @property
    def exact(self) -> bool:
        """Whether the rows are seen as of the very moment of the copy; without binary logs nobody can say."""
        return bool(self.position) and self._seen == self.position


@contextlib.contextmanager
def _paused(process: subprocess.Popen[bytes]) -> Iterator[None]:
    """Have a process wait: it would let changes go on before anybody has looked."""
    process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


def copy_database(
    config: NodeConfig, settings: Settings, store: Store, tags: Mapping[str, str], owner: str, tell: Tell
) -> Database:
    """Take the database into the store.

    Args:
        owner: who does, for the flag.
        tell: takes a line of progress.

    Raises:
        AgentError: it was not taken whole.
    """
    work = DIRECTORY.default / "target"
    work.mkdir(parents=True, exist_ok=True, mode=0o700)
    with out_of_flow_control(config, owner), Rows(str(MARIADB_SOCKET)) as rows:
        with (
            subprocess.Popen(_words(settings, work), stdout=subprocess.PIPE, stderr=subprocess.PIPE) as backup,
            store.taking(["--stdin", "--stdin-filename", STREAM], tags, stdin=_stream(backup.stdout)) as taken,
        ):
            # The store alone has the end of the pipe now: when it falls, the copy ends too.
            _stream(backup.stdout).close()
            heard = _Copy(rows, partial(_paused, backup))
            with _told(backup.pid, tell), _ended(backup):
                for line in _stream(backup.stderr):
                    heard.hear(line.decode(errors="replace"))
            if backup.wait() != 0:
                taken.process.terminate()
                raise AgentError(f"mariadb-backup: {'; '.join(heard.last)[-800:]}")
            saved = taken.result()
        counts = rows.count() if heard.exact else {}
    version = ask("SELECT VERSION()", Deadline(10)).strip()
    return Database(
        snapshot=saved.snapshot,
        bytes=saved.bytes,
        added=saved.added,
        version=version,
        cluster=cluster_uuid(),
        position=heard.position,
        counts=counts,
        exact=heard.exact,
    )


def cluster_uuid() -> str:
    """That of the Galera cluster of this node: another one was formed of other data."""
    return ask("SHOW STATUS LIKE 'wsrep_cluster_state_uuid'", Deadline(10)).partition("\t")[2].strip()


def _words(settings: Settings, work: Path) -> list[str]:
    throttle = [f"--throttle={max(1, settings.database_mib // CHUNK_MIB)}"] if settings.database_mib else []
    return [
        "mariadb-backup",
        "--backup",
        "--stream=mbstream",
        "--user=root",
        f"--socket={MARIADB_SOCKET}",
        f"--target-dir={work}",
        "--galera-info",
        *throttle,
    ]


def _stream(stream: IO[bytes] | None) -> IO[bytes]:
    assert stream is not None
    return stream


@contextlib.contextmanager
def _ended(process: subprocess.Popen[bytes]) -> Iterator[None]:
    try:
        yield
    except BaseException:
        # It copies on after SIGTERM. It only reads, and the server frees the locks of a client that is gone.
        process.kill()
        raise


@contextlib.contextmanager
def _told(pid: int, tell: Tell) -> Iterator[None]:
    """Tell now and then how much has been copied."""
    over = threading.Event()

    def watch() -> None:
        while not over.wait(TOLD_SECONDS):
            with contextlib.suppress(OSError):
                tell(f"database: {written(pid) // MIB} MiB copied")

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        over.set()
        watcher.join()


def written(pid: int) -> int:
    """Bytes that a process has written."""
    lines = Path(f"/proc/{pid}/io").read_text(encoding="ascii").splitlines()
    return int(dict(line.split(": ") for line in lines)["wchar"])
