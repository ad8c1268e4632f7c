# SPDX-License-Identifier: GPL-3.0-or-later
"""Local MariaDB servers for tests, reachable only through their sockets."""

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
    """A running server."""

    socket: Path

    def ask(self, statement: str) -> str:
        """Run SQL and return the rows."""
        result = subprocess.run(client(str(self.socket)), input=statement, capture_output=True, text=True, check=False)
        assert result.returncode == 0, result.stderr
        return result.stdout

    def dumped(self, database: str, *options: str) -> str:
        """Return a dump of a database."""
        argv = ["mariadb-dump", "--no-defaults", "--user=root", f"--socket={self.socket}", "--skip-comments"]
        argv += ["--single-transaction", "--skip-extended-insert", "--hex-blob", *options, database]
        return subprocess.run(argv, capture_output=True, text=True, check=True).stdout


class Scratch(ScratchDatabase):
    """A local server that stands in for a scratch container."""

    def __init__(self, server: Server) -> None:
        # The socket takes the place of the container's name.
        super().__init__(str(server.socket), server.socket.parent, 32)


def local_argv(socket: str, words: Sequence[str]) -> list[str]:
    """Return the argv that runs a scratch container's command against the local server at a socket."""
    program, *own = (word.replace(str(SOCKET.default), socket) for word in words)
    if program.startswith("mariadb") and "--defaults-file=/dev/null" not in own:
        own = ["--defaults-file=/dev/null", "--user=root", f"--socket={socket}", *own]
    return [program, *own]


@pytest.fixture(autouse=True, scope="module")
def without_containers() -> Iterator[None]:
    """Run the commands of scratch databases on this machine."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("trivet.machines.scratch.exec_argv", local_argv)
        yield


Begin = Callable[..., Server]


@pytest.fixture
def begin(tmp_path: Path) -> Iterator[Begin]:
    """Yield a function that starts a named server."""
    with servers(tmp_path) as started:
        yield started


@contextmanager
def servers(tmp_path: Path) -> Iterator[Begin]:
    """Yield a function that starts servers in a directory, and stop them afterwards."""
    assert shutil.which("mariadbd"), "apt-get install mariadb-server (bin/test does it)"
    running = []

    def started(name: str, *options: str) -> Server:
        folder = tmp_path / name
        own = ["--no-defaults", "--user=root", f"--datadir={folder}/data"]
        install = ["mariadb-install-db", *own, "--auth-root-authentication-method=normal", "--skip-test-db"]
        subprocess.run(install, check=True, capture_output=True)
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
