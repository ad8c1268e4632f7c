# SPDX-License-Identifier: GPL-3.0-or-later
"""The server: its container, the daemon in it, and commands beside it."""

from __future__ import annotations

import shlex
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from trivet.containers import ephemeral
from trivet.containers.image import Recipe
from trivet.containers.shell import started
from trivet.errors import GridError
from trivet.model.package_sources import PackageSource
from trivet.node.specs import debian
from trivet.node.specs.database import DATA_DIRECTORY, SOCKET

SERVERS = ephemeral.Kind("trivet-scratch", "user.trivet.scratch", 31, "scratch databases")
PACKAGES = (
    *("ca-certificates", "mariadb-backup", "mariadb-client", "mariadb-server", "openssh-client", "procps", "python3"),
    *("restic", *ephemeral.TOOLS),
)
EXCHANGE = "/exchange"
"""Where the container sees the folder :attr:`ScratchDatabase.path`."""
LOG = "/var/log/mysql/scratch.log"
COMMAND_SECONDS = 120.0
START_SECONDS = 600.0
"""At most: a backup that was not prepared replays its redo log first."""
LEAST_MEMORY_MIB = 512
POLL_SECONDS = 0.2
SAID_LINES = 6


class ScratchDatabase:
    """A server whose data nobody keeps.

    Attributes:
        data_directory: Of the server, as the container sees it.
        path: A folder of this machine, root's alone, that the container sees at :data:`EXCHANGE`.
    """

    def __init__(self, name: str, path: Path, memory_mib: int) -> None:
        self.data_directory = str(DATA_DIRECTORY.default)
        self.path = path
        self._name = name
        self._memory_mib = memory_mib

    def run(
        self,
        words: Sequence[str],
        *,
        stdin: str | IO[bytes] = "",
        stdout: IO[bytes] | None = None,
        timeout: float = COMMAND_SECONDS,
    ) -> str:
        """What a command of the container's root says.

        Args:
            words: Program and arguments.
            stdin: What it reads: text, or a file of this machine.
            stdout: A file that takes what it says instead.
            timeout: Seconds.

        Raises:
            GridError: It failed, or took too long.
        """
        try:
            completed = subprocess.run(
                self._command(words),
                input=stdin.encode() if isinstance(stdin, str) else None,
                stdin=None if isinstance(stdin, str) else stdin,
                stdout=stdout or subprocess.PIPE,
                stderr=subprocess.PIPE,
                timeout=timeout,
                start_new_session=True,
                check=False,
            )
        except subprocess.TimeoutExpired as error:
            raise GridError(f"`{shlex.join(words)}` did not end within {timeout:.0f} s") from error
        _need(completed.returncode, words, completed.stderr or completed.stdout or b"")
        return (completed.stdout or b"").decode(errors="replace")

    @contextmanager
    def stream(
        self,
        words: Sequence[str],
        *,
        stdin: int | IO[bytes] = subprocess.DEVNULL,
        stdout: int | IO[bytes] = subprocess.PIPE,
    ) -> Iterator[subprocess.Popen[bytes]]:
        """A command of the container's root whose streams are used while it runs.

        Its end is waited for at the end of the context, where a ``stdin`` that is a pipe is closed.

        Raises:
            GridError: It failed.
        """
        with tempfile.TemporaryFile() as said:
            with started(self._command(words), stdin=stdin, stdout=stdout, stderr=said) as process:
                try:
                    yield process
                    if process.stdin is not None:
                        process.stdin.close()
                except BrokenPipeError:
                    # It ended before it had read all: its own words say why.
                    process.wait()
                code = process.wait()
            said.seek(0)
            _need(code, words, said.read())

    def sql(self, statement: str, database: str = "", *, timeout: float = COMMAND_SECONDS) -> str:
        """Rows that statements give: a line each, columns separated by tabs, escaped as ``mariadb --batch`` does.

        Args:
            statement: One or more, separated by semicolons.
            database: In which they run.
            timeout: Seconds.

        Raises:
            GridError: One of them failed; those before it are done.
        """
        words = ["mariadb", "--batch", "--skip-column-names", "--default-character-set=utf8mb4"]
        return self.run([*words, *([database] if database else [])], stdin=statement, timeout=timeout)

    def start(self, timeout: float = START_SECONDS) -> None:
        """Start the server on what is in its data directory, whoever put it there.

        Raises:
            GridError: It did not answer in time; with the last words of its log.
        """
        self.run(["chown", "-R", "mysql:mysql", self.data_directory], timeout=timeout)
        self.run(["install", "-d", "-o", "mysql", "-g", "mysql", str(Path(LOG).parent), str(SOCKET.default.parent)])
        daemon = shlex.join(["mariadbd", *self._options()])
        process = self.run(["sh", "-c", f"setsid {daemon} </dev/null >{LOG} 2>&1 & echo $!"]).strip()
        deadline = time.monotonic() + timeout
        while not self._succeeds("mariadb-admin", "ping"):
            if time.monotonic() > deadline or not self._succeeds("kill", "-0", process):
                said = self.run(["tail", "-n", str(SAID_LINES), LOG])
                raise GridError("the scratch database did not start: " + " / ".join(said.strip().splitlines()))
            time.sleep(POLL_SECONDS)

    def stop(self, timeout: float = START_SECONDS) -> None:
        """Stop the server, so that its data directory can be replaced; harmless when it does not run.

        Raises:
            GridError: It did not end in time.
        """
        script = "pkill -x mariadbd; while pgrep -x mariadbd >/dev/null; do sleep 0.1; done"
        self.run(["sh", "-c", script], timeout=timeout)

    def _options(self) -> list[str]:
        return [
            "--no-defaults",
            "--user=mysql",
            f"--datadir={self.data_directory}",
            f"--socket={SOCKET.default}",
            "--skip-networking",
            "--character-set-server=utf8mb4",
            "--collation-server=utf8mb4_general_ci",
            # MariaDB 11 has another default for it, and 10.11 does not know it.
            "--loose-character-set-collations=",
            "--max-allowed-packet=1G",
            f"--innodb-buffer-pool-size={self._memory_mib // 2}M",
            # Nothing here has to survive a crash.
            "--skip-log-bin",
            "--innodb-flush-log-at-trx-commit=0",
            "--skip-innodb-doublewrite",
            # What production does by the clock is not for a copy to do.
            "--event-scheduler=OFF",
        ]

    def _succeeds(self, *words: str) -> bool:
        try:
            self.run(words)
        except GridError:
            return False
        return True

    def _command(self, words: Sequence[str]) -> list[str]:
        return ["incus", "exec", "--force-noninteractive", self._name, "--", *words]


