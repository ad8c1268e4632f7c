# SPDX-License-Identifier: GPL-3.0-or-later
"""Load a database from a restored server alongside the live one, then swap it in.

This covers tables of every engine, system-versioned tables with their history, and sequences.
"""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Protocol

from trivet.node.common.command import run_command
from trivet.node.common.definitions import base64_command, decode_definitions
from trivet.node.common.errors import AgentError
from trivet.node.common.row_counts import count_differences, row_counts
from trivet.node.common.sql import identifier, literal
from trivet.node.health.config import MARIADB_SOCKET
from trivet.node.health.external import describe_exit
from trivet.node.services.backup.progress import Report
from trivet.node.services.backup.rows import LARGEST_PACKET_BYTES, client, lines
from trivet.node.services.database.tables import MOVABLE_TABLES
from trivet.node.specs.backup import DIRECTORY

DUMP = (
    *("mariadb-dump", "--no-defaults", "--user=root", "--single-transaction", "--quick", "--hex-blob"),
    f"--max-allowed-packet={LARGEST_PACKET_BYTES}",
)
LOAD_SECONDS = 12 * 3600.0
LOCK_SECONDS = 30
"""Maximum wait for transactions that use one of the tables. Requests are blocked during the wait."""
REPLICATED_ENGINE = "InnoDB"
"""The only engine whose rows Galera replicates."""
ROWLESS_ENGINES = ("BLACKHOLE", "CONNECT", "FEDERATED", "MRG_MyISAM", "SPIDER")
"""Engines whose tables store no rows."""
VIEWS_QUERY = (
    "SELECT CONCAT('CREATE OR REPLACE ALGORITHM=', ALGORITHM,"
    " ' DEFINER=`', REPLACE(DEFINER, '@', '`@`'), '` SQL SECURITY ', SECURITY_TYPE,"
    " ' VIEW `', REPLACE(TABLE_NAME, '`', '``'), '` AS ', VIEW_DEFINITION,"
    " IF(CHECK_OPTION = 'NONE', '', CONCAT(' WITH ', CHECK_OPTION, ' CHECK OPTION')), ';')"
    " FROM information_schema.VIEWS WHERE TABLE_SCHEMA = {} ORDER BY LENGTH(VIEW_DEFINITION)"
)
"""Generates a CREATE statement for each view. Ordering by length puts most dependent views last."""
OBJECTS_QUERY = (
    "SELECT 'view', TABLE_NAME FROM information_schema.VIEWS WHERE TABLE_SCHEMA = {0}"
    " UNION ALL SELECT 'trigger', TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = {0}"
    " UNION ALL SELECT 'event', EVENT_NAME FROM information_schema.EVENTS WHERE EVENT_SCHEMA = {0}"
    " UNION ALL SELECT LOWER(ROUTINE_TYPE), ROUTINE_NAME FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = {0}"
)
"""Lists a database's views, triggers, events and routines."""
DISABLED_EVENT = re.compile(r"(PRESERVE )DISABLE ON (?:SLAVE|REPLICA) ")
"""Matches an event that is disabled because another node runs it. The backup may come from such a node."""
OBJECT_LIST_PREFIX = "-- has: "
"""Prefix of the line in a definitions file that lists its objects as JSON."""

Query = Callable[[str], str]


class Server(Protocol):
    """A server with a restored database."""

    @property
    def socket(self) -> Path:
        """The server's Unix socket."""

    def ask(self, statement: str) -> str:
        """Run a statement and return its rows, one per line and tab-separated."""


def load_copy(server: Server, database: str, tables: Sequence[str], into: str, report: Report) -> dict[str, int]:
    """Copy a database from a restored server into a new database in the live cluster. Return the row counts by table.

    Args:
        tables: The tables to copy; empty for all.
        report: Receives progress lines and warnings.
    """
    engines = _engines(server.ask, database)
    if not engines:
        raise AgentError(f"the backup has no database {database}")
    missing = [table for table in tables if table not in engines]
    if missing:
        raise AgentError(f"the backup of {database} has no table {', '.join(missing)}")
    selected = list(tables) or list(engines)
    if query_live(f"SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = {literal(into)}"):
        raise AgentError(f"database {into} already exists: drop it or choose another name")
    rows = {name: _count_rows(server.ask, database, name, engines[name]) for name in selected}
    query_live(f"CREATE DATABASE {identifier(into)}")
    report(f"loading {len(selected)} tables of {database} into {into}")
    try:
        _load_tables(server, database, {name: engines[name] for name in selected}, rows, into, report)
        _save_definitions(server.ask, str(server.socket), database, definitions_path(into))
    except AgentError:
        # A partial database would look like a valid copy and block the next attempt.
        with suppress(AgentError):
            query_live(f"DROP DATABASE {identifier(into)}")
        raise
    return rows


