# SPDX-License-Identifier: GPL-3.0-or-later
"""MariaDB servers of this machine for a test, each reached by its socket alone."""

from __future__ import annotations

import shutil
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from trivet.machines.scratch import ScratchDatabase
from trivet.node.services.backup.rows import client
from trivet.node.specs.database import SOCKET


@dataclass
class Server:
    """A server that runs."""

    socket: Path

    def ask(self, statement: str) -> str:
        """Rows of an answer."""
        done = subprocess.run(client(str(self.socket)), input=statement, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def dumped(self, database: str, *options: str) -> str:
        """A database as SQL."""
        words = ["mariadb-dump", "--no-defaults", "--user=root", f"--socket={self.socket}", "--skip-comments"]
        words += ["--single-transaction", "--skip-extended-insert", "--hex-blob", *options, database]
        return subprocess.run(words, capture_output=True, text=True, check=True).stdout


class Scratch(ScratchDatabase):
    """A server of this machine in the place of one in a container."""

    def __init__(self, server: Server) -> None:
        super().__init__(server.socket.parent.name, server.socket.parent, 32)
        self._socket = str(server.socket)

    def _command(self, words: Sequence[str]) -> list[str]:
        program, *own = (word.replace(str(SOCKET.default), self._socket) for word in words)
        if program.startswith("mariadb") and "--defaults-file=/dev/null" not in own:
            own = ["--defaults-file=/dev/null", "--user=root", f"--socket={self._socket}", *own]
        return [program, *own]


Begin = Callable[..., Server]


@pytest.fixture
def begin(tmp_path: Path) -> Iterator[Begin]:
    """Starts a server with a name."""
    with servers(tmp_path) as started:
        yield started


@contextmanager
def servers(tmp_path: Path) -> Iterator[Begin]:
    """Starts servers in a folder, and stops them at the end."""
    assert shutil.which("mariadbd"), "apt-get install mariadb-server (bin/test does it)"
    running = []

    def started(name: str, *options: str) -> Server:
        folder = tmp_path / name
        own = ["--no-defaults", "--user=root", f"--datadir={folder}/data"]
        made = ["mariadb-install-db", *own, "--auth-root-authentication-method=normal", "--skip-test-db"]
        subprocess.run(made, check=True, capture_output=True)
        place = [f"--socket={folder}/socket", f"--pid-file={folder}/pid", "--skip-networking"]
        small = ["--innodb-buffer-pool-size=32M", "--innodb-flush-log-at-trx-commit=0"]
        with (folder / "log").open("wb") as log:
            running.append(subprocess.Popen(["mariadbd", *own, *place, *small, *options], stdout=log, stderr=log))
        server = Server(folder / "socket")
        until = time.monotonic() + 60
        while subprocess.run([*client(str(server.socket)), "-e", "DO 0"], capture_output=True, check=False).returncode:
            assert time.monotonic() < until, (folder / "log").read_text()
            time.sleep(0.1)
        return server

    try:
        yield started
    finally:
        for process in running:
            process.terminate()
        for process in running:
            process.wait()
