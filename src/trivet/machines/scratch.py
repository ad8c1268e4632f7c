# SPDX-License-Identifier: GPL-3.0-or-later
"""Scratch databases: MariaDB servers in ephemeral, unprivileged containers on this machine.

They are used to inspect, verify and sanitize data, and leave no data behind.
"""

from __future__ import annotations

import shlex
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from trivet.containers import ephemeral
from trivet.containers.exec import exec_argv
from trivet.containers.image import Recipe
from trivet.containers.shell import spawn
from trivet.errors import GridError
from trivet.model.package_sources import PackageSource
from trivet.node.common.wait import attempts
from trivet.node.specs import debian
from trivet.node.specs.database import DATA_DIRECTORY, SOCKET

SERVERS = ephemeral.Kind("trivet-scratch", "user.trivet.scratch", 31, "scratch databases")
PACKAGES = (
    *("ca-certificates", "mariadb-backup", "mariadb-client", "mariadb-server", "openssh-client", "procps", "python3"),
    *("restic", *ephemeral.TOOLS),
)
EXCHANGE = "/exchange"
"""The container's mount point for :attr:`ScratchDatabase.path`."""
LOG = "/var/log/mysql/scratch.log"
COMMAND_SECONDS = 120.0
START_SECONDS = 600.0
"""Long, because an unprepared backup must replay its redo log first."""
MIN_MEMORY_MIB = 512
POLL_SECONDS = 0.2
ERROR_LINES = 6


class ScratchDatabase:
    """A MariaDB server whose data is discarded afterwards. Failed commands raise a GridError.

    Attributes:
        data_directory: The server's data directory in the container.
        path: A root-only local directory, mounted in the container at :data:`EXCHANGE`.
    """

    def __init__(self, name: str, path: Path, memory_mib: int) -> None:
        self.data_directory = str(DATA_DIRECTORY.default)
        self.path = path
        self._name = name
        self._memory_mib = memory_mib

    def run(
        self,
        argv: Sequence[str],
        *,
        stdin: str | IO[bytes] = "",
        stdout: IO[bytes] | None = None,
        timeout: float = COMMAND_SECONDS,
    ) -> str:
        """Run a command as root in the container. Return its output, unless ``stdout`` redirects it to a file."""
        try:
            completed = subprocess.run(
                exec_argv(self._name, argv),
                input=stdin.encode() if isinstance(stdin, str) else None,
                stdin=None if isinstance(stdin, str) else stdin,
                stdout=stdout or subprocess.PIPE,
                stderr=subprocess.PIPE,
                timeout=timeout,
                start_new_session=True,
                check=False,
            )
        except subprocess.TimeoutExpired as error:
            raise GridError(f"`{shlex.join(argv)}` timed out after {timeout:.0f} s") from error
        _raise_on_failure(completed.returncode, argv, completed.stderr or completed.stdout or b"")
        return (completed.stdout or b"").decode(errors="replace")

    @contextmanager
    def stream(
        self, argv: Sequence[str], *, stdin: int | IO[bytes] = subprocess.DEVNULL
    ) -> Iterator[subprocess.Popen[bytes]]:
        """Start a command as root in the container. When the context ends, close its stdin and wait for it."""
        with tempfile.TemporaryFile() as stderr:
            with spawn(exec_argv(self._name, argv), stdin=stdin, stderr=stderr) as process:
                try:
                    yield process
                    if process.stdin is not None:
                        process.stdin.close()
                except BrokenPipeError:
                    # The command exited early; its stderr gives the reason.
                    process.wait()
                code = process.wait()
            stderr.seek(0)
            _raise_on_failure(code, argv, stderr.read())

    def sql(self, statement: str, database: str = "", *, timeout: float = COMMAND_SECONDS) -> str:
        """Run SQL statements and return the rows in the tab-separated, escaped format of ``mariadb --batch``.

        If a statement fails, those before it remain applied.
        """
        argv = ["mariadb", "--batch", "--skip-column-names", "--default-character-set=utf8mb4"]
        return self.run([*argv, *([database] if database else [])], stdin=statement, timeout=timeout)

    def start(self) -> None:
        """Start the server on the current contents of its data directory, and wait until it responds."""
        self.run(["chown", "-R", "mysql:mysql", self.data_directory], timeout=START_SECONDS)
        self.run(["install", "-d", "-o", "mysql", "-g", "mysql", str(Path(LOG).parent), str(SOCKET.default.parent)])
        daemon = shlex.join(["mariadbd", *self._options()])
        pid = self.run(["sh", "-c", f"setsid {daemon} </dev/null >{LOG} 2>&1 & echo $!"]).strip()
        for _ in attempts(START_SECONDS, POLL_SECONDS):
            if self._succeeds("mariadb-admin", "ping"):
                return
            if not self._succeeds("kill", "-0", pid):
                break
        log_tail = self.run(["tail", "-n", str(ERROR_LINES), LOG])
        raise GridError("the scratch database did not start: " + " / ".join(log_tail.strip().splitlines()))

    def stop(self) -> None:
        """Stop the server if it is running, so that its data directory can be replaced."""
        script = "pkill -x mariadbd; while pgrep -x mariadbd >/dev/null; do sleep 0.1; done"
        self.run(["sh", "-c", script], timeout=START_SECONDS)

    def _options(self) -> list[str]:
        return [
            "--no-defaults",
            "--user=mysql",
            f"--datadir={self.data_directory}",
            f"--socket={SOCKET.default}",
            "--skip-networking",
            "--character-set-server=utf8mb4",
            "--collation-server=utf8mb4_general_ci",
            # MariaDB 11 changed the default of this option, and 10.11 does not have it.
            "--loose-character-set-collations=",
            "--max-allowed-packet=1G",
            f"--innodb-buffer-pool-size={self._memory_mib // 2}M",
            # Nothing here has to survive a crash.
            "--skip-log-bin",
            "--innodb-flush-log-at-trx-commit=0",
            "--skip-innodb-doublewrite",
            # A copy must not run production's scheduled events.
            "--event-scheduler=OFF",
        ]

    def _succeeds(self, *words: str) -> bool:
        try:
            self.run(words)
        except GridError:
            return False
        return True


