# SPDX-License-Identifier: GPL-3.0-or-later
"""Load a database from a restored server alongside the live one, then swap it in.

This covers tables of every engine, system-versioned tables with their history, and sequences.
"""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Protocol

from trivet.node.common.command import run_command
from trivet.node.common.definitions import as_text, in_base64
from trivet.node.common.errors import AgentError
from trivet.node.common.row_counts import count_differences, row_counts
from trivet.node.common.sql import identifier, literal
from trivet.node.health.config import MARIADB_SOCKET
from trivet.node.health.external import silent_end
from trivet.node.services.backup.rows import LARGEST_PACKET_BYTES, client, lines
from trivet.node.services.database.tables import ALL
from trivet.node.specs.backup import DIRECTORY

DUMP = (
    *("mariadb-dump", "--no-defaults", "--user=root", "--single-transaction", "--quick", "--hex-blob"),
    f"--max-allowed-packet={LARGEST_PACKET_BYTES}",
)
LOAD_SECONDS = 12 * 3600.0
LOCK_SECONDS = 30
"""Maximum wait for transactions that use one of the tables. Requests are blocked during the wait."""
REPLICATED = "InnoDB"
"""The only engine whose rows Galera replicates."""
FOREIGN = ("BLACKHOLE", "CONNECT", "FEDERATED", "MRG_MyISAM", "SPIDER")
"""Engines whose tables store no rows."""
VIEWS = (
    "SELECT CONCAT('CREATE OR REPLACE ALGORITHM=', ALGORITHM,"
    " ' DEFINER=`', REPLACE(DEFINER, '@', '`@`'), '` SQL SECURITY ', SECURITY_TYPE,"
    " ' VIEW `', REPLACE(TABLE_NAME, '`', '``'), '` AS ', VIEW_DEFINITION,"
    " IF(CHECK_OPTION = 'NONE', '', CONCAT(' WITH ', CHECK_OPTION, ' CHECK OPTION')), ';')"
    " FROM information_schema.VIEWS WHERE TABLE_SCHEMA = {} ORDER BY LENGTH(VIEW_DEFINITION)"
)
"""Generates a CREATE statement for each view. Ordering by length puts most dependent views last."""
DEFINED = (
    "SELECT 'view', TABLE_NAME FROM information_schema.VIEWS WHERE TABLE_SCHEMA = {0}"
    " UNION ALL SELECT 'trigger', TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = {0}"
    " UNION ALL SELECT 'event', EVENT_NAME FROM information_schema.EVENTS WHERE EVENT_SCHEMA = {0}"
    " UNION ALL SELECT LOWER(ROUTINE_TYPE), ROUTINE_NAME FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = {0}"
)
"""Lists a database's views, triggers, events and routines."""
ASLEEP = re.compile(r"(PRESERVE )DISABLE ON (?:SLAVE|REPLICA) ")
"""Matches an event that is disabled because another node runs it. The backup may come from such a node."""
LIST = "-- has: "
"""Prefix of the line in a definitions file that lists its objects as JSON."""

Ask = Callable[[str], str]
Tell = Callable[[str], None]


class Server(Protocol):
    """A server with a restored database."""

    @property
    def socket(self) -> Path:
        """The server's Unix socket."""

    def ask(self, statement: str) -> str:
        """Run a statement and return its rows, one per line and tab-separated."""


def load_beside(server: Server, database: str, tables: Sequence[str], into: str, tell: Tell) -> dict[str, int]:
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
    if live(f"SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = {literal(into)}"):
        raise AgentError(f"database {into} already exists: drop it or choose another name")
    rows = {name: _rows(server.ask, database, name, engines[name]) for name in selected}
    live(f"CREATE DATABASE {identifier(into)}")
    tell(f"loading {len(selected)} tables of {database} into {into}")
    try:
        _fill(server, database, {name: engines[name] for name in selected}, rows, into, tell)
        _define(server.ask, str(server.socket), database, definitions(into))
    except AgentError:
        # A partial database would look like a valid copy and block the next attempt.
        with suppress(AgentError):
            live(f"DROP DATABASE {identifier(into)}")
        raise
    return rows


