# SPDX-License-Identifier: GPL-3.0-or-later
"""Run SQL as the administrator of a database server."""

from __future__ import annotations

import json
import shlex
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from typing import Any, Protocol

from trivet.containers.shell import spawn
from trivet.errors import RemoteError
from trivet.machines.remote import Nodes, node_command
from trivet.model import Node
from trivet.node.health.external import describe_exit
from trivet.node.specs.database import SOCKET

ROOT = ("--defaults-file=/dev/null", "--user=root", f"--socket={SOCKET.default}", "--default-character-set=utf8mb4")
CLIENT = ("mariadb", *ROOT, "--batch", "--skip-column-names", "--binary-mode", "--max-allowed-packet=1G")
END = "-- end"
"""The last line of every script. A script without it was truncated in transit."""
RECEIVE_SCRIPT = f'file=$(mktemp) && trap "rm -f $file" EXIT && cat >"$file" && tail -n 1 "$file" | grep -qxe "{END}"'
"""Shell prefix that saves stdin to ``$file`` and fails if the script is truncated."""
TIMEOUT_SECONDS = 600.0


class Machine(Protocol):
    """Where the server runs: a node, or a scratch database."""

    def run(self, argv: Sequence[str], *, stdin: str = "", timeout: float = TIMEOUT_SECONDS) -> str:
        """Run a command as root and return its output. Raise if it fails."""

    def stream(self, argv: Sequence[str], *, stdin: int) -> AbstractContextManager[subprocess.Popen[bytes]]:
        """Start a command as root and yield its process. Raise if it fails."""


class NodeMachine:
    """Implements :class:`Machine` for a node, which should be the database writer."""

    def __init__(self, nodes: Nodes, node: Node) -> None:
        self._nodes = nodes
        self._node = node

    def run(self, argv: Sequence[str], *, stdin: str = "", timeout: float = TIMEOUT_SECONDS) -> str:
        """Run a command and return its output. Raise RemoteError if it fails or the node is unreachable."""
        result = self._nodes.send(self._node, argv, stdin, timeout)
        self._check_exit_code(result.code if result.reached else 255, result.error)
        return result.output

    @contextmanager
    def stream(self, argv: Sequence[str], *, stdin: int = subprocess.PIPE) -> Iterator[subprocess.Popen[bytes]]:
        """Yield a running command. On exit, close its stdin, wait for it, and raise RemoteError if it failed."""
        command = node_command(self._node, argv, terminal=False)
        with tempfile.TemporaryFile() as stderr:
            with spawn(command.words, stdin=stdin, stdout=subprocess.DEVNULL, stderr=stderr) as process:
                if process.stdin is not None:
                    process.stdin.write(command.preface)
                yield process
                if process.stdin is not None:
                    with suppress(BrokenPipeError):
                        process.stdin.close()
                code = process.wait()
            stderr.seek(0)
            self._check_exit_code(code, stderr.read().decode(errors="replace"))

    def _check_exit_code(self, code: int, stderr: str) -> None:
        if code != 0:
            lines = stderr.strip().splitlines() or [describe_exit(code)]
            raise RemoteError(f"database command failed on {self._node.name}: {lines[-1]}")


class Server:
    def __init__(self, machine: Machine) -> None:
        self.machine = machine

    def sql(self, statement: str, timeout: float = TIMEOUT_SECONDS) -> str:
        """Run statements, and return their rows as text."""
        return self.machine.run(CLIENT, stdin=f"{statement};\n", timeout=timeout)

    def rows(self, columns: str, source: str) -> list[list[Any]]:
        """Return the rows of ``SELECT columns FROM source``. Values may contain any character."""
        lines = self.sql(f"SELECT HEX(JSON_ARRAY({columns})) FROM {source}").split()
        return [json.loads(bytes.fromhex(line)) for line in lines]

    def script(self, text: str, database: str = "") -> None:
        """Run a script once all of it has arrived. It then runs to its end, even if this process does not."""
        client = shlex.join([*CLIENT, *([database] if database else [])])
        terminated = text if text.endswith(f"{END}\n") else f"{text.rstrip()}\n{END}\n"
        self.machine.run(
            ["sh", "-c", f'{RECEIVE_SCRIPT} && {client} <"$file"'], stdin=terminated, timeout=TIMEOUT_SECONDS
        )
