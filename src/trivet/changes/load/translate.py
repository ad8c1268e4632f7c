# SPDX-License-Identifier: GPL-3.0-or-later
"""Translate SQL from MySQL or an older MariaDB that a Galera cluster does not accept.

Each function edits a statement and yields one description per change.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from trivet.changes.load.tokens import Statement

# These descriptions are keys of `trivet db load --json`.
MYISAM = "MyISAM or Aria tables made InnoDB, so that their rows reach every node"
COLLATIONS = "collations of MySQL 8 replaced by MariaDB's"

OTHER_ENGINES = frozenset({"ARCHIVE", "CSV", "NDB", "NDBCLUSTER", "ROCKSDB", "TOKUDB"})
INNODB_ROW_FORMATS = frozenset({"DEFAULT", "DYNAMIC", "COMPRESSED", "COMPACT", "REDUNDANT"})
FOREIGN_TABLE_OPTIONS = frozenset(
    {
        *("PAGE_CHECKSUM", "TRANSACTIONAL", "ENCRYPTION", "COMPRESSION", "AUTOEXTEND_SIZE"),
        *("SECONDARY_ENGINE", "ENGINE_ATTRIBUTE", "SECONDARY_ENGINE_ATTRIBUTE"),
    }
)
LANGUAGES = {
    **dict.fromkeys(("hr", "bs", "sr_latn"), "croatian"),
    **dict.fromkeys(("da", "nb", "nn"), "danish"),
    **dict.fromkeys(("es", "gl"), "spanish"),
    "cs": "czech",
    "de_pb": "german2",
    "eo": "esperanto",
    "es_trad": "spanish2",
    "et": "estonian",
    "hu": "hungarian",
    "is": "icelandic",
    "la": "roman",
    "lt": "lithuanian",
    "lv": "latvian",
    "pl": "polish",
    "ro": "romanian",
    "sk": "slovak",
    "sl": "slovenian",
    "sv": "swedish",
    "tr": "turkish",
    "vi": "vietnamese",
}
"""MariaDB's names for MySQL's language codes. Any other language gets the general Unicode order."""
_COLLATION = re.compile(r"utf8mb4_(?:(\w+)_)?0900_(ai_ci|as_ci|as_cs|bin)(?:_ks)?")
_INDEX_WORDS = frozenset({"KEY", "INDEX", "PRIMARY", "UNIQUE", "FULLTEXT", "SPATIAL", "CONSTRAINT"})


def collations(statement: Statement) -> Iterator[str]:
    """Replace MySQL 8's collations with NO PAD equivalents, so that keys differing in trailing spaces stay distinct."""
    for index, token in enumerate(statement):
        if "_0900_" not in token.value or (match := _COLLATION.fullmatch(token.value.lower())) is None:
            continue
        before = statement[index - 2 if statement.has(index - 1, "=") else index - 1]
        if before.word.startswith(("COLLATE", "COLLATION_")):
            language = f"{LANGUAGES[match[1]]}_" if match[1] in LANGUAGES else ""
            name = "utf8mb4_nopad_bin" if match[2] == "bin" else f"utf8mb4_uca1400_{language}nopad_{match[2]}"
            statement.replace(token, f"{token.quote}{name}{token.quote}")
            yield COLLATIONS


def table_definition(statement: Statement) -> Iterator[str]:
    """Translate the engine, options and invisible columns of ``CREATE TABLE`` or ``ALTER TABLE``."""
    for index, token in enumerate(statement):
        last = statement.after(index + 1, "=")
        name, value = token.value.upper(), statement[last].value.upper()
        if token.word == "ENGINE" and value in ("MYISAM", "ARIA", *OTHER_ENGINES):
            statement.replace(statement[last], "InnoDB")
            yield f"{statement[last].value} tables made InnoDB" if value in OTHER_ENGINES else MYISAM
        elif token.word == "DIRECTORY" and statement[index - 1].word in ("DATA", "INDEX") and statement[last].quote:
            _remove_option(statement, index - 1, last)
            yield "data directories of the old server removed"
        elif token.depth == 0 and (
            (name in FOREIGN_TABLE_OPTIONS and token.is_name and last > index + 1)
            or (token.word == "ROW_FORMAT" and value not in INNODB_ROW_FORMATS)
        ):
            _remove_option(statement, index, last)
            yield "table options that InnoDB does not have removed"
    for index, comment in statement.skipped:
        if comment.word == "INVISIBLE" and _is_in_column(statement, index):
            statement.replace(comment, "INVISIBLE")
            yield "invisible columns of MySQL 8 kept invisible"


def _remove_option(statement: Statement, first: int, last: int) -> None:
    statement.remove(first - statement.has(first - 1, ","), last)


def _is_in_column(statement: Statement, index: int) -> bool:
    """Distinguish a column from an index, which MySQL marks the same way. Invisible indexes become visible."""
    while index > 0 and (statement[index - 1].word, statement[index - 1].depth) not in (("(", 0), (",", 1)):
        index -= 1
    return index > 0 and statement[index].word not in _INDEX_WORDS


def remove_definer(statement: Statement, index: int) -> int:
    """Remove the ``DEFINER`` clause at an index, so that the loading account applies. Return the next index."""
    last = statement.after(index + 1, "=")
    if statement.has(last + 1, "(", ")"):
        last += 2
    elif statement.has(last + 1, "@"):
        last += 2
        # An unquoted host, such as db-1.example.com, has no spaces.
        while not statement[last].quote and statement[last + 1].start == statement[last].end:
            last += 1
    statement.remove(index, last)
    return last + 1
