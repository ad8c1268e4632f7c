# SPDX-License-Identifier: GPL-3.0-or-later
"""Split a stream of SQL into statements like the ``mariadb`` client, holding only one statement in memory."""

from __future__ import annotations

import re
from codecs import BOM_UTF8
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, auto
from functools import cache
from typing import IO

from trivet.errors import InputError

BLOCK_BYTES = 1024 * 1024
MAX_STATEMENT_BYTES = 1024**3
"""The largest ``max_allowed_packet`` of MariaDB."""
LOOKAHEAD = 512
REPEATS = b"{0,500}"
"""Bounds the memory of one match; the scanner continues where a match stops."""
QUOTES = (b"'", b'"', b"`")

_NOT_SQL = {
    rb"PK\x03\x04": "a zip archive",
    rb"BZh\d": "compressed with bzip2",
    rb"\xfd7zXZ": "compressed with xz",
    rb"\x1f\x8b|\x28\xb5\x2f\xfd": "compressed twice",
    rb"(?s).{257}ustar(?:\x00|  \x00)": "a tar archive",
    rb"\xff\xfe|\xfe\xff": "UTF-16, as written by PowerShell's >",
    rb"\s*<": "HTML or XML",
}
_SPACE = re.compile(rb"(?:\s+|" + re.escape(BOM_UTF8) + rb")?")
_LINE_COMMENT = re.compile(rb"#|--(?:\s|\Z)")
_BLOCK_COMMENT = re.compile(rb"/\*(?!M?!)|/\*M?!999999\\-")
"""The second is MariaDB's sandbox line, which older clients refuse."""
_BETWEEN_STATEMENTS = re.compile(
    rb"(?P<comment>#|--)|(?P<delimiter>(?i:delimiter)[ \t])"
    rb"|(?P<message>(?:[\w./\\:-]*(?:mysqldump|mariadb-dump)(?:\.exe)?|Warning|Enter password): )"
)
_DELIMITER = re.compile(rb"""(?i)delimiter[ \t]+(['"`]?)([^\s'"`\\]{1,15})\1(?:\s|\Z)""")


class Kind(Enum):
    STATEMENT = auto()
    COMMENT = auto()
    DELIMITER = auto()
    MESSAGE = auto()
    """Standard error of the dump program that was redirected into the dump."""
    INCOMPLETE = auto()
    """The input ends inside a quoted string or a comment."""


@dataclass(frozen=True, slots=True)
class Part:
    """A statement, or something between statements.

    Attributes:
        line: The line where it starts.
        delimiter: The delimiter that ended the statement; empty if the input ended first.
    """

    kind: Kind
    line: int
    text: bytes
    delimiter: bytes = b""


def quoted_content(quote: bytes, backslash_escapes: bool, repeats: bytes = b"*") -> bytes:
    """Return a pattern for the text between two quotes. A doubled quote counts as two adjacent strings."""
    if quote == b"`" or not backslash_escapes:
        return b"[^%b]*" % quote
    return rb"[^%b\\]*(?:\\.[^%b\\]*)%b" % (quote, quote, repeats)


@cache
def _content(quote: bytes, backslash_escapes: bool) -> re.Pattern[bytes]:
    return re.compile(quoted_content(quote, backslash_escapes, REPEATS), re.DOTALL)


@cache
def _ordinary(delimiter_start: bytes, backslash_escapes: bool) -> re.Pattern[bytes]:
    """Return a pattern for text without a comment, delimiter or unclosed quote."""
    choices = [rb"""[^'"`#/\-%b]+""" % re.escape(delimiter_start)]
    choices += [quote + quoted_content(quote, backslash_escapes, REPEATS) + quote for quote in QUOTES]
    choices += [choice for choice in (rb"-(?=[^-])", rb"/(?=[^*])") if not choice.startswith(delimiter_start)]
    return re.compile(b"(?:%b)%b" % (b"|".join(choices), REPEATS), re.DOTALL)


