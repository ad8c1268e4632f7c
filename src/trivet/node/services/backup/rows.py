# SPDX-License-Identifier: GPL-3.0-or-later
"""Counts the rows of every table at one moment of the database, beside whatever goes on."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator, Sequence
from types import TracebackType

from trivet.node.common.errors import AgentError
from trivet.node.services.database.tables import WITH_ROWS

END = "trivet: end of answer"
SYSTEM = ("information_schema", "performance_schema", "mysql", "sys")
LARGEST_PACKET_BYTES = 2**30
TABLES = (
    "SELECT CONCAT('SELECT ', QUOTE(CONCAT(TABLE_SCHEMA, '.', TABLE_NAME)), ', COUNT(*) FROM `',"
    " REPLACE(TABLE_SCHEMA, '`', '``'), '`.`', REPLACE(TABLE_NAME, '`', '``'), '`')"
    " FROM information_schema.TABLES WHERE "
    f"{WITH_ROWS} AND ENGINE = 'InnoDB' AND TABLE_SCHEMA NOT IN ({', '.join(map(repr, SYSTEM))}) ORDER BY 1"
)
"""Gives a statement for each table whose rows can be seen as of one moment: InnoDB's alone can."""
POSITION = "SELECT @@global.gtid_binlog_pos"


def client(socket: str) -> list[str]:
    """A client of a server by its socket, as root, that says each answer at once."""
    return [
        "mariadb",
        "--defaults-file=/dev/null",
        "--user=root",
        f"--socket={socket}",
        "--default-character-set=utf8mb4",
        "--batch",
        "--raw",
        "--skip-column-names",
        "--unbuffered",
        f"--max-allowed-packet={LARGEST_PACKET_BYTES}",
    ]


def lines(answer: str) -> list[str]:
    """Rows of an answer: a name may have more in it than Python takes for the end of a line."""
    return answer.removesuffix("\n").split("\n") if answer else []


class Rows:
    """A connection that sees the database as it was at one moment."""

    def __init__(self, socket: str) -> None:
        self._process = subprocess.Popen(
            client(socket), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )

    def __enter__(self) -> Rows:
        self._ask("SELECT 1")
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._process.kill()
        self._process.communicate()

    def freeze(self) -> str:
        """See the database as it is now from here on; the GTID of its last change, empty while changes go on."""
        # The server's own level has each statement see what is committed by then.
        self._ask("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        position, after = self._ask(f"{POSITION}; START TRANSACTION WITH CONSISTENT SNAPSHOT; {POSITION}")
        return position if position == after else ""

    def count(self) -> dict[str, int]:
        """Rows of each table, by ``database.table``."""
        statements = self._ask(TABLES)
        return counted(line for statement in statements for line in self._ask(statement))

    def _ask(self, statement: str) -> Sequence[str]:
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        try:
            self._process.stdin.write(f"{statement};\nSELECT '{END}';\n")
            self._process.stdin.flush()
        except BrokenPipeError:
            self._refused()
        lines: list[str] = []
        for line in self._process.stdout:
            if line.rstrip("\n") == END:
                return lines
            lines.append(line.rstrip("\n"))
        return self._refused()

    def _refused(self) -> Sequence[str]:
        _, errors = self._process.communicate()
        raise AgentError(f"mariadb: {errors.strip() or 'the connection has ended'}")


def counted(lines: Iterator[str]) -> dict[str, int]:
    """Rows by table from lines of a name, a tab and a number."""
    return {name: int(number) for name, _, number in (line.rpartition("\t") for line in lines)}
