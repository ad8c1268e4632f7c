# SPDX-License-Identifier: GPL-3.0-or-later
"""The tables that the last load replaced. They stay on the server until removed or replaced by the next load."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any

from trivet.changes.sync.exchange import (
    MAX_NAME_LENGTH,
    Contents,
    drop,
    exchange,
    recreate_database,
    split_keys,
    swap_database_names,
)
from trivet.changes.sync.server import Machine, Server
from trivet.changes.sync.target import Swap, TargetDatabase
from trivet.errors import InputError
from trivet.node.common.sql import identifier, literal
from trivet.node.health import formats
from trivet.signals import defer_signals

SUFFIX = "__previous"
RECORD = "trivet_previous"
"""A table in the previous version, with one row that describes the swap."""


@dataclass(frozen=True, slots=True)
class Previous:
    """The previous version of a database.

    Attributes:
        database: Its name on the server.
        replaced_at: In ISO 8601; empty if the swap did not finish.
        size_bytes: MariaDB's estimate.
    """

    database: str
    tables: tuple[str, ...]
    replaced_at: str
    size_bytes: int


def previous_name(database: str) -> str:
    return database[: MAX_NAME_LENGTH - len(SUFFIX)] + SUFFIX


def record(database: str, swap: Swap) -> str:
    """Return SQL that stores what :func:`restore` needs."""
    document = {
        "format": formats.PREVIOUS_DATABASE.number,
        "replaced_at": datetime.now(UTC).isoformat(timespec="seconds"),
        "outgoing": swap.outgoing,
        "incoming": swap.incoming,
        "definitions": swap.definitions,
    }
    table = f"{identifier(database)}.{RECORD}"
    return (
        f"CREATE OR REPLACE TABLE {table} (id INT PRIMARY KEY, document LONGTEXT) ENGINE=InnoDB;\n"
        f"INSERT INTO {table} VALUES (1, {literal(json.dumps(document))});\n"
    )


def find(machine: Machine, database: str) -> Previous | None:
    server, name = Server(machine), previous_name(database)
    source = f"information_schema.TABLES WHERE TABLE_SCHEMA = {literal(name)}"
    sizes = {table: int(size or 0) for table, size in server.rows("TABLE_NAME, DATA_LENGTH + INDEX_LENGTH", source)}
    if not sizes:
        return None
    has_record = sizes.pop(RECORD, None) is not None
    times = server.rows("JSON_VALUE(document, '$.replaced_at')", f"{identifier(name)}.{RECORD}") if has_record else []
    return Previous(name, tuple(sorted(sizes)), times[0][0] if times else "", sum(sizes.values()))


def remove(machine: Machine, database: str) -> None:
    Server(machine).sql(drop(previous_name(database)))


def restore(machine: Machine, database: str) -> None:
    """Undo the last load. The loaded tables become the previous version, so this can be undone too.

    Raises:
        InputError: There is no previous version, or it is incomplete.
    """
    if (version := find(machine, database)) is None:
        raise InputError(f"{database} has no previous version: only `trivet db load` keeps one")
    scratch = swap_database_names(database)[0]
    target = TargetDatabase(machine, database, (version.database, scratch))
    document = _read_record(target.server, version)
    live, replaced = target.contents(database), {*document["incoming"], *version.tables}
    leaving = replace(live, tables=tuple(name for name in live.tables if name in replaced))
    with defer_signals():
        target.exchange(f"{target.drop_routines()}\n{document['definitions']}", leaving, version.tables)
        script = _move_tables_script(target, scratch, version.database)
        target.server.script(f"{script}{record(version.database, target.swap)}{drop(scratch)};")


@contextmanager
def set_aside(target: TargetDatabase) -> Iterator[None]:
    """Move the existing previous version aside during a swap, and drop it only if the swap succeeds."""
    name, aside = previous_name(target.name), swap_database_names(target.name)[1]
    if not target.contents(name).tables:
        yield
        return
    target.server.script(f"{recreate_database(aside)};\n{_move_tables_script(target, name, aside)}")
    try:
        yield
    except BaseException:
        if not target.kept:
            target.server.script(
                f"{recreate_database(name)};\n{_move_tables_script(target, aside, name)}{drop(aside)};"
            )
        raise
    target.server.sql(drop(aside))


def _move_tables_script(target: TargetDatabase, source: str, to: str) -> str:
    tables = target.contents(source).tables
    return exchange(to, Contents(), source, tables, source, split_keys(target.server, source, tables, to))


def _read_record(server: Server, version: Previous) -> dict[str, Any]:
    rows = server.rows("document", f"{identifier(version.database)}.{RECORD}") if version.replaced_at else [["{}"]]
    try:
        document = dict(formats.PREVIOUS_DATABASE.checked(json.loads(rows[0][0])))
    except formats.LaterFormat as error:
        raise InputError(f"{version.database}: {error}") from error
    if "outgoing" not in document or set(document["outgoing"]) != set(version.tables):
        raise InputError(f"{version.database} is incomplete, so it cannot be restored", "trivet restore --help")
    return document
