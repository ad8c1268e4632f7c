# SPDX-License-Identifier: GPL-3.0-or-later
"""What is too rich for a label: single requests with their profiles, slow statements and errors. Each has a limit."""

from __future__ import annotations

import sqlite3
import zlib
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.health.formats import FIRST, METRICS_DETAILS, LaterFormat
from trivet.node.services.metrics.errors import Error
from trivet.node.services.metrics.statements import Statement
from trivet.node.services.metrics.transactions import Transaction

KEPT_SECONDS = 30 * 86400
MOST = {"requests": 4000, "statements": 20000, "errors": 500}
OF_A_ROUTE = 40
"""Slow or failed requests, and as many of the others."""
SHOWN = 30
LARGEST_PROFILE = 16 * 1024 * 1024
LARGEST_MERGED = 4 * 1024 * 1024
TABLES = """
CREATE TABLE IF NOT EXISTS requests (id, at, route, path, status, seconds, cpu_seconds, memory_bytes, notable,
                                     period_seconds, stacks);
CREATE INDEX IF NOT EXISTS by_route ON requests (route, notable, at);
CREATE TABLE IF NOT EXISTS statements (text, at, seconds, rows_examined, full_scan);
CREATE TABLE IF NOT EXISTS errors (kind, place, shared, first, at, count, message, stack, request,
                                   PRIMARY KEY (kind, place, shared));
"""
_REQUEST = "id, at, route, path, status, seconds, cpu_seconds, memory_bytes, length(stacks) > 0 AS profiled"

Row = dict[str, Any]


