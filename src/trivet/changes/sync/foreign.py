# SPDX-License-Identifier: GPL-3.0-or-later
"""A dump of another server, made fit for a database of the nodes. Pure.

The dump programs write each statement of their own at the start of a line, and no value over two lines. So lines are
enough to go by. Rows are never changed, and every line keeps its number: the server names it when it refuses one.
"""

from __future__ import annotations

import re
from codecs import BOM_UTF8
from collections import Counter
from collections.abc import Collection, Iterable, Iterator

from trivet.errors import InputError

_ROWS = (b"INSERT ", b"REPLACE ", b"(")
_NO_SQL = {
    rb"PK\x03\x04": "a zip archive",
    rb"BZh\d": "compressed by bzip2",
    rb"\xfd7zXZ": "compressed by xz",
    rb"\x1f\x8b": "compressed twice",
    rb".{257}ustar(?:\x00|  \x00)": "a tar archive",
    rb"\xff\xfe|\xfe\xff": "UTF-16, as PowerShell's > writes it",
    rb"\s*<": "HTML or XML",
}
_BEGIN = re.compile(rb"-- (?:MySQL|MariaDB) dump |/\*!40101 SET @OLD_CHARACTER_SET_CLIENT")
_END = re.compile(rb"-- Dump completed|/\*!40101 SET \w+ ?= ?(?:IFNULL\()?@OLD_")
_NOISE = re.compile(rb"/\*M?!999999\\-|\S*(?:mysqldump|mariadb-dump): (?:\[Warning\]|Deprecated)")
"""The line for the client's sandbox, which older clients refuse, and warnings that got into the file."""
_KEYS = re.compile(rb"/\*!40000 ALTER TABLE `(?:[^`]|``)+` (?:DIS|EN)ABLE KEYS \*/;\s*$")
"""InnoDB ignores these two lines of each table, yet all members of a Galera stop for them."""
_DATABASE = re.compile(
    rb"(?:/\*!\d+ )?(?:USE|(?:CREATE|DROP|ALTER) DATABASE) (?:/\*.*?\*/ |IF (?:NOT )?EXISTS )?"
    rb"(?:`((?:[^`]|``)+)`[^;]*|(\w+));\s*$"
)
_REPLICATION = re.compile(
    rb"SET @@SESSION\.SQL_LOG_BIN|SET @@GLOBAL\.GTID_PURGED|SET GLOBAL gtid_slave_pos"
    rb"|CHANGE (?:MASTER|REPLICATION SOURCE) TO "
)
_TEXT = rb"""'(?:[^'\\]|\\.)*'|`[^`]*`|"""
"""Matches first, so that nothing is found within a default value, a comment or a name."""
_COLLATION = re.compile(_TEXT + rb"\butf8mb4_0900_(ai_ci|as_ci|as_cs|bin)\b")
_ENGINE = re.compile(rb"\) ENGINE=(?:MyISAM|Aria)\b")
_ENGINE_OPTIONS = re.compile(_TEXT + rb"( ROW_FORMAT=(?:FIXED|PAGE)| PAGE_CHECKSUM=\d| TRANSACTIONAL=\d)")


class ForeignDump:
    """Passes the lines of one dump on, and counts what it has and what was changed.

    Args:
        name: of its file, for messages.
        own: databases that it may go on naming. Any other name stands for the one that it is loaded into.
        partial: whether it may lack its end.

    Attributes:
        tables: how many it makes.
        changes: how often each kind of change was made, by its words.
    """

    def __init__(self, name: str, own: Collection[str] = (), *, partial: bool = False) -> None:
        self.tables = 0
        self.changes: Counter[str] = Counter()
        self._name = name
        self._own = own
        self._partial = partial
        self._databases: set[str] = set()
        self._unfinished = False
        self._skipping = False

    def fitted(self, lines: Iterable[bytes]) -> Iterator[bytes]:
        """The lines as a database of the nodes takes them.

        Raises:
            InputError: it is no SQL, is empty, has several databases, or lacks its end.
        """
        number = 0
        for number, line in enumerate(lines, 1):
            if number == 1:
                self._need_sql(line)
            fitted = (
                line
                if line.startswith(_ROWS)
                else self._statement(line.removeprefix(BOM_UTF8) if number == 1 else line, number)
            )
            # The client would run half a statement.
            if line.endswith(b"\n") or not self._unfinished:
                yield fitted
        if number == 0:
            raise InputError(f"{self._name} is empty", "dump the database again")
        if self._unfinished:
            raise InputError(
                f"{self._name} is cut off: it ends in line {number}, without the last lines of a dump",
                "dump or copy it again; add --partial if you shortened it yourself",
            )

    def _need_sql(self, line: bytes) -> None:
        for pattern, what in _NO_SQL.items():
            if re.match(pattern, line):
                raise InputError(f"{self._name} is {what}", "give SQL in UTF-8: plain, or compressed by gzip or zstd")

    def _statement(self, line: bytes, number: int) -> bytes:
        if _BEGIN.match(line):
            self._unfinished = not self._partial
        elif _END.match(line):
            self._unfinished = False
        self.tables += line[:13].upper() == b"CREATE TABLE "
        if self._skipping or _REPLICATION.match(line):
            self._skipping = b";" not in line
            self.changes["lines on the old server's replication left out"] += 1
            return b"\n"
        if _NOISE.match(line) or _KEYS.match(line) or self._names_another(line, number):
            return b"\n"
        if engine := _ENGINE.match(line):
            self.changes["MyISAM or Aria tables made InnoDB, so that their rows reach every node"] += 1
            rest = _ENGINE_OPTIONS.sub(lambda found: b"" if found[1] else found[0], line[engine.end() :])
            line = b") ENGINE=InnoDB" + rest
        return _COLLATION.sub(self._collation, line) if b"_0900_" in line else line

    def _names_another(self, line: bytes, number: int) -> bool:
        found = _DATABASE.match(line)
        if found is None:
            return False
        name = (found[1] or found[2]).replace(b"``", b"`").decode(errors="replace")
        self._databases.add(name)
        if self._databases.issubset(self._own):
            return False
        if len(self._databases) > 1:
            raise InputError(
                f"{self._name}, line {number}: it has several databases ({', '.join(sorted(self._databases))})",
                "dump the shop's alone: mysqldump --single-transaction NAME",
            )
        self.changes[f"lines that name the database {name} left out"] += 1
        return True

    def _collation(self, found: re.Match[bytes]) -> bytes:
        if not found[1]:
            return found[0]
        self.changes["collations of MySQL 8 replaced by MariaDB's"] += 1
        # As in MySQL's, a blank at the end counts: keys that were different stay so.
        return b"utf8mb4_nopad_bin" if found[1] == b"bin" else b"utf8mb4_uca1400_nopad_" + found[1]