def _load_tables(
    server: Server, database: str, engines: dict[str, str], rows: dict[str, int], into: str, report: Report
) -> None:
    dump = [*DUMP, f"--socket={server.socket}", "--skip-triggers", "--dump-history"]
    load_dump([*dump, "--no-data", database, *engines], into)
    converted = _convert_to_innodb(into, {name: engine for name, engine in engines.items() if rows[name]}, report)
    load_dump([*dump, "--no-create-info", database, *engines], into)
    for name, engine in converted.items():
        _change_engine(into, name, engine)
    if missing := set(engines) - set(_tables(into)):
        raise AgentError(f"{into} was not loaded completely: missing tables {', '.join(sorted(missing))}")
    loaded = row_counts(query_live, into)
    if mismatches := count_differences({name: rows[name] for name in loaded}, loaded):
        raise AgentError(f"{into} was not loaded completely: {mismatches}")


def _engines(ask: Query, database: str) -> dict[str, str]:
    """Return the engine of each table in a database. Sequences have an empty engine."""
    output = ask(
        "SELECT IF(TABLE_TYPE = 'SEQUENCE', '', COALESCE(ENGINE, '')), TABLE_NAME FROM information_schema.TABLES"
        f" WHERE {MOVABLE_TABLES} AND TABLE_SCHEMA = {literal(database)} ORDER BY TABLE_NAME"
    )
    return {name: engine for engine, _, name in (line.partition("\t") for line in lines(output))}


def _count_rows(ask: Query, database: str, table: str, engine: str) -> int:
    if not engine or engine in ROWLESS_ENGINES:
        return 0
    return int(ask(f"SELECT COUNT(*) FROM {_qualified(database, table)}"))


def _convert_to_innodb(database: str, engines: dict[str, str], report: Report) -> dict[str, str]:
    """Convert tables to InnoDB for loading, and return their original engines.

    Galera replicates only InnoDB rows, but replicates ``ALTER TABLE`` for every engine.
    """
    changed: dict[str, str] = {}
    if query_live("SELECT @@wsrep_on").strip() != "1":
        return changed
    for name, engine in engines.items():
        if engine == REPLICATED_ENGINE:
            continue
        try:
            _change_engine(database, name, REPLICATED_ENGINE)
        except AgentError as error:
            report(f"cannot convert {name} from {engine} to InnoDB, so only this node gets its rows: {error}")
        else:
            changed[name] = engine
    return changed


def _change_engine(database: str, table: str, engine: str) -> None:
    # In strict mode, InnoDB rejects the table options of other engines.
    query_live(f"SET SESSION innodb_strict_mode = OFF; ALTER TABLE {_qualified(database, table)} ENGINE = {engine}")


