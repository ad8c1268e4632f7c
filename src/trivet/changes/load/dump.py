# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a dump, rewrite it for the target database, and record what loading it must produce."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from typing import IO

from trivet.changes.load import names, rows, translate
from trivet.changes.load.reader import BLOCK_BYTES, Kind, Part, Reader
from trivet.changes.load.tokens import Statement
from trivet.errors import InputError

REPLICATION = "lines on the old server's replication left out"
_SERVER_COMMANDS = (
    *(("CHANGE", word) for word in ("MASTER", "REPLICATION")),
    *((keyword, word) for keyword in ("START", "STOP", "RESET") for word in ("SLAVE", "REPLICA", "ALL", "MASTER")),
    ("FLUSH",),
)
_SERVER_VARIABLES = frozenset({"GLOBAL", "PERSIST", "SQL_LOG_BIN"})
_ROUTINES = ("VIEW", "TRIGGER", "PROCEDURE", "FUNCTION", "EVENT")
_CREATE_OPTIONS = (
    *("OR", "REPLACE", "ONLINE", "IGNORE", "TEMPORARY", "AGGREGATE"),
    *("ALGORITHM", "=", "UNDEFINED", "MERGE", "TEMPTABLE"),
)
_FORMATS = tuple(
    (re.compile(start), re.compile(end))
    for start, end in (
        # mysqldump and mariadb-dump. phpMyAdmin, Sequel Ace, TablePlus and HeidiSQL write the same SET statements.
        (
            rb"-- (?:MySQL|MariaDB) dump |/\*!40101 SET @OLD_CHARACTER_SET_CLIENT",
            rb"-- Dump completed|/\*!40101 SET \w+ ?= ?(?:IFNULL\()?@OLD_",
        ),
        (rb"-- Adminer \S+ (?:MySQL|MariaDB)", rb"-- \d{4}-\d\d-\d\d \d\d:\d\d:\d\d"),
        (rb"/\*\s*Navicat Premium", rb"SET FOREIGN_KEY_CHECKS = 1"),
    )
)
"""The header and footer that each dump program writes. A missing footer shows that a dump is truncated."""
_SOURCE = re.compile(
    rb"(?m)^(?:-- Host: .* Database|-- Database|# Database| Source Schema +| ?Source Database +): `?([^`\s]+)`?\s*$"
)
MAX_COMMENT_BYTES = 2000


@dataclass(frozen=True)
class Target:
    """The database that a dump is loaded into.

    Attributes:
        tables: Its existing tables and views, which stay unless the dump replaces them.
        default: The database that receives statements addressed to none of ``databases``.
        databases: The databases that ``USE`` can select. Statements for any other than ``name`` are skipped.
    """

    name: str
    tables: Collection[str] = ()
    default: str = ""
    databases: Collection[str] = ()

    def receives(self, database: str) -> bool:
        """Return whether a dump's statements for ``database`` belong to this target."""
        return self.name == (database if database in self.databases else self.default or self.name)


@dataclass
class Summary:
    """The contents of a dump, as far as it has been read.

    Attributes:
        rows: The minimum number of rows that each table must have after loading.
        renamed: The tables in ``rows`` that the dump may have renamed.
        triggers: The table of each trigger, by trigger name.
        dropped: The kind and name of each dropped object, even if it is created again.
        changes: The number of rewrites, by description.
        trigger_writes: For each table that a trigger writes to, the line of that trigger.
        mentioned: The target's tables that the dump's views and triggers may use.
        target_use: The line and table of the first other use of a table that the dump does not create.
        databases: The entries of ``Target.databases`` that the dump selects.
        is_verifiable: Whether its footer shows that it is complete.
    """

    statements: int = 0
    rows: dict[str, int] = field(default_factory=dict)
    renamed: set[str] = field(default_factory=set)
    views: set[str] = field(default_factory=set)
    triggers: dict[str, str] = field(default_factory=dict)
    dropped: set[tuple[str, str]] = field(default_factory=set)
    changes: Counter[str] = field(default_factory=Counter)
    trigger_writes: dict[str, int] = field(default_factory=dict)
    mentioned: set[str] = field(default_factory=set)
    target_use: tuple[int, str] | None = None
    databases: set[str] = field(default_factory=set)
    defines_tables: bool = False
    rolls_back: bool = False
    is_verifiable: bool = False


