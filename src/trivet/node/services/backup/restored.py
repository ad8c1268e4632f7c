# SPDX-License-Identifier: GPL-3.0-or-later
"""A standalone MariaDB server started from a backup, used for restores and verification.

It is not part of any cluster, and by default it listens only on its Unix socket.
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
from trivet.node.common.limits import raise_open_file_limit
from trivet.node.services.backup.binlog_check import format_time
from trivet.node.services.backup.rows import COUNT_QUERIES, client, lines, parse_counts

PREPARE_SECONDS = 6 * 3600.0
START_SECONDS = 600.0
STOP_SECONDS = 900.0
MEMORY_MIB = 128
ACCOUNT = "mysql"
GALERA_FILES = ("galera.cache", "grastate.dat", "gvwstate.dat")
_LOCAL_DOMAIN_ERROR = re.compile(rb"(ERROR: Binary logs never reached expected GTID state of 1\d{3}-\d+-\d+\s*)+")
"""Harmless error, printed after all logs are read, about a node-local GTID domain (MyISAM, Aria and MEMORY rows)."""


class RestoredServer:
    """A MariaDB server with its data and socket in a private directory."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.data = folder / "data"
        self.socket = folder / "socket"
        self._log = folder / "server.log"
        self._process: subprocess.Popen[bytes] | None = None

    def fill(self, stream: IO[bytes] | int) -> None:
        shutil.rmtree(self.folder, ignore_errors=True)
        self.data.mkdir(parents=True, mode=0o700)
        result = subprocess.run(
            ["mbstream", "--extract", "--directory", str(self.data)],
            stdin=stream,
            capture_output=True,
            text=True,
            errors="replace",
            check=False,
        )
        if result.returncode != 0:
            raise AgentError(f"cannot unpack the database backup: {_error_line(result.stderr)}")

    def prepare(self) -> None:
        """Make the data files consistent."""
        argv = ["mariadb-backup", "--prepare", f"--target-dir={self.data}", f"--use-memory={MEMORY_MIB}M"]
        raise_open_file_limit()
        run_command(argv, PREPARE_SECONDS)
        for name in GALERA_FILES:
            (self.data / name).unlink(missing_ok=True)
        run_command(["chown", "--recursive", f"{ACCOUNT}:{ACCOUNT}", str(self.folder)], 600.0)

    @contextlib.contextmanager
    def running(self, ports: Sequence[int] = ()) -> Iterator[None]:
        """Run the server for the duration of the context.

        Args:
            ports: Up to two loopback ports to listen on, in addition to the socket.
        """
        self._start(ports)
        try:
            yield
        finally:
            self.end()

    def _start(self, ports: Sequence[int]) -> None:
        port_options = zip(("--port", "--extra-port"), ports, strict=False)
        network = [f"{option}={port}" for option, port in port_options]
        argv = [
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
            f"--innodb-buffer-pool-size={MEMORY_MIB}M",
            "--innodb-flush-log-at-trx-commit=0",
            f"--tmpdir={self.folder}",
        ]
        with self._log.open("wb") as log:
            self._process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.monotonic() + START_SECONDS
        ping = [*client(str(self.socket)), "--execute=SELECT 1"]
        while subprocess.run(ping, capture_output=True, check=False).returncode:
            if self._process.poll() is not None or time.monotonic() > deadline:
                log_text = self._log.read_text(encoding="utf-8", errors="replace")
                self.end()
                raise AgentError(f"the restored database failed to start: {_error_line(log_text)}")
            time.sleep(0.2)

    def end(self) -> None:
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
        """Replay one node's binary logs, in order.

        Args:
            position: The GTID to start after.
            until: Epoch seconds, or infinity for all changes.
        """
        stop_option = [f"--stop-datetime={format_time(until)}"] if until < float("inf") else []
        environment = {**os.environ, "TZ": "UTC"}
        reader = ["mariadb-binlog", "--no-defaults", f"--start-position={position}", *stop_option, *map(str, logs)]
        with (
            subprocess.Popen(reader, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=environment) as reading,
            subprocess.Popen(
                [*client(str(self.socket)), "--binary-mode"], stdin=reading.stdout, stderr=subprocess.PIPE
            ) as writing,
        ):
            assert reading.stdout is not None
            reading.stdout.close()
            replay_errors = writing.communicate()[1]
            read_errors = reading.communicate()[1]
        if writing.returncode != 0:
            raise AgentError(f"cannot replay the binary log: {_error_line(replay_errors.decode(errors='replace'))}")
        if reading.returncode != 0 and not _LOCAL_DOMAIN_ERROR.fullmatch(read_errors.strip()):
            raise AgentError(f"cannot read the binary log: {_error_line(read_errors.decode(errors='replace'))}")

    def ask(self, statement: str) -> str:
        return run_command([*client(str(self.socket)), f"--execute={statement}"], 6 * 3600.0).stdout

    def rows(self) -> dict[str, int]:
        """Return the row counts by ``database.table``."""
        return parse_counts(line for statement in lines(self.ask(COUNT_QUERIES)) for line in lines(self.ask(statement)))

    def remove(self) -> None:
        self.end()
        shutil.rmtree(self.folder, ignore_errors=True)


def _error_line(text: str) -> str:
    output_lines = [line.strip() for line in text.splitlines() if line.strip()]
    errors = [line for line in output_lines if "ERROR" in line or "error" in line]
    return (errors[:1] or output_lines[-1:] or ["no output"])[0][:500]
