# SPDX-License-Identifier: GPL-3.0-or-later
"""Tokenize one SQL statement, and edit it without changing other bytes or line numbers."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache

from trivet.changes.load.reader import QUOTES, quoted_content

MYSQL_ONLY_VERSIONS = range(50700, 100000)
"""MariaDB skips a ``/*!`` comment with such a version (its manual, *Comment Syntax*)."""


@dataclass(frozen=True, slots=True)
class Token:
    """A word, a quoted name, a string or a symbol.

    Attributes:
        word: The text in upper case; empty if it is quoted.
        value: The text as written, without quotes.
        depth: The number of enclosing parentheses.
    """

    word: str = ""
    value: str = ""
    quote: str = ""
    start: int = 0
    end: int = 0
    depth: int = 0

    @property
    def is_name(self) -> bool:
        """Whether the token can be a table name. Double quotes count because of ``ANSI_QUOTES``."""
        return self.quote in ("`", '"') or bool(re.match(r"[\w$]|[^\x00-\x7f]", self.word))


NO_TOKEN = Token()


@cache
def _pattern(backslash_escapes: bool) -> re.Pattern[bytes]:
    quoted = b"|".join(b"(?:%b%b%b)+" % (quote, quoted_content(quote, backslash_escapes), quote) for quote in QUOTES)
    return re.compile(
        rb"(?P<comment>(?:#|--(?=\s|\Z))[^\n]*|/\*(?!M?!).*?(?:\*/|\Z))"
        rb"|(?P<open>/\*(?P<mariadb>M?)!(?P<version>\d{5,6})?)|(?P<close>\*/)"
        rb"|(?P<quoted>" + quoted + rb")|[\w$\x80-\xff]+|\S",
        re.DOTALL,
    )


class Statement:
    """The tokens that MariaDB executes. An index out of range returns :data:`NO_TOKEN`.

    Attributes:
        skipped: Each MySQL-only comment as one token, with the index of the token that follows it.
    """

    def __init__(self, text: bytes, backslash_escapes: bool = True) -> None:
        self.skipped: list[tuple[int, Token]] = []
        self._text = text
        self._tokens: list[Token] = []
        self._edits: dict[int, tuple[int, bytes]] = {}
        self._read(_pattern(backslash_escapes).finditer(text))

    def _read(self, matches: Iterator[re.Match[bytes]]) -> None:
        depth = 0
        for match in matches:
            if match["open"] and not match["mariadb"] and int(match["version"] or 0) in MYSQL_ONLY_VERSIONS:
                end = next((later.end() for later in matches if later["close"]), len(self._text))
                content = self._text[match.end() : end - 2].decode(errors="replace").strip().upper()
                self.skipped.append((len(self._tokens), Token(content, start=match.start(), end=end)))
            elif match["quoted"]:
                text = match[0].decode(errors="replace")
                quote = text[0]
                self._tokens.append(Token("", text[1:-1].replace(quote * 2, quote), quote, *match.span(), depth))
            elif match.lastgroup is None:
                text = match[0].decode(errors="replace")
                depth -= text == ")"
                self._tokens.append(Token(text.upper(), text, "", *match.span(), depth))
                depth += text == "("

    def __len__(self) -> int:
        return len(self._tokens)

    def __iter__(self) -> Iterator[Token]:
        return iter(self._tokens)

    def __getitem__(self, index: int) -> Token:
        return self._tokens[index] if 0 <= index < len(self._tokens) else NO_TOKEN

    def has(self, index: int, *words: str) -> bool:
        """Return whether these words appear in sequence, starting at an index."""
        return all(self[index + offset].word == word for offset, word in enumerate(words))

    def after(self, index: int, *optional: str) -> int:
        """Skip any of these words, starting at an index, and return the index of the next token."""
        while self[index].word in optional:
            index += 1
        return index

    def replace(self, token: Token, text: str) -> None:
        self._edits[token.start] = (token.end, text.encode())

    def remove(self, first: int, last: int) -> None:
        """Remove the tokens from ``first`` to ``last`` inclusive, keeping comment markers."""
        for index in range(first, min(last + 1, len(self))):
            self.replace(self[index], "")

    @property
    def text(self) -> bytes:
        """The statement with its edits."""
        pieces, position = [], 0
        for start, (end, text) in sorted(self._edits.items()):
            pieces += [self._text[position:start], text, b"\n" * self._text.count(b"\n", start, end)]
            position = end
        return b"".join([*pieces, self._text[position:]])