def load_dump(dump: Sequence[str], into: str, *, force: bool = False) -> None:
    """Pipe a command's SQL output into a database of the live cluster. With ``force``, ignore statements that fail."""
    loader = [*client(str(MARIADB_SOCKET)), *(["--force"] if force else [])]
    with (
        _large_packet_option() as option,
        subprocess.Popen(dump, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as reader,
        subprocess.Popen([*loader, option, into], stdin=reader.stdout, stderr=subprocess.PIPE) as writer,
    ):
        assert reader.stdout is not None
        reader.stdout.close()
        load_errors = writer.communicate()[1].decode(errors="replace").strip()
        dump_errors = reader.communicate()[1].decode(errors="replace").strip()
    if (writer.returncode != 0 and not force) or reader.returncode != 0:
        raise AgentError(f"{into} was not loaded completely: {load_errors or dump_errors}")


@contextmanager
def _large_packet_option() -> Iterator[str]:
    """Raise the packet limit for one client, and yield the client option that resets it.

    A dumped row can be twice the server's limit. A connection keeps the limit that applied when it was opened.
    """
    reset = f"SET GLOBAL max_allowed_packet = {int(query_live('SELECT @@global.max_allowed_packet'))}"
    query_live(f"SET GLOBAL max_allowed_packet = {LARGEST_PACKET_BYTES}")
    try:
        yield f"--init-command={reset}"
    finally:
        with suppress(AgentError):
            query_live(reset)


def query_live(statement: str) -> str:
    # Use standard input: a statement that names every table of a large shop is too long for an argument.
    argv = client(str(MARIADB_SOCKET))
    result = subprocess.run(argv, input=statement, capture_output=True, text=True, errors="replace", check=False)
    if result.returncode != 0:
        # The client echoes the statement before the error.
        raise AgentError(f"mariadb: {(result.stderr.strip() or describe_exit(result.returncode)).splitlines()[-1]}")
    return result.stdout


def definitions_path(database: str) -> Path:
    return DIRECTORY.default / f"{database}.sql"


def _save_definitions(ask: Query, socket: str, database: str, path: Path) -> None:
    """Save a database's triggers, routines, events and views to a file, because they cannot move with its tables.

    Views are read as text. A view whose table is missing cannot be dumped, which is likely when a restore is needed.
    """
    server = [*DUMP, f"--socket={socket}", "--no-data", "--no-create-info"]
    output = run_command(
        base64_command([*server, "--triggers", "--routines", "--events", database]), LOAD_SECONDS
    ).stdout
    try:
        dumped = DISABLED_EVENT.sub(r"\1ENABLE ", decode_definitions(output))
    except ValueError as error:
        raise AgentError(f"{database}: {error}") from error
    names = json.dumps(lines(ask(OBJECTS_QUERY.format(literal(database)))))
    path.parent.mkdir(parents=True, exist_ok=True, mode=0o711)
    path.touch(mode=0o600)
    path.write_text(
        f"{OBJECT_LIST_PREFIX}{names}\n{dumped}\n{ask(VIEWS_QUERY.format(literal(database)))}", encoding="utf-8"
    )


def _create_definitions(database: str, path: Path) -> list[str]:
    """Create the objects in a definitions file and return those that failed."""
    # The second pass creates views that depend on later ones.
    load_dump(["cat", str(path), str(path)], database, force=True)
    with path.open(encoding="utf-8") as stream:
        first = stream.readline()
    # Earlier Trivet versions did not list the objects.
    selected = json.loads(first[len(OBJECT_LIST_PREFIX) :]) if first.startswith(OBJECT_LIST_PREFIX) else []
    existing = lines(query_live(OBJECTS_QUERY.format(literal(database))))
    return [item.replace("\t", " ") for item in selected if item not in existing]


def exchange(database: str, restored: str, kept: str) -> dict[str, Any]:
    """Swap the restored tables with the live ones in one statement. The live tables move to another database.

    Triggers cannot move between databases, so the live ones are dropped first and the backup's are created afterwards.

    Returns:
        The number of restored ``tables``, where the previous ones are ``kept``, and any views, triggers, routines and
        events that are ``missing`` because the server rejected them.

    Raises:
        AgentError: The swap failed, and the live tables are unchanged.
    """
    restored_tables, live_tables = _tables(restored), _tables(database)
    if not restored_tables:
        raise AgentError(f"{restored} has no tables")
    kept = _unused_database_name(kept)
    query_live(f"CREATE DATABASE IF NOT EXISTS {identifier(kept)}")
    _save_definitions(query_live, str(MARIADB_SOCKET), database, definitions_path(kept))
    moves = [f"{_qualified(database, table)} TO {_qualified(kept, table)}" for table in live_tables]
    moves += [f"{_qualified(restored, table)} TO {_qualified(database, table)}" for table in restored_tables]
    try:
        query = f"SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = {literal(database)}"
        for trigger in lines(query_live(query)):
            query_live(f"DROP TRIGGER {_qualified(database, trigger)}")
        query_live(f"SET SESSION lock_wait_timeout = {LOCK_SECONDS}; RENAME TABLE {', '.join(moves)}")
    except AgentError:
        # The rename may have succeeded even though the response was lost.
        if _tables(restored):
            _create_definitions(database, definitions_path(kept))
            raise
    query_live(f"DROP DATABASE {identifier(restored)}")
    definitions_file, missing = definitions_path(restored), []
    if definitions_file.exists():
        missing = _create_definitions(database, definitions_file)
        definitions_file.unlink()
    return {"tables": len(restored_tables), "kept": f"database {kept}", **({"missing": missing} if missing else {})}


def _unused_database_name(name: str) -> str:
    """Return a database name that has no tables. An earlier restore of the same backup may have used ``name``."""
    names = (name, *(f"{name}_{number}" for number in range(2, 100)))
    return next(item for item in names if not _tables(item))


def _qualified(database: str, name: str) -> str:
    return f"{identifier(database)}.{identifier(name)}"


def _tables(database: str) -> list[str]:
    return list(_engines(query_live, database))