def _need(code: int, words: Sequence[str], said: bytes) -> None:
    """Raise for a command that failed.

    Raises:
        GridError: The exit code is not 0.
    """
    if code != 0:
        lines = said.decode(errors="replace").strip().splitlines()[-SAID_LINES:]
        raise GridError(f"`{shlex.join(words)}` failed with exit code {code}: " + " / ".join(lines))


def image_of(release: str, source: PackageSource | None = None) -> Recipe:
    """The recipe of a server's image.

    Args:
        release: Name of its Debian release.
        source: Where its MariaDB comes from, if not from Debian.
    """
    commands, sources = (": > $1/etc/machine-id",), (source,) if source else ()
    return Recipe(f"scratch-{release}", tuple(sorted(PACKAGES)), commands, release=release, package_sources=sources)


IMAGE = image_of(debian.DEFAULT.name)


@contextmanager
def scratch_database(
    progress: ephemeral.Progress,
    *,
    memory_mib: int = 1024,
    network: bool = False,
    label: str = "scratch",
    image: Recipe = IMAGE,
) -> Iterator[ScratchDatabase]:
    """A running server with no data. It ends with the context, however that ends.

    Args:
        progress: Takes a line of progress.
        memory_mib: What the container may use; half of it is the buffer pool.
        network: Whether the container reaches what this machine reaches.
        label: Says in Incus whose it is.
        image: What the container has, with all that :data:`IMAGE` has.

    Raises:
        GridError: This machine cannot make containers, or the server does not start.
    """
    memory_mib = max(memory_mib, LEAST_MEMORY_MIB)
    with ephemeral.container(
        SERVERS, image, label=label, folders={}, with_network=network, memory_mib=memory_mib, progress=progress
    ) as name:
        server = ScratchDatabase(name, ephemeral.share_folder(name, EXCHANGE), memory_mib)
        server.start()
        yield server