def _fill(server: Server, database: str, engines: dict[str, str], rows: dict[str, int], into: str, tell: Tell) -> None:
    dump = [*DUMP, f"--socket={server.socket}", "--skip-triggers", "--dump-history"]
    copied([*dump, "--no-data", database, *engines], into)
    converted = _replicated(into, {name: engine for name, engine in engines.items() if rows[name]}, tell)
    copied([*dump, "--no-create-info", database, *engines], into)
    for name, engine in converted.items():
        _change_engine(into, name, engine)
    if missing := set(engines) - set(_tables(into)):
        raise AgentError(f"{into} was not loaded completely: missing tables {', '.join(sorted(missing))}")
    loaded = row_counts(live, into)
    if mismatches := count_differences({name: rows[name] for name in loaded}, loaded):
        raise AgentError(f"{into} was not loaded completely: {mismatches}")


def _engines(ask: Ask, database: str) -> dict[str, str]:
    """Return the engine of each table in a database. Sequences have an empty engine."""
    output = ask(
        "SELECT IF(TABLE_TYPE = 'SEQUENCE', '', COALESCE(ENGINE, '')), TABLE_NAME FROM information_schema.TABLES"
        f" WHERE {ALL} AND TABLE_SCHEMA = {literal(database)} ORDER BY TABLE_NAME"
    )
    return {name: engine for engine, _, name in (line.partition("\t") for line in lines(output))}


def _rows(ask: Ask, database: str, table: str, engine: str) -> int:
    if not engine or engine in FOREIGN:
        return 0
    return int(ask(f"SELECT COUNT(*) FROM {identifier(database)}.{identifier(table)}"))


def _replicated(database: str, engines: dict[str, str], tell: Tell) -> dict[str, str]:
    """Convert tables to InnoDB for loading, and return their original engines.

    Galera replicates only InnoDB rows, but replicates ``ALTER TABLE`` for every engine.
    """
    changed: dict[str, str] = {}
    if live("SELECT @@wsrep_on").strip() != "1":
        return changed
    for name, engine in engines.items():
        if engine == REPLICATED or not engine:
            continue
        try:
            _change_engine(database, name, REPLICATED)
        except AgentError as error:
            tell(f"cannot convert {name} from {engine} to InnoDB, so only this node gets its rows: {error}")
        else:
            changed[name] = engine
    return changed


def _change_engine(database: str, table: str, engine: str) -> None:
    # In strict mode, InnoDB rejects the table options of other engines.
    name = f"{identifier(database)}.{identifier(table)}"
    live(f"SET SESSION innodb_strict_mode = OFF; ALTER TABLE {name} ENGINE = {engine}")


