# SPDX-License-Identifier: GPL-3.0-or-later
"""Count the rows of every table in one consistent snapshot, without blocking writes."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator, Sequence
from typing import NoReturn

from trivet.node.common.errors import AgentError
from trivet.node.services.database.tables import TABLES_WITH_ROWS

END_MARKER = "trivet: end of answer"
SYSTEM = ("information_schema", "performance_schema", "mysql", "sys")
LARGEST_PACKET_BYTES = 2**30
COUNT_QUERIES = (
    "SELECT CONCAT('SELECT ', QUOTE(CONCAT(TABLE_SCHEMA, '.', TABLE_NAME)), ', COUNT(*) FROM `',"
    " REPLACE(TABLE_SCHEMA, '`', '``'), '`.`', REPLACE(TABLE_NAME, '`', '``'), '`')"
    " FROM information_schema.TABLES WHERE "
    f"{TABLES_WITH_ROWS} AND ENGINE = 'InnoDB' AND TABLE_SCHEMA NOT IN ({', '.join(map(repr, SYSTEM))}) ORDER BY 1"
)
"""Generates a COUNT statement for each InnoDB table. Only InnoDB supports consistent snapshots."""
POSITION = "SELECT @@global.gtid_binlog_pos"


def client(socket: str) -> list[str]:
    """Build the command for an unbuffered root client on a Unix socket."""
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


def lines(output: str) -> list[str]:
    """Split client output into rows. Not ``splitlines()``: a name may contain other line separators."""
    return output.removesuffix("\n").split("\n") if output else []


class RowCounter:
    def __init__(self, socket: str) -> None:
        self._process = subprocess.Popen(
            client(socket), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )

    def __enter__(self) -> RowCounter:
        self._ask("SELECT 1")
        return self

    def __exit__(self, *_error: object) -> None:
        self._process.kill()
        self._process.communicate()

    def freeze(self) -> str:
        """Open the snapshot and return its GTID, or an empty string if a change was committed meanwhile."""
        # At the server's configured isolation level, each statement would see the latest commits.
        self._ask("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        position, after = self._ask(f"{POSITION}; START TRANSACTION WITH CONSISTENT SNAPSHOT; {POSITION}")
        return position if position == after else ""

    def count(self) -> dict[str, int]:
        statements = self._ask(COUNT_QUERIES)
        return parse_counts(line for statement in statements for line in self._ask(statement))

    def _ask(self, statement: str) -> Sequence[str]:
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        try:
            self._process.stdin.write(f"{statement};\nSELECT '{END_MARKER}';\n")
            self._process.stdin.flush()
        except BrokenPipeError:
            self._raise_client_error()
        lines: list[str] = []
        for line in self._process.stdout:
            if line.rstrip("\n") == END_MARKER:
                return lines
            lines.append(line.rstrip("\n"))
        return self._raise_client_error()

    def _raise_client_error(self) -> NoReturn:
        _, errors = self._process.communicate()
        raise AgentError(f"mariadb: {errors.strip() or 'the connection was closed'}")


def parse_counts(lines: Iterator[str]) -> dict[str, int]:
    return {name: int(number) for name, _, number in (line.rpartition("\t") for line in lines)}
