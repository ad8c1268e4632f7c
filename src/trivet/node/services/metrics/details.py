# SPDX-License-Identifier: GPL-3.0-or-later
"""A size-limited SQLite file for data too detailed for labels: requests, profiles, slow statements and errors."""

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

RETENTION_SECONDS = 30 * 86400
MAX_ROWS = {"requests": 4000, "statements": 20000, "errors": 500}
MAX_PER_ROUTE = 40
"""Limit per route, applied separately to slow or failed requests and to the others."""
MAX_STATEMENTS = 30
MAX_PROFILE_BYTES = 16 * 1024 * 1024
MAX_MERGED_BYTES = 4 * 1024 * 1024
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
    """An open details file. Times are epoch seconds; requests and statements use their start time."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection

    def add_request(self, item: Transaction, ended: float, *, notable: bool) -> None:
        """Store a request. ``notable`` means slow or failed."""
        measurements = (item.status, item.seconds, item.cpu_seconds, item.memory_bytes, notable, item.period_seconds)
        row = (item.id, ended - item.seconds, item.route, item.path, *measurements, item.stacks)
        self._connection.execute(
            "INSERT INTO requests (id, at, route, path, status, seconds, cpu_seconds, memory_bytes, notable,"
            " period_seconds, stacks) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            row,
        )
        self._connection.execute(
            "DELETE FROM requests WHERE rowid IN"
            " (SELECT rowid FROM requests WHERE route = ? AND notable = ? ORDER BY rowid DESC LIMIT -1 OFFSET ?)",
            (item.route, notable, MAX_PER_ROUTE),
        )

    def add_statements(self, items: Iterable[Statement]) -> None:
        rows = ((item.text, item.began, item.seconds, item.rows_examined, item.full_scan) for item in items)
        self._connection.executemany(
            "INSERT INTO statements (text, at, seconds, rows_examined, full_scan) VALUES (?, ?, ?, ?, ?)", rows
        )

    def add_error(self, item: Error, at: float, *, request: str = "", shared: bool = False) -> None:
        """Count an error in its group. ``shared`` means that other nodes read the same log."""
        self._connection.execute(
            "INSERT INTO errors (kind, place, shared, first, at, count, message, stack, request)"
            " VALUES (?, ?, ?, ?, ?, 1, ?, ?, ?) ON CONFLICT DO UPDATE SET at = excluded.at,"
            " count = count + 1, message = excluded.message, stack = excluded.stack, request = excluded.request",
            (item.kind, item.place, shared, at, at, item.message, item.stack, request),
        )

    def prune(self, now: float) -> None:
        for table, limit in MAX_ROWS.items():
            excess = f"SELECT rowid FROM {table} ORDER BY at DESC LIMIT -1 OFFSET {limit}"
            self._connection.execute(
                f"DELETE FROM {table} WHERE at < ? OR rowid IN ({excess})", (now - RETENTION_SECONDS,)
            )

    def requests(self, route: str, since: float) -> list[Row]:
        """Return a route's slow and failed requests."""
        return self._rows(f"SELECT {_REQUEST} FROM requests WHERE route = ? AND notable AND at >= ?", route, since)

    def request(self, request: str) -> list[Row]:
        """Return the records with a request ID: a page and its ESI fragments."""
        return self._rows(f"SELECT {_REQUEST} FROM requests WHERE id = ?", request)

    def statements(self, since: float, until: float) -> list[Row]:
        """Return the statements with the highest total time, each with the start times of its latest runs."""
        during = "FROM statements WHERE at + seconds >= ? AND at <= ?"
        groups = self._rows(
            "SELECT text, count(*) AS count, sum(seconds) AS seconds, max(seconds) AS longest_seconds,"
            " max(rows_examined) AS rows_examined, max(full_scan) AS full_scan, group_concat(at) AS runs"
            f" {during} GROUP BY text ORDER BY 3 DESC LIMIT {MAX_STATEMENTS}",
            since,
            until,
        )
        return [{**item, "runs": sorted(map(float, item["runs"].split(",")))[-MAX_PER_ROUTE:]} for item in groups]

    def errors(self, since: float) -> list[Row]:
        return self._rows(
            "SELECT kind, place, shared, first, at, count, message, stack, request FROM errors WHERE at >= ?", since
        )

    def profile(self, column: str, value: str, since: float) -> Row:
        """Merge the profiles of a ``route`` or an ``id``. Return their count, and milliseconds by stack, descending."""
        where = f"WHERE {column} = ? AND at >= ? AND length(stacks) > 0"
        merged: Counter[str] = Counter()
        count = 0
        for period, stacks in self._connection.execute(
            f"SELECT period_seconds, stacks FROM requests {where}", (value, since)
        ):
            count += 1
            for stack, samples in parse_stacks(stacks):
                merged[stack] += round(samples * period * 1000)
        return {"requests": count, "stacks": _limit_size(merged)}

    def _rows(self, query: str, *values: object) -> list[Row]:
        return [dict(row) for row in self._connection.execute(query, values)]


def parse_stacks(deflated: bytes) -> Iterator[tuple[str, int]]:
    """Yield collapsed stacks with their sample counts. Excimer 1.0 prefixes each stack with a semicolon."""
    try:
        text = zlib.decompressobj(-zlib.MAX_WBITS).decompress(deflated, MAX_PROFILE_BYTES).decode(errors="replace")
    except zlib.error:
        return
    for line in text.split("\n"):
        stack, _, samples = line.rpartition(" ")
        if stack and samples.isdecimal() and len(samples) < 10:
            yield stack.removeprefix(";"), int(samples)


def _limit_size(merged: Counter[str]) -> dict[str, int]:
    """Limit a profile's size by summing the smallest stacks under one name."""
    limited: Counter[str] = Counter()
    size = 0
    for stack, milliseconds in merged.most_common():
        size += len(stack)
        limited[stack if size <= MAX_MERGED_BYTES else "(many small stacks)"] += milliseconds
    return dict(limited)


@contextmanager
def open_details(path: Path) -> Iterator[Details]:
    """Open the file for one transaction. A corrupt file is deleted, because its contents are expendable."""
    try:
        with closing(sqlite3.connect(path, timeout=10)) as connection, connection:
            connection.row_factory = sqlite3.Row
            METRICS_DETAILS.checked({"format": connection.execute("PRAGMA user_version").fetchone()[0] or FIRST})
            connection.executescript(f"PRAGMA synchronous = OFF; PRAGMA cache_size = -512; {TABLES}")
            yield Details(connection)
    except (LaterFormat, sqlite3.Error) as error:
        if getattr(error, "sqlite_errorcode", 0) in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB):
            path.unlink(missing_ok=True)
        raise AgentError(f"{path}: {error}") from error