def copied(dump: Sequence[str], into: str, *, go_on: bool = False) -> None:
    """Pipe a command's SQL output into a database of the live cluster.

    Args:
        force: Ignore statements that fail.
    """
    loader = [*client(str(MARIADB_SOCKET)), *(["--force"] if go_on else [])]
    with (
        _for_large_rows() as option,
        subprocess.Popen(dump, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as reader,
        subprocess.Popen(
            [*loader, option, into],
            stdin=reader.stdout,
            stderr=subprocess.PIPE,
        ) as writer,
    ):
        assert reader.stdout is not None
        reader.stdout.close()
        load_errors = writer.communicate()[1].decode(errors="replace").strip()
        dump_errors = reader.communicate()[1].decode(errors="replace").strip()
    if (writer.returncode != 0 and not go_on) or reader.returncode != 0:
        raise AgentError(f"{into} was not loaded completely: {load_errors or dump_errors}")


@contextmanager
def _for_large_rows() -> Iterator[str]:
    """Raise the packet limit for one client, and yield the client option that resets it.

    A dumped row can be twice the server's limit. A connection keeps the limit that applied when it was opened.
    """
    reset = f"SET GLOBAL max_allowed_packet = {int(live('SELECT @@global.max_allowed_packet'))}"
    live(f"SET GLOBAL max_allowed_packet = {LARGEST_PACKET_BYTES}")
    try:
        yield f"--init-command={reset}"
    finally:
        with suppress(AgentError):
            live(reset)


def live(statement: str) -> str:
    # Use standard input: a statement that names every table of a large shop is too long for an argument.
    argv = client(str(MARIADB_SOCKET))
    result = subprocess.run(argv, input=statement, capture_output=True, text=True, errors="replace", check=False)
    if result.returncode != 0:
        # The client echoes the statement before the error.
        raise AgentError(f"mariadb: {(result.stderr.strip() or silent_end(result.returncode)).splitlines()[-1]}")
    return result.stdout


def definitions(database: str) -> Path:
    return DIRECTORY.default / f"{database}.sql"


def _define(ask: Ask, socket: str, database: str, path: Path) -> None:
    """Save a database's triggers, routines, events and views to a file, because they cannot move with its tables.

    Views are read as text. A view whose table is missing cannot be dumped, which is likely when a restore is needed.
    """
    server = [*DUMP, f"--socket={socket}", "--no-data", "--no-create-info"]
    output = run_command(in_base64([*server, "--triggers", "--routines", "--events", database]), LOAD_SECONDS).stdout
    try:
        dumped = ASLEEP.sub(r"\1ENABLE ", as_text(output))
    except ValueError as error:
        raise AgentError(f"{database}: {error}") from error
    names = json.dumps(lines(ask(DEFINED.format(literal(database)))))
    path.parent.mkdir(parents=True, exist_ok=True, mode=0o711)
    path.touch(mode=0o600)
    path.write_text(f"{LIST}{names}\n{dumped}\n{ask(VIEWS.format(literal(database)))}", encoding="utf-8")


def _make_defined(database: str, noted: Path) -> list[str]:
    """Create the objects in a definitions file and return those that failed."""
    # The second pass creates views that depend on later ones.
    copied(["cat", str(noted), str(noted)], database, go_on=True)
    with noted.open(encoding="utf-8") as stream:
        first = stream.readline()
    # Earlier Trivet versions did not list the objects.
    selected = json.loads(first[len(LIST) :]) if first.startswith(LIST) else []
    existing = lines(live(DEFINED.format(literal(database))))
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
    kept = _free(kept)
    live(f"CREATE DATABASE IF NOT EXISTS {identifier(kept)}")
    _define(live, str(MARIADB_SOCKET), database, definitions(kept))
    moves = [
        *(
            f"{identifier(database)}.{identifier(table)} TO {identifier(kept)}.{identifier(table)}"
            for table in live_tables
        ),
        *(
            f"{identifier(restored)}.{identifier(table)} TO {identifier(database)}.{identifier(table)}"
            for table in restored_tables
        ),
    ]
    try:
        query = f"SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = {literal(database)}"
        for trigger in lines(live(query)):
            live(f"DROP TRIGGER {identifier(database)}.{identifier(trigger)}")
        live(f"SET SESSION lock_wait_timeout = {LOCK_SECONDS}; RENAME TABLE {', '.join(moves)}")
    except AgentError:
        # The rename may have succeeded even though the response was lost.
        if _tables(restored):
            _make_defined(database, definitions(kept))
            raise
    live(f"DROP DATABASE {identifier(restored)}")
    definitions_file, missing = definitions(restored), []
    if definitions_file.exists():
        missing = _make_defined(database, definitions_file)
        definitions_file.unlink()
    return {"tables": len(restored_tables), "kept": f"database {kept}", **({"missing": missing} if missing else {})}


def _free(name: str) -> str:
    """Return a database name that has no tables. An earlier restore of the same backup may have used ``name``."""
    names: Iterable[str] = (name, *(f"{name}_{number}" for number in range(2, 100)))
    return next(item for item in names if not _tables(item))


def _tables(database: str) -> list[str]:
    return list(_engines(live, database))
