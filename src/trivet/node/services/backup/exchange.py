# SPDX-License-Identifier: GPL-3.0-or-later
"""Loads a database of a restored server beside the live one, and has it take the place of the live one.

All kinds of tables come: those of every engine, system-versioned ones with their history, and sequences.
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
"""How long the exchange waits for transactions that have one of the tables: requests wait with it."""
REPLICATED = "InnoDB"
"""The engine whose rows Galera brings to the other nodes."""
FOREIGN = ("BLACKHOLE", "CONNECT", "FEDERATED", "MRG_MyISAM", "SPIDER")
"""Engines whose tables have no rows of their own."""
VIEWS = (
    "SELECT CONCAT('CREATE OR REPLACE ALGORITHM=', ALGORITHM,"
    " ' DEFINER=`', REPLACE(DEFINER, '@', '`@`'), '` SQL SECURITY ', SECURITY_TYPE,"
    " ' VIEW `', REPLACE(TABLE_NAME, '`', '``'), '` AS ', VIEW_DEFINITION,"
    " IF(CHECK_OPTION = 'NONE', '', CONCAT(' WITH ', CHECK_OPTION, ' CHECK OPTION')), ';')"
    " FROM information_schema.VIEWS WHERE TABLE_SCHEMA = {} ORDER BY LENGTH(VIEW_DEFINITION)"
)
"""Gives a statement for each view, those that rest on others mostly last."""
DEFINED = (
    "SELECT 'view', TABLE_NAME FROM information_schema.VIEWS WHERE TABLE_SCHEMA = {0}"
    " UNION ALL SELECT 'trigger', TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = {0}"
    " UNION ALL SELECT 'event', EVENT_NAME FROM information_schema.EVENTS WHERE EVENT_SCHEMA = {0}"
    " UNION ALL SELECT LOWER(ROUTINE_TYPE), ROUTINE_NAME FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = {0}"
)
"""Asks for what a database has beside its tables."""
ASLEEP = re.compile(r"(PRESERVE )DISABLE ON (?:SLAVE|REPLICA) ")
"""Of an event that another node runs: the copy of a backup may be of a node that did not."""
LIST = "-- has: "
"""Begin of the line of a file of definitions that names them, as JSON."""

Ask = Callable[[str], str]
Tell = Callable[[str], None]


class Server(Protocol):
    """A server that has a database of a backup."""

    @property
    def socket(self) -> Path:
        """By which it is reached."""

    def ask(self, statement: str) -> str:
        """Rows of an answer, one a line, tabs between their values."""


def load_beside(server: Server, database: str, tables: Sequence[str], into: str, tell: Tell) -> dict[str, int]:
    """Load a database, or tables of it, from a restored server into a database of their own of the live cluster.

    Args:
        tables: their names; empty for all.
        tell: takes a line of progress, and what does not come back as it was.

    Returns:
        rows by table.

    Raises:
        AgentError: the backup has them not, or the live database has the other already.
    """
    there = _engines(server.ask, database)
    if not there:
        raise AgentError(f"the backup has no database {database}")
    missing = [table for table in tables if table not in there]
    if missing:
        raise AgentError(f"{database} has no table {', '.join(missing)} in the backup")
    wanted = list(tables) or list(there)
    if live(f"SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = {literal(into)}"):
        raise AgentError(f"there is a database {into} already: drop it, or name another one")
    rows = {name: _rows(server.ask, database, name, there[name]) for name in wanted}
    live(f"CREATE DATABASE {identifier(into)}")
    tell(f"loading {len(wanted)} tables of {database} into {into}")
    try:
        _fill(server, database, {name: there[name] for name in wanted}, rows, into, tell)
        _define(server.ask, str(server.socket), database, definitions(into))
    except AgentError:
        # It would look like a copy, and block the next attempt.
        with suppress(AgentError):
            live(f"DROP DATABASE {identifier(into)}")
        raise
    return rows


def _fill(server: Server, database: str, engines: dict[str, str], rows: dict[str, int], into: str, tell: Tell) -> None:
    dump = [*DUMP, f"--socket={server.socket}", "--skip-triggers", "--dump-history"]
    copied([*dump, "--no-data", database, *engines], into)
    changed = _replicated(into, {name: engine for name, engine in engines.items() if rows[name]}, tell)
    copied([*dump, "--no-create-info", database, *engines], into)
    for name, engine in changed.items():
        _change_engine(into, name, engine)
    if lost := set(engines) - set(_tables(into)):
        raise AgentError(f"{into} was not loaded whole: it lacks {', '.join(sorted(lost))}")
    found = row_counts(live, into)
    if wrong := count_differences({name: rows[name] for name in found}, found):
        raise AgentError(f"{into} was not loaded whole: {wrong}")


def _engines(ask: Ask, database: str) -> dict[str, str]:
    """Tables of a database, and the engine of each; empty for a sequence."""
    answer = ask(
        "SELECT IF(TABLE_TYPE = 'SEQUENCE', '', COALESCE(ENGINE, '')), TABLE_NAME FROM information_schema.TABLES"
        f" WHERE {ALL} AND TABLE_SCHEMA = {literal(database)} ORDER BY TABLE_NAME"
    )
    return {name: engine for engine, _, name in (line.partition("\t") for line in lines(answer))}


def _rows(ask: Ask, database: str, table: str, engine: str) -> int:
    if not engine or engine in FOREIGN:
        return 0
    return int(ask(f"SELECT COUNT(*) FROM {identifier(database)}.{identifier(table)}"))


def _replicated(database: str, engines: dict[str, str], tell: Tell) -> dict[str, str]:
    """Have tables take their rows on all nodes; those that were changed for it, with their own engine.

    Galera brings rows of InnoDB alone to the other nodes, and changes of a table to all of them.
    """
    changed: dict[str, str] = {}
    if live("SELECT @@wsrep_on").strip() != "1":
        return changed
    for name, engine in engines.items():
        if engine == REPLICATED or not engine:
            continue
        try:
            _change_engine(database, name, REPLICATED)
        except AgentError as problem:
            tell(f"{name} is of {engine}, whose rows come to this node alone: {problem}")
        else:
            changed[name] = engine
    return changed


def _change_engine(database: str, table: str, engine: str) -> None:
    # InnoDB refuses options that are another engine's, unless it is told to pass over them.
    name = f"{identifier(database)}.{identifier(table)}"
    live(f"SET SESSION innodb_strict_mode = OFF; ALTER TABLE {name} ENGINE = {engine}")


def copied(dump: Sequence[str], into: str, *, go_on: bool = False) -> None:
    """Load what a dump gives into a database of the live cluster.

    Args:
        go_on: with the next statement after one that was refused, which is no error then.

    Raises:
        AgentError: it was not loaded whole.
    """
    loader = [*client(str(MARIADB_SOCKET)), *(["--force"] if go_on else [])]
    with (
        _for_large_rows() as option,
        subprocess.Popen(dump, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as read,
        subprocess.Popen(
            [*loader, option, into],
            stdin=read.stdout,
            stderr=subprocess.PIPE,
        ) as written,
    ):
        assert read.stdout is not None
        read.stdout.close()
        refused = written.communicate()[1].decode(errors="replace").strip()
        complaint = read.communicate()[1].decode(errors="replace").strip()
    if (written.returncode != 0 and not go_on) or read.returncode != 0:
        raise AgentError(f"{into} was not loaded whole: {refused or complaint}")


@contextmanager
def _for_large_rows() -> Iterator[str]:
    """An option for a client that may send any row: in a dump one is up to twice as long as the server takes.

    A connection keeps the limit that the server had at its begin. So it is raised until this client has begun.
    """
    back = f"SET GLOBAL max_allowed_packet = {int(live('SELECT @@global.max_allowed_packet'))}"
    live(f"SET GLOBAL max_allowed_packet = {LARGEST_PACKET_BYTES}")
    try:
        yield f"--init-command={back}"
    finally:
        with suppress(AgentError):
            live(back)


def live(statement: str) -> str:
    """Rows of an answer of this node's own server.

    Raises:
        AgentError: it refuses the statement.
    """
    # Not as an argument: one that names all tables of a large shop is too long for that.
    words = client(str(MARIADB_SOCKET))
    done = subprocess.run(words, input=statement, capture_output=True, text=True, errors="replace", check=False)
    if done.returncode != 0:
        # The client repeats the statement first.
        raise AgentError(f"mariadb: {(done.stderr.strip() or silent_end(done.returncode)).splitlines()[-1]}")
    return done.stdout


def definitions(database: str) -> Path:
    """Where triggers, routines, events and views are noted that belong to the tables of a database."""
    return DIRECTORY.default / f"{database}.sql"


def _define(ask: Ask, socket: str, database: str, path: Path) -> None:
    """Note triggers, routines, events and views of a database: they cannot move with its tables.

    Views come as their text: one whose table is gone cannot be dumped, and a restore is for such a day.

    Raises:
        AgentError: they cannot be read.
    """
    server = [*DUMP, f"--socket={socket}", "--no-data", "--no-create-info"]
    output = run_command(in_base64([*server, "--triggers", "--routines", "--events", database]), LOAD_SECONDS).stdout
    try:
        dumped = ASLEEP.sub(r"\1ENABLE ", as_text(output))
    except ValueError as problem:
        raise AgentError(f"{database}: {problem}") from problem
    names = json.dumps(lines(ask(DEFINED.format(literal(database)))))
    path.parent.mkdir(parents=True, exist_ok=True, mode=0o711)
    path.touch(mode=0o600)
    path.write_text(f"{LIST}{names}\n{dumped}\n{ask(VIEWS.format(literal(database)))}", encoding="utf-8")


def _make_defined(database: str, noted: Path) -> list[str]:
    """Make what is noted; what could not be made, in words."""
    # A view that rests on one further down is made by the second pass.
    copied(["cat", str(noted), str(noted)], database, go_on=True)
    with noted.open(encoding="utf-8") as stream:
        first = stream.readline()
    # An earlier Trivet noted no names.
    wanted = json.loads(first[len(LIST) :]) if first.startswith(LIST) else []
    there = lines(live(DEFINED.format(literal(database))))
    return [item.replace("\t", " ") for item in wanted if item not in there]


def exchange(database: str, restored: str, kept: str) -> dict[str, Any]:
    """Have the restored tables in the place of the live ones, in one statement; those are kept in another database.

    Triggers belong to their schema: each side's are taken away before, and those of the backup are made anew after.

    Returns:
        how many ``tables`` were restored, where the others are ``kept``, and views, triggers, routines and events of
        the backup that are ``missing`` since the server refuses them.

    Raises:
        AgentError: the live tables are as they were.
    """
    came, present = _tables(restored), _tables(database)
    if not came:
        raise AgentError(f"{restored} has no tables")
    kept = _free(kept)
    live(f"CREATE DATABASE IF NOT EXISTS {identifier(kept)}")
    _define(live, str(MARIADB_SOCKET), database, definitions(kept))
    moves = [
        *(f"{identifier(database)}.{identifier(table)} TO {identifier(kept)}.{identifier(table)}" for table in present),
        *(
            f"{identifier(restored)}.{identifier(table)} TO {identifier(database)}.{identifier(table)}"
            for table in came
        ),
    ]
    try:
        question = f"SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = {literal(database)}"
        for trigger in lines(live(question)):
            live(f"DROP TRIGGER {identifier(database)}.{identifier(trigger)}")
        live(f"SET SESSION lock_wait_timeout = {LOCK_SECONDS}; RENAME TABLE {', '.join(moves)}")
    except AgentError:
        # Without an answer it may have been done all the same.
        if _tables(restored):
            _make_defined(database, definitions(kept))
            raise
    live(f"DROP DATABASE {identifier(restored)}")
    noted, missing = definitions(restored), []
    if noted.exists():
        missing = _make_defined(database, noted)
        noted.unlink()
    return {"tables": len(came), "kept": f"database {kept}", **({"missing": missing} if missing else {})}


def _free(name: str) -> str:
    """The name of a database that has no tables: an earlier restore of the same backup may have kept some."""
    names: Iterable[str] = (name, *(f"{name}_{number}" for number in range(2, 100)))
    return next(item for item in names if not _tables(item))


def _tables(database: str) -> list[str]:
    return list(_engines(live, database))
