# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs SQL as the administrator of a database server."""

from __future__ import annotations

import json
import shlex
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from typing import Any, Protocol

from trivet.containers.shell import started
from trivet.errors import RemoteError
from trivet.machines.remote import Nodes, node_command
from trivet.model import Node
from trivet.node.health.external import silent_end
from trivet.node.specs.database import SOCKET

ROOT = ("--defaults-file=/dev/null", "--user=root", f"--socket={SOCKET.default}", "--default-character-set=utf8mb4")
CLIENT = ("mariadb", *ROOT, "--batch", "--skip-column-names", "--binary-mode", "--max-allowed-packet=1G")
END = "-- end"
"""Last line of a script: one that comes without it came in part."""
WHOLE = f'file=$(mktemp) && trap "rm -f $file" EXIT && cat >"$file" && tail -n 1 "$file" | grep -qxe "{END}"'
"""Begin of a shell's script that takes a file, and ends when that did not come whole."""
SECONDS = 600.0


class Machine(Protocol):
    """Where the server runs: a node, or a scratch database."""

    def run(self, words: Sequence[str], *, stdin: str = "", timeout: float = SECONDS) -> str:
        """What a command of root says that must succeed."""

    def stream(self, words: Sequence[str], *, stdin: int) -> AbstractContextManager[subprocess.Popen[bytes]]:
        """A command of root that must succeed, while it runs."""


class OnNode:
    """A node of an environment as the machine of a database.

    Args:
        nodes: connections to the environment.
        node: the one that takes the writes.
    """

    def __init__(self, nodes: Nodes, node: Node) -> None:
        self._nodes = nodes
        self._node = node

    def run(self, words: Sequence[str], *, stdin: str = "", timeout: float = SECONDS) -> str:
        """What a command says.

        Raises:
            RemoteError: it failed, or the node was not reached.
        """
        result = self._nodes.send(self._node, words, stdin, timeout)
        self._need(result.code if result.reached else 255, result.error)
        return result.output

    @contextmanager
    def stream(self, words: Sequence[str], *, stdin: int = subprocess.PIPE) -> Iterator[subprocess.Popen[bytes]]:
        """A command while it runs; its input is closed and its end waited for at the end of the context.

        Raises:
            RemoteError: it failed, or the node was not reached.
        """
        command = node_command(self._node, words, terminal=False)
        with tempfile.TemporaryFile() as said:
            with started(command.words, stdin=stdin, stdout=subprocess.DEVNULL, stderr=said) as process:
                if process.stdin is not None:
                    process.stdin.write(command.preface)
                yield process
                if process.stdin is not None:
                    with suppress(BrokenPipeError):
                        process.stdin.close()
                code = process.wait()
            said.seek(0)
            self._need(code, said.read().decode(errors="replace"))

    def _need(self, code: int, said: str) -> None:
        if code != 0:
            lines = said.strip().splitlines() or [silent_end(code)]
            raise RemoteError(f"the database on {self._node.name}: {lines[-1]}")


class Server:
    """The server of a machine."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine

    def sql(self, statement: str, timeout: float = SECONDS) -> str:
        """Run statements, and return their rows as text."""
        return self.machine.run(CLIENT, stdin=f"{statement};\n", timeout=timeout)

    def rows(self, columns: str, source: str) -> list[list[Any]]:
        """The rows of ``SELECT columns FROM source``, whatever characters their values have."""
        lines = self.sql(f"SELECT HEX(JSON_ARRAY({columns})) FROM {source}").split()
        return [json.loads(bytes.fromhex(line)) for line in lines]

    def script(self, text: str, database: str = "") -> None:
        """Run a script once all of it has arrived. It then runs to its end, even if this process does not."""
        client = shlex.join([*CLIENT, *([database] if database else [])])
        whole = text if text.endswith(f"{END}\n") else f"{text.rstrip()}\n{END}\n"
        self.machine.run(["sh", "-c", f'{WHOLE} && {client} <"$file"'], stdin=whole, timeout=SECONDS)