class Details:
    """An open file of them. Moments are epoch seconds; that of a request or a statement is its beginning."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection

    def add_request(self, item: Transaction, ended: float, *, notable: bool) -> None:
        """Keep a request; ``notable`` ones are slow or failed."""
        figures = (item.status, item.seconds, item.cpu_seconds, item.memory_bytes, notable, item.period_seconds)
        row = (item.id, ended - item.seconds, item.route, item.path, *figures, item.stacks)
        self._connection.execute(
            "INSERT INTO requests (id, at, route, path, status, seconds, cpu_seconds, memory_bytes, notable,"
            " period_seconds, stacks) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            row,
        )
        self._connection.execute(
            "DELETE FROM requests WHERE rowid IN"
            " (SELECT rowid FROM requests WHERE route = ? AND notable = ? ORDER BY rowid DESC LIMIT -1 OFFSET ?)",
            (item.route, notable, OF_A_ROUTE),
        )

    def add_statements(self, items: Iterable[Statement]) -> None:
        """Keep runs of statements."""
        rows = ((item.text, item.began, item.seconds, item.rows_examined, item.full_scan) for item in items)
        self._connection.executemany(
            "INSERT INTO statements (text, at, seconds, rows_examined, full_scan) VALUES (?, ?, ?, ?, ?)", rows
        )

    def add_error(self, item: Error, at: float, *, request: str = "", shared: bool = False) -> None:
        """Count an error in its group; a ``shared`` one is from a log that other nodes read too."""
        self._connection.execute(
            "INSERT INTO errors (kind, place, shared, first, at, count, message, stack, request)"
            " VALUES (?, ?, ?, ?, ?, 1, ?, ?, ?) ON CONFLICT DO UPDATE SET at = excluded.at,"
            " count = count + 1, message = excluded.message, stack = excluded.stack, request = excluded.request",
            (item.kind, item.place, shared, at, at, item.message, item.stack, request),
        )

    def prune(self, now: float) -> None:
        """Remove what is old, and the oldest beyond each limit."""
        for table, most in MOST.items():
            beyond = f"SELECT rowid FROM {table} ORDER BY at DESC LIMIT -1 OFFSET {most}"
            self._connection.execute(f"DELETE FROM {table} WHERE at < ? OR rowid IN ({beyond})", (now - KEPT_SECONDS,))

    def requests(self, route: str, since: float) -> list[Row]:
        """The slow and the failed ones of a route."""
        return self._rows(f"SELECT {_REQUEST} FROM requests WHERE route = ? AND notable AND at >= ?", route, since)

    def request(self, request: str) -> list[Row]:
        """Those of one id: a page, and its ESI parts."""
        return self._rows(f"SELECT {_REQUEST} FROM requests WHERE id = ?", request)

    def statements(self, since: float, until: float) -> list[Row]:
        """The groups that took the most time, each with the beginnings of its last runs."""
        during = "FROM statements WHERE at + seconds >= ? AND at <= ?"
        groups = self._rows(
            "SELECT text, count(*) AS count, sum(seconds) AS seconds, max(seconds) AS longest_seconds,"
            " max(rows_examined) AS rows_examined, max(full_scan) AS full_scan, group_concat(at) AS runs"
            f" {during} GROUP BY text ORDER BY 3 DESC LIMIT {SHOWN}",
            since,
            until,
        )
        return [{**item, "runs": sorted(map(float, item["runs"].split(",")))[-OF_A_ROUTE:]} for item in groups]

    def errors(self, since: float) -> list[Row]:
        """The groups that were seen since then."""
        return self._rows(
            "SELECT kind, place, shared, first, at, count, message, stack, request FROM errors WHERE at >= ?", since
        )

    def profile(self, column: str, value: str, since: float) -> Row:
        """The profiles of a ``route`` or an ``id`` as one: how many, and milliseconds by stack, the heaviest first."""
        where = f"WHERE {column} = ? AND at >= ? AND length(stacks) > 0"
        merged: Counter[str] = Counter()
        count = 0
        for period, stacks in self._connection.execute(
            f"SELECT period_seconds, stacks FROM requests {where}", (value, since)
        ):
            count += 1
            for stack, samples in stacks_in(stacks):
                merged[stack] += round(samples * period * 1000)
        return {"requests": count, "stacks": _within_limit(merged)}

    def _rows(self, query: str, *values: object) -> list[Row]:
        return [dict(row) for row in self._connection.execute(query, values)]


def stacks_in(deflated: bytes) -> Iterator[tuple[str, int]]:
    """Collapsed stacks with their numbers of samples. Those of Excimer 1.0 begin with a semicolon."""
    try:
        text = zlib.decompressobj(-zlib.MAX_WBITS).decompress(deflated, LARGEST_PROFILE).decode(errors="replace")
    except zlib.error:
        return
    for line in text.split("\n"):
        stack, _, samples = line.rpartition(" ")
        if stack and samples.isdecimal() and len(samples) < 10:
            yield stack.removeprefix(";"), int(samples)


def _within_limit(merged: Counter[str]) -> dict[str, int]:
    """The lightest stacks beyond the limit keep their time, under one name."""
    kept: Counter[str] = Counter()
    size = 0
    for stack, milliseconds in merged.most_common():
        size += len(stack)
        kept[stack if size <= LARGEST_MERGED else "(many small stacks)"] += milliseconds
    return dict(kept)


@contextmanager
def opened(path: Path) -> Iterator[Details]:
    """The file, for one transaction. One that is damaged is removed: nothing in it is needed.

    Raises:
        AgentError: it cannot be read or written.
    """
    try:
        with closing(sqlite3.connect(path, timeout=10)) as connection, connection:
            connection.row_factory = sqlite3.Row
            METRICS_DETAILS.checked({"format": connection.execute("PRAGMA user_version").fetchone()[0] or FIRST})
            connection.executescript(f"PRAGMA synchronous = OFF; PRAGMA cache_size = -512; {TABLES}")
            yield Details(connection)
    except LaterFormat as problem:
        raise AgentError(f"{path}: {problem}") from problem
    except sqlite3.Error as problem:
        if getattr(problem, "sqlite_errorcode", 0) in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB):
            path.unlink(missing_ok=True)
        raise AgentError(f"{path}: {problem}") from problem