class Reader:
    """Iterates over the parts of a stream.

    Attributes:
        backslash_escapes: Clear it after a statement that sets ``NO_BACKSLASH_ESCAPES``.
        line: The line that the next part starts in, or before.
    """

    def __init__(self, stream: IO[bytes], name: str) -> None:
        self.backslash_escapes = True
        self.line = 1
        self._stream = stream
        self._name = name
        self._buffer = bytearray()
        self.delimiter = b";"

    def __iter__(self) -> Iterator[Part]:
        """Yield the parts in order. Raise InputError if the stream is not SQL or a statement is too large."""
        self._fill(LOOKAHEAD)
        for pattern, what in _NOT_SQL.items():
            if re.match(pattern, self._buffer):
                raise InputError(f"{self._name} is {what}", "give SQL in UTF-8: plain, or compressed with gzip or zstd")
        while self._fill(LOOKAHEAD) or self._buffer:
            if spaces := self._end_of(_SPACE, 0):
                self._take(spaces)
            else:
                yield self._part()

    def _part(self) -> Part:
        line = self.line
        if match := _BETWEEN_STATEMENTS.match(self._buffer):
            kind = Kind[str(match.lastgroup).upper()]
            text = self._take(self._after(b"\n", 0) or len(self._buffer)).rstrip()
            if kind is Kind.DELIMITER:
                self._set_delimiter(text, line)
                text = b"DELIMITER " + self.delimiter
            return Part(kind, line, text)
        is_comment = _BLOCK_COMMENT.match(self._buffer) is not None
        end = self._after(b"*/", 2) if is_comment else self._statement_end()
        if end is None:
            return Part(Kind.INCOMPLETE, line, self._take(len(self._buffer)))
        if is_comment:
            return Part(Kind.COMMENT, line, self._take(end))
        return Part(Kind.STATEMENT, line, self._take(end), self._take(len(self.delimiter)))

    def _set_delimiter(self, text: bytes, line: int) -> None:
        if (match := _DELIMITER.match(text)) is None:
            raise InputError(f"{self._name}, line {line}: DELIMITER needs 1 to 15 characters, and no backslash")
        self.delimiter = match[2]

    def _statement_end(self) -> int | None:
        """Return the offset of the delimiter or end of input, or None if the input ends in a quote or comment."""
        ordinary = _ordinary(self.delimiter[:1], self.backslash_escapes)
        offset: int | None = 0
        while offset is not None:
            offset = self._end_of(ordinary, offset)
            self._fill(offset + LOOKAHEAD)
            if offset == len(self._buffer) or self._buffer.startswith(self.delimiter, offset):
                break
            offset = self._skip(offset)
        return offset

    def _skip(self, offset: int) -> int | None:
        """Move past the quoted text, comment or single byte at an offset."""
        if (first := bytes(self._buffer[offset : offset + 1])) in QUOTES:
            return self._after_quote(first, offset + 1)
        if _LINE_COMMENT.match(self._buffer, offset):
            return self._after(b"\n", offset) or len(self._buffer)
        if _BLOCK_COMMENT.match(self._buffer, offset):
            return self._after(b"*/", offset + 2)
        return offset + 1

    def _after_quote(self, quote: bytes, offset: int) -> int | None:
        content = _content(quote, self.backslash_escapes)
        while True:
            offset = self._end_of(content, offset)
            if self._buffer.startswith(quote, offset):
                return offset + 1
            # The match has stopped at an escape, or at the end of the buffer.
            if len(self._buffer) < offset + 2 and not self._read():
                return None

    def _after(self, text: bytes, offset: int) -> int | None:
        while (position := self._buffer.find(text, offset)) < 0:
            offset = max(offset, len(self._buffer) - len(text))
            if not self._read():
                return None
        return position + len(text)

    def _end_of(self, pattern: re.Pattern[bytes], offset: int) -> int:
        match = pattern.match(self._buffer, offset)
        return match.end() if match else offset

    def _take(self, length: int) -> bytes:
        text = bytes(self._buffer[:length])
        del self._buffer[:length]
        self.line += text.count(b"\n")
        return text

    def _fill(self, length: int) -> bool:
        while len(self._buffer) < length:
            if not self._read():
                return False
        return True

    def _read(self) -> bool:
        if len(self._buffer) > MAX_STATEMENT_BYTES:
            raise InputError(
                f"{self._name}, line {self.line}: the statement is larger than 1 GiB, which MariaDB does not accept",
                "check that line for an unclosed quote, or dump with fewer rows per INSERT",
            )
        block = self._stream.read(BLOCK_BYTES)
        self._buffer += block
        return bool(block)