class Dump:
    """One pass over a dump. Line numbers are preserved, so the server's errors refer to lines of the file.

    Args:
        name: The file name, for messages.
        partial: Accept a truncated dump.
        one_transaction: Remove the dump's transaction control statements.
    """

    def __init__(
        self, stream: IO[bytes], name: str, target: Target, *, partial: bool = False, one_transaction: bool = False
    ) -> None:
        self.summary = Summary()
        self._reader = Reader(stream, name)
        self._name = name
        self._target = target
        self._partial = partial
        self._one_transaction = one_transaction
        self._has_header = False
        self._missing_footer: re.Pattern[bytes] | None = None
        self._remaining = set(target.tables)
        self._sources: set[str] = set()
        self._aliases = {target.name}
        self._is_selected = target.receives("")
        self._line = 1
        self._last_head = (b"", b"", "", False)

    def blocks(self) -> Iterator[bytes]:
        """Yield the rewritten SQL. It ends with the delimiter ``;`` in effect.

        Raises:
            InputError: The dump is not SQL, is empty or truncated, or has several databases.
        """
        block, line = bytearray(), 1
        for part in self._reader:
            self._line = part.line
            if text := self._rewrite_part(part):
                block += b"\n" * (part.line - line) + text
                line = part.line + text.count(b"\n")
            if len(block) >= BLOCK_BYTES:
                yield bytes(block)
                block.clear()
        if self._missing_footer and not self._partial:
            raise self._truncated(f"it ends at line {self._line} without the dump's footer")
        if not self.summary.statements and not self.summary.databases:
            raise InputError(f"{self._name} is empty", "dump the database again")
        self.summary.is_verifiable = self._has_header and not self._partial
        yield bytes(block) + b"\nDELIMITER ;\n"

    def _truncated(self, evidence: str) -> InputError:
        remedy = "dump or copy it again; add --partial if you shortened it yourself"
        return InputError(f"{self._name} is truncated: {evidence}", remedy)

    def _rewrite_part(self, part: Part) -> bytes:
        if part.kind is Kind.DELIMITER:
            return part.text
        if part.kind is Kind.COMMENT:
            self._track_footer(part.text)
            if not self.summary.rows and (source := _SOURCE.search(part.text[:MAX_COMMENT_BYTES])):
                self._aliases.add(source[1].decode(errors="replace"))
            return b""
        if part.kind is Kind.MESSAGE:
            self._check_message(part.text.decode(errors="replace")[:200])
            return b""
        if not part.delimiter:
            return self._last_statement(part)
        text = self._rewrite_insert(part.text) or self._rewrite_statement(part.text)
        return text and text + part.delimiter

    def _track_footer(self, text: bytes) -> None:
        if self._missing_footer is None:
            self._missing_footer = next((footer for header, footer in _FORMATS if header.match(text)), None)
            self._has_header |= self._missing_footer is not None
        elif self._missing_footer.match(text):
            self._missing_footer = None

    def _check_message(self, message: str) -> None:
        # With any other error, mysqldump has stopped, or has skipped something because of --force.
        is_harmless = "tablespaces" in message or not any(word in message for word in ("rror", "Couldn't"))
        if not is_harmless and not self._partial:
            raise InputError(
                f"{self._name}, line {self._line}: the dump program failed: {message}",
                "fix that, and dump the database again; add --partial to load the rest",
            )
        self.summary.changes[f"message of the dump program skipped ({message})"] += 1

    def _last_statement(self, part: Part) -> bytes:
        """A script may omit its last delimiter, but a dump does not."""
        is_script = not self.summary.defines_tables and not self._has_header
        if part.kind is Kind.STATEMENT and is_script and (part.text.endswith(b"\n") or not self.summary.statements):
            text = self._rewrite_statement(part.text)
            if not self.summary.defines_tables:
                return text and text + b"\n" + self._reader.delimiter
        elif self._partial:
            self.summary.changes[f"incomplete statement in line {part.line} skipped"] += 1
            return b""
        raise self._truncated(f"it ends inside the statement that starts in line {part.line}")

    def _rewrite_insert(self, text: bytes) -> bytes:
        """Rewrite a plain INSERT without tokenizing its rows. Return empty bytes for any other statement."""
        length, escapes = rows.head_length(text), self._reader.backslash_escapes
        if not length or not self._is_selected:
            return b""
        if text[:length] != self._last_head[0]:
            head = Statement(text[:length], escapes)
            index = head.after(1, *names.INSERT_OPTIONS)
            if not self._is_insert_head(head, index):
                return b""
            table = self._defined_name(head, index)
            names.remove_qualifiers(head, self._aliases, ())
            self._last_head = (text[:length], head.text, table, head.has(0, "INSERT", "INTO"))
        _, rewritten, table, is_plain = self._last_head
        if (count := rows.count_rows(text[length:], escapes)) is None:
            return b""
        self.summary.statements += 1
        self._note_use(table)
        if table in self.summary.rows:
            # REPLACE and INSERT IGNORE may add nothing.
            self.summary.rows[table] = self.summary.rows[table] + count if is_plain else 0
        return rewritten + text[length:]

    @staticmethod
    def _is_insert_head(head: Statement, index: int) -> bool:
        last, after_name = len(head) - 1, names.name_at(head, index)[2]
        has_columns_only = all(token.is_name or token.word in "(,)" for token in list(head)[after_name:])
        return head[last].word in ("VALUES", "VALUE") and after_name <= last and has_columns_only

    def _rewrite_statement(self, text: bytes) -> bytes:
        statement = Statement(text, self._reader.backslash_escapes)
        if not len(statement) or self._is_for_the_old_server(statement):
            return b""
        keyword = statement[0].word
        if keyword == "SET":
            self._track_footer(text)
            if not self._handle_set(statement):
                return b""
        elif not self._is_selected:
            return b""
        elif keyword in ("COMMIT", "UNLOCK", "START") or (keyword == "BEGIN" and not statement.has(1, "NOT")):
            # UNLOCK TABLES commits.
            return b"" if self._one_transaction else b"COMMIT" if keyword == "UNLOCK" else text
        elif keyword not in ("CREATE", "ALTER", "DROP") or not self._record_definition(statement):
            self._record_other(statement)
        self.summary.statements += 1
        self.summary.changes.update(translate.collations(statement))
        self._learn_alias(statement)
        if count := names.remove_qualifiers(statement, self._aliases, {*self.summary.rows, *self.summary.views}):
            self.summary.changes["database names removed from qualified names"] += count
        return statement.text

    def _is_for_the_old_server(self, statement: Statement) -> bool:
        # A table lock is not replicated, and MariaDB refuses it in a streaming transaction with a binary log.
        # InnoDB ignores DISABLE KEYS, but it would pause all members of the cluster.
        if statement.has(0, "LOCK") or (statement.has(0, "ALTER") and statement.has(len(statement) - 1, "KEYS")):
            return True
        if any(statement.has(0, *command) for command in _SERVER_COMMANDS):
            self.summary.changes[REPLICATION] += 1
            return True
        index = statement.after(1, "OR", "REPLACE")
        if statement.has(0, "USE"):
            self._name_database(statement[1].value)
            self._is_selected = self._target.receives(statement[1].value)
        elif statement[0].word in ("CREATE", "ALTER", "DROP") and statement[index].word in ("DATABASE", "SCHEMA"):
            name = statement[statement.after(index + 1, "IF", "NOT", "EXISTS")]
            if name.word not in ("DEFAULT", "CHARACTER", "CHARSET", "COLLATE", "COMMENT"):
                self._name_database(name.value)
        else:
            return False
        return True

    def _name_database(self, name: str, *, is_counted: bool = True) -> None:
        if name in self._target.databases:
            self.summary.databases.add(name)
            return
        self._sources.add(name)
        self._aliases.add(name)
        if len(self._sources) > 1:
            raise InputError(
                f"{self._name}, line {self._line}: the dump has several databases ({', '.join(sorted(self._sources))})",
                "dump only the shop's database: mysqldump --single-transaction NAME",
            )
        if is_counted:
            self.summary.changes[f"lines that name the database {name} left out"] += 1

    def _handle_set(self, statement: Statement) -> bool:
        """Track the SQL mode, and return whether to keep the statement."""
        # An assignment to a user variable has one `@`, and only reads a setting.
        starts = [1, *(index + 1 for index, token in enumerate(statement) if (token.word, token.depth) == (",", 0))]
        for start in starts:
            if statement.has(start, "@") and not statement.has(start + 1, "@"):
                continue
            index = statement.after(start, "@", "SESSION", "LOCAL", ".")
            if statement[index].word in _SERVER_VARIABLES:
                self.summary.changes[REPLICATION] += 1
                return False
            if statement.has(index, "SQL_MODE"):
                value = statement[statement.after(index + 1, ":", "=")].value
                self._reader.backslash_escapes = "NO_BACKSLASH_ESCAPES" not in value.upper()
            if statement.has(index, "AUTOCOMMIT") and self._one_transaction and len(starts) == 1:
                return False
        return True

    def _record_definition(self, statement: Statement) -> bool:
        """Record a ``CREATE``, ``ALTER`` or ``DROP``. Return True if its tables need no further analysis."""
        keyword, index = statement[0].word, statement.after(1, *_CREATE_OPTIONS)
        if statement.has(index, "DEFINER"):
            index = translate.remove_definer(statement, index)
        index = statement.after(index, *_CREATE_OPTIONS, "SQL", "SECURITY", "DEFINER", "INVOKER")
        kind, first = statement[index].word, statement.after(index + 1, "IF", "NOT", "EXISTS")
        is_table = kind in ("TABLE", "TABLES", "SEQUENCE")
        if is_table and keyword != "DROP":
            self.summary.changes.update(translate.table_definition(statement))
        if statement.has(index - 1, "TEMPORARY") or not (is_table or kind in _ROUTINES):
            return False
        if keyword == "DROP":
            if first == index + 1:
                # The scratch database is empty.
                statement.replace(statement[index], f"{kind} IF EXISTS")
            self._record_drop(statement, "TABLE" if is_table else kind, first)
            return True
        name = self._defined_name(statement, first)
        if not is_table:
            self._record_routine(statement, kind, name)
            return True
        if keyword == "CREATE" and not (statement.has(first - 1, "EXISTS") and name in self._remaining):
            self.summary.defines_tables = True
            self._remaining.discard(name)
            if not statement.has(first - 1, "EXISTS") or name not in self.summary.rows:
                self.summary.rows[name] = 0
        return False

    def _defined_name(self, statement: Statement, index: int) -> str:
        database, name, _ = names.name_at(statement, index)
        if database in self._target.databases and database != self._target.name:
            return f"{database}.{name}"
        if database and database not in self._aliases:
            self._sources |= self._aliases - {self._target.name}
            self._name_database(database, is_counted=False)
        return name

    def _record_drop(self, statement: Statement, kind: str, index: int) -> None:
        while True:
            name = self._defined_name(statement, index)
            self.summary.dropped.add((kind, name))
            if kind == "TABLE":
                self.summary.defines_tables = True
                self._remaining.discard(name)
                self.summary.rows.pop(name, None)
                self.summary.triggers = {key: table for key, table in self.summary.triggers.items() if table != name}
            elif kind == "VIEW":
                self.summary.views.discard(name)
            elif kind == "TRIGGER":
                self.summary.triggers.pop(name, None)
            index = names.name_at(statement, index)[2] + 1
            if not statement.has(index - 1, ","):
                return

    def _record_routine(self, statement: Statement, kind: str, name: str) -> None:
        self.summary.mentioned |= self._remaining.intersection(token.value for token in statement if token.is_name)
        if kind == "VIEW":
            self.summary.views.add(name)
        elif kind == "TRIGGER":
            self._learn_alias(statement)
            on = next((index for index, token in enumerate(statement) if token.word == "ON"), len(statement))
            self.summary.triggers[name] = names.name_at(statement, on + 1)[1]
            for database, table in names.written_tables(statement):
                key = f"{database}.{table}" if database and database not in self._aliases else table
                self.summary.trigger_writes.setdefault(key, self._line)

    def _record_other(self, statement: Statement) -> None:
        """Lower the expected row counts for a statement whose effect on the tables is unknown."""
        keyword, summary = statement[0].word, self.summary
        words = {token.word for token in statement}
        for table in names.used_tables(statement, self._aliases):
            self._note_use(table)
        summary.rolls_back |= keyword == "ROLLBACK"
        named = summary.rows.keys() & {token.value for token in statement if token.is_name}
        if keyword == "RENAME" or (keyword == "ALTER" and "RENAME" in words):
            summary.renamed |= named
        elif keyword in ("ROLLBACK", "CALL", "BEGIN") or (
            keyword == "DELETE" and any(summary.rows[name] for name in named)
        ):
            # Foreign keys can cascade a deletion to any table.
            summary.rows = dict.fromkeys(summary.rows, 0)
        elif keyword in ("DELETE", "TRUNCATE", "REPLACE") or (keyword == "ALTER" and words & {"PARTITION", "IGNORE"}):
            summary.rows |= dict.fromkeys(named, 0)

    def _note_use(self, table: str) -> None:
        if table in self._remaining and self.summary.target_use is None:
            self.summary.target_use = (self._line, table)

    def _learn_alias(self, statement: Statement) -> None:
        """Infer the source database's name from a qualified table name, if no header or ``USE`` has given it."""
        if len(self._aliases) > 1:
            return
        for index in range(len(statement)):
            database, name, after = names.name_at(statement, index)
            is_table = statement.has(after, ".") or names.is_table_position(statement, index)
            is_known = database in self.summary.rows or database in self._target.databases
            if database and is_table and name in self.summary.rows and not is_known:
                self._aliases.add(database)
                return
