# SPDX-License-Identifier: GPL-3.0-or-later
"""The database that gets the data: they are put beside it, and then in its place. Until then nobody sees them."""

from __future__ import annotations

import shlex
import subprocess
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from typing import IO, Protocol

from trivet.changes.sync.exchange import END, Contents, contents_question, drop, exchange, make_empty, names_beside
from trivet.changes.sync.schema import broken_views
from trivet.containers.shell import started
from trivet.errors import RemoteError
from trivet.machines.remote import Nodes, node_command
from trivet.model import Node
from trivet.node.common.sql import identifier, literal
from trivet.node.contracts.database import SOCKET
from trivet.node.health.external import silent_end
from trivet.node.services.application.shell import IN_FRAGMENTS

ROOT = ("--defaults-file=/dev/null", "--user=root", f"--socket={SOCKET.default}", "--default-character-set=utf8mb4")
CLIENT = ("mariadb", *ROOT, "--batch", "--skip-column-names", "--binary-mode", "--max-allowed-packet=1G")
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


class TargetDatabase:
    """A database, entered as its administrator.

    Args:
        machine: where its server runs.
        name: of the database.

    Attributes:
        kept: the name under which the old database is kept, while another one serves; else empty.
    """

    def __init__(self, machine: Machine, name: str) -> None:
        self.kept = ""
        self._machine = machine
        self._name = name
        self._next, self._before = names_beside(name)
        self._old = Contents()
        self._old_extras = ""

    def load(self, blocks: Iterable[bytes]) -> None:
        """Put SQL of tables beside the database, which stays as it is."""
        self._sql(make_empty(self._next))
        words = [*CLIENT, f"--init-command={IN_FRAGMENTS}", self._next]
        with self._machine.stream(words, stdin=subprocess.PIPE) as process:
            assert process.stdin is not None
            # What the client says is why it does not take more.
            with suppress(BrokenPipeError):
                _write(process.stdin, blocks)

    @contextmanager
    def beside_for(self, user: str) -> Iterator[str]:
        """The name of an empty database beside this one, which an account may fill within the context."""
        hosts = self._sql(f"SELECT Host FROM mysql.user WHERE User = {literal(user)}").splitlines()
        accounts = ", ".join(f"{literal(user)}@{literal(host)}" for host in hosts)
        rights = f"ALL PRIVILEGES ON {identifier(self._next)}.*"
        collation = self._sql(f"USE {identifier(self._name)}; SELECT @@collation_database").strip()
        alike = f"ALTER DATABASE {identifier(self._next)} COLLATE {collation}"
        self._sql(f"{make_empty(self._next)}; {alike}; GRANT {rights} TO {accounts}")
        try:
            yield self._next
        finally:
            self._sql(f"REVOKE {rights} FROM {accounts}")

    def take_extras(self) -> str:
        """SQL of all but the tables of what is beside the database. Its triggers go: they would hold their tables."""
        found = self._contents(self._next)
        extras = self._extras(self._next, found.views, "--routines", "--events")
        self._script("".join(f"DROP TRIGGER {identifier(name)};\n" for name in found.triggers), self._next)
        return extras.replace(f"{identifier(self._next)}.", "")

    def exchange(self, extras: str) -> None:
        """Have the database be what was loaded; the old one is kept. When that fails, the old one is back.

        Args:
            extras: SQL of its triggers and views.
        """
        self._old = self._contents(self._name)
        self._old_extras = self._extras(self._name, self._sound_views())
        self._sql(make_empty(self._before))
        self.kept = self._before
        try:
            self._swap(self._old, self._before, self._next, extras)
        except BaseException:
            self.take_back()
            raise

    def take_back(self) -> None:
        """Have the old database again, after an exchange or a part of one."""
        now = self._contents(self._name)
        if self._contents(self._before).tables or (now.tables and not self._old.tables):
            self._sql(make_empty(self._next))
            self._swap(now, self._next, self._before, self._old_extras)
        else:
            # No table was moved yet: some triggers may be gone.
            drops = "".join(f"DROP TRIGGER {identifier(name)};\n" for name in now.triggers)
            self._script(drops + self._old_extras, self._name)
        self.kept = ""

    def forget(self) -> None:
        """Remove what is kept beside the database. Harmless when there is nothing."""
        self._sql(f"{drop(self._next)}; {drop(self._before)}")

    def _swap(self, now: Contents, away: str, source: str, extras: str) -> None:
        """Send the tables of the database away, and have those of another one, with their triggers and views."""
        self._script(exchange(self._name, now, away, self._contents(source).tables, source))
        self._script(extras, self._name)

    def _contents(self, database: str) -> Contents:
        return Contents.read(self._sql(contents_question(database)))

    def _sound_views(self) -> list[str]:
        broken = self._sql(broken_views(self._name)).splitlines()
        return [name for name in self._old.views if name not in broken]

    def _extras(self, database: str, views: Sequence[str], *options: str) -> str:
        """SQL that makes the triggers of a database and some views as they are."""
        dump = ["mariadb-dump", *ROOT, "--no-data", "--skip-lock-tables"]
        triggers = self._machine.run([*dump, "--no-create-info", "--triggers", *options, database])
        return triggers + (self._machine.run([*dump, "--skip-triggers", database, *views]) if views else "")

    def _sql(self, statement: str) -> str:
        return self._machine.run(CLIENT, stdin=f"{statement};\n")

    def _script(self, text: str, database: str = "") -> None:
        """Run a script once it has come whole: then all of it is done, also when this process ends meanwhile."""
        client = shlex.join([*CLIENT, *([database] if database else [])])
        whole = text if text.endswith(f"{END}\n") else f"{text.rstrip()}\n{END}\n"
        self._machine.run(["sh", "-c", f'{WHOLE} && {client} <"$file"'], stdin=whole, timeout=SECONDS)


def _write(target: IO[bytes], blocks: Iterable[bytes]) -> None:
    for block in blocks:
        target.write(block)
