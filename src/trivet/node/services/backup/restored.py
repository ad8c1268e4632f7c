# SPDX-License-Identifier: GPL-3.0-or-later
"""A database server made of a backup: one of its own, beside whatever else runs, reached by its socket alone.

A restore takes its data from it, and a proof looks into it. It listens on no network and is part of no cluster.
"""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import subprocess
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import IO

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.services.backup.rows import TABLES, client, counted, lines

PREPARE_SECONDS = 6 * 3600.0
START_SECONDS = 600.0
STOP_SECONDS = 900.0
MEMORY_MIB = 128
ACCOUNT = "mysql"
GALERA_FILES = ("galera.cache", "grastate.dat", "gvwstate.dat")
_NOTHING_LOCAL = re.compile(rb"(ERROR: Binary logs never reached expected GTID state of 1\d{3}-\d+-\d+\s*)+")
"""Said after all was read, of a domain that is one node's own: it has the rows of MyISAM, Aria and MEMORY."""


class Restored:
    """The server in a folder.

    Args:
        folder: for its data and socket; only root enters it.
        memory_mib: for its buffers.
    """

    def __init__(self, folder: Path, memory_mib: int = MEMORY_MIB) -> None:
        self.folder = folder
        self.data = folder / "data"
        self.socket = folder / "socket"
        self._log = folder / "server.log"
        self._memory = memory_mib
        self._process: subprocess.Popen[bytes] | None = None

    def fill(self, stream: IO[bytes] | int) -> None:
        """Unpack a backup, in the format of mariadb-backup.

        Raises:
            AgentError: it is not whole.
        """
        shutil.rmtree(self.folder, ignore_errors=True)
        self.data.mkdir(parents=True, mode=0o700)
        done = subprocess.run(
            ["mbstream", "--extract", "--directory", str(self.data)],
            stdin=stream,
            capture_output=True,
            text=True,
            errors="replace",
            check=False,
        )
        if done.returncode != 0:
            raise AgentError(f"the copy of the database cannot be unpacked: {_complaint(done.stderr)}")

    def prepare(self) -> None:
        """Bring the files to one moment.

        Raises:
            AgentError: they are damaged.
        """
        words = ["mariadb-backup", "--prepare", f"--target-dir={self.data}", f"--use-memory={self._memory}M"]
        run_command(words, PREPARE_SECONDS)
        for name in GALERA_FILES:
            (self.data / name).unlink(missing_ok=True)
        run_command(["chown", "--recursive", f"{ACCOUNT}:{ACCOUNT}", str(self.folder)], 600.0)

    @contextlib.contextmanager
    def running(self, ports: Sequence[int] = ()) -> Iterator[Restored]:
        """Have the server run.

        Args:
            ports: of this machine alone at which it answers beside its socket, two at most.
        """
        self._start(ports)
        try:
            yield self
        finally:
            self.end()

    def _start(self, ports: Sequence[int]) -> None:
        given = zip(("--port", "--extra-port"), ports, strict=False)
        network = [f"{option}={port}" for option, port in given]
        words = [
            "mariadbd",
            "--no-defaults",
            f"--user={ACCOUNT}",
            f"--datadir={self.data}",
            f"--socket={self.socket}",
            f"--pid-file={self.folder}/pid",
            *(["--bind-address=127.0.0.1", *network] if network else ["--skip-networking"]),
            "--skip-log-bin",
            "--skip-slave-start",
            "--wsrep-on=OFF",
            "--performance-schema=OFF",
            "--event-scheduler=OFF",
            "--max-allowed-packet=1G",
            f"--innodb-buffer-pool-size={self._memory}M",
            "--innodb-flush-log-at-trx-commit=0",
            f"--tmpdir={self.folder}",
        ]
        with self._log.open("wb") as log:
            self._process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        end = time.monotonic() + START_SECONDS
        question = [*client(str(self.socket)), "--execute=SELECT 1"]
        while subprocess.run(question, capture_output=True, check=False).returncode:
            if self._process.poll() is not None or time.monotonic() > end:
                said = self._log.read_text(encoding="utf-8", errors="replace")
                self.end()
                raise AgentError(f"the restored database does not start: {_complaint(said)}")
            time.sleep(0.2)

    def end(self) -> None:
        """Stop the server; harmless when it does not run."""
        process, self._process = self._process, None
        if process is None:
            return
        process.terminate()
        try:
            process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()

    def replay(self, logs: Sequence[Path], position: str, until: float) -> None:
        """Repeat what binary logs have after a position.

        Args:
            logs: of one node, in their order.
            position: a GTID.
            until: epoch seconds; infinite for everything.

        Raises:
            AgentError: they are damaged, or begin later.
        """
        end = (
            [f"--stop-datetime={time.strftime('%Y-%m-%d %H:%M:%S', time.gmtime(until))}"]
            if until < float("inf")
            else []
        )
        environment = {**os.environ, "TZ": "UTC"}
        reader = ["mariadb-binlog", "--no-defaults", f"--start-position={position}", *end, *map(str, logs)]
        with (
            subprocess.Popen(reader, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=environment) as read,
            subprocess.Popen(
                [*client(str(self.socket)), "--binary-mode"], stdin=read.stdout, stderr=subprocess.PIPE
            ) as written,
        ):
            assert read.stdout is not None
            read.stdout.close()
            refused = written.communicate()[1]
            complaint = read.communicate()[1]
        if written.returncode != 0:
            raise AgentError(f"a change of the binary log is refused: {_complaint(refused.decode(errors='replace'))}")
        if read.returncode != 0 and not _NOTHING_LOCAL.fullmatch(complaint.strip()):
            raise AgentError(f"the binary log cannot be read: {_complaint(complaint.decode(errors='replace'))}")

    def ask(self, statement: str) -> str:
        """Rows of an answer, one a line, tabs between their values."""
        return run_command([*client(str(self.socket)), f"--execute={statement}"], 6 * 3600.0).stdout

    def rows(self) -> dict[str, int]:
        """Rows of each table, by ``database.table``."""
        return counted(line for statement in lines(self.ask(TABLES)) for line in lines(self.ask(statement)))

    def remove(self) -> None:
        """Have nothing of it left."""
        self.end()
        shutil.rmtree(self.folder, ignore_errors=True)


def _complaint(text: str) -> str:
    said = [line.strip() for line in text.splitlines() if line.strip()]
    errors = [line for line in said if "ERROR" in line or "error" in line]
    return (errors[:1] or said[-1:] or ["no word"])[0][:500]