def _raise_on_failure(code: int, argv: Sequence[str], output: bytes) -> None:
    if code != 0:
        lines = output.decode(errors="replace").strip().splitlines()[-ERROR_LINES:]
        raise GridError(f"`{shlex.join(argv)}` failed with exit code {code}: " + " / ".join(lines))


def scratch_image(release: str, source: PackageSource | None = None) -> Recipe:
    """Return the image recipe for a Debian release. ``source`` is the repository for MariaDB, if not Debian's."""
    commands, sources = (": > $1/etc/machine-id",), (source,) if source else ()
    return Recipe(f"scratch-{release}", tuple(sorted(PACKAGES)), commands, release=release, package_sources=sources)


IMAGE = scratch_image(debian.DEFAULT.name)


@contextmanager
def scratch_database(
    progress: ephemeral.Progress,
    *,
    memory_mib: int = 1024,
    label: str = "scratch",
    image: Recipe = IMAGE,
) -> Iterator[ScratchDatabase]:
    """Yield a running, empty server, which is always removed when the context ends.

    Args:
        memory_mib: The container's memory limit. Half of it is the buffer pool.
        label: Identifies the container's purpose in Incus.
        image: Must include everything in :data:`IMAGE`.
    """
    memory_mib = max(memory_mib, MIN_MEMORY_MIB)
    with ephemeral.container(
        SERVERS, image, label=label, folders={}, with_network=False, memory_mib=memory_mib, progress=progress
    ) as name:
        server = ScratchDatabase(name, ephemeral.share_folder(name, EXCHANGE), memory_mib)
        server.start()
        yield server
