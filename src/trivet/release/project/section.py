# SPDX-License-Identifier: GPL-3.0-or-later
"""A mapping of one of the files while it is read: takes values out by key, and tells what does not fit."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any

from trivet.release.project.findings import Report, near
from trivet.release.project.keys import Key, Use
from trivet.release.project.reader import Leaf, Listing, Pair, Table, Value, plain
from trivet.user_input import QUOTES, called, misread

TRUTHS = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
"""Words that parsers of YAML take for true and false; Symfony's takes the first of each alone."""
CONTROL = re.compile(r"[\x00-\x1f\x7f]")
"""Characters that the configuration of nginx, PHP and systemd cannot hold."""


class Section:
    """A mapping with its place.

    Args:
        table: the mapping.
        file: path of the file within the project.
        path: keys that lead to it.
        report: takes what does not fit.
        deployed: False within an application that deploys leave out.
    """

    def __init__(
        self, table: Table, file: str, path: tuple[str, ...], report: Report, *, deployed: bool = True
    ) -> None:
        self.deployed = deployed
        self.table = table
        self.file = file
        self.path = path
        self.report = report

    def __iter__(self) -> Iterator[Pair]:
        """The pairs whose keys count: those that start with a dot are ignored everywhere, as on the platform."""
        return (pair for pair in self.table if not pair.key.startswith("."))

    def has(self, key: str) -> bool:
        """Whether the key is given, with whatever value."""
        return self.table.get(key) is not None

    def line(self, key: str | None = None) -> int:
        """The line of a key; the section's own without one."""
        pair = self.table.get(key) if key is not None else None
        return pair.line if pair is not None else self.table.line

    def name(self, *keys: str) -> str:
        """The path of a key, for messages."""
        return ".".join((*self.path, *keys))

    def error(self, key: str, message: str) -> None:
        """Add an error about a key."""
        self.report.error(self.file, self.line(key), self.name(key), message)

    def warning(self, key: str, message: str) -> None:
        """Add a warning about a key."""
        self.report.warning(self.file, self.line(key), self.name(key), message)

    def undeployable(self, key: str, message: str) -> None:
        """Report a value that would stop a deploy: an error, or a warning where no deploy reads it."""
        (self.error if self.deployed else self.warning)(key, message)

    def note(self, key: str, message: str) -> None:
        """Add a note about a key."""
        self.report.note(self.file, self.line(key), self.name(key), message)

    def only(self, keys: Iterable[Key], *, strict: bool = False) -> None:
        """Warn about keys that nobody reads, and by name about those that are documented and not served here.

        Args:
            keys: those that are read.
            strict: whether another key is an error, where what it was meant for must not be left out.
        """
        known = {key.name: key for key in keys}
        for pair in self:
            if pair.key not in known:
                tell = self.error if strict else self.warning
                tell(pair.key, f"nobody reads this key{near(pair.key, known)}")
            elif known[pair.key].use is Use.IGNORED:
                instead = known[pair.key].instead
                message = "is documented by the platform and not served here; it is ignored"
                self.warning(pair.key, f"{message}: {instead}" if instead else message)

    def no_effect(self, keys: Iterable[str], reason: str) -> None:
        """Warn about those of the keys that are given; ``reason`` continues "has no effect"."""
        for key in filter(self.has, keys):
            self.warning(key, f"has no effect {reason}")

    def single_line(self, key: str, *values: str) -> None:
        """Refuse values of a key that have a control character."""
        if match := CONTROL.search("".join(values)):
            remedy = "write it on one line, or after `>-`" if match[0] == "\n" else "remove it"
            self.undeployable(key, f"must not have the control character {match[0]!r}; {remedy}")

    def literal(self, key: str, *values: str) -> None:
        """Refuse values of a key that nginx cannot take as plain text."""
        self.single_line(key, *values)
        if "$" in "".join(values):
            self.undeployable(key, "must not have a `$`, which nginx takes for a variable; remove it")

    def text(self, key: str, default: str = "") -> str:
        """A text; a number is taken as it is written."""
        pair = self.table.get(key)
        if pair is None or (isinstance(pair.value, Leaf) and pair.value.value is None):
            return default
        if isinstance(pair.value, Leaf):
            return as_text(pair.value)
        self.error(key, f"must be text, not {_article(pair.value)}")
        return default

    def command(self, key: str, default: str = "") -> str:
        """A text for a shell, which takes a no-break space or a typographic quote for a letter."""
        command = self.text(key, default)
        if (found := misread(command)) is None:
            return command
        index, character = found
        before = command[:index]
        pair = self.table.get(key)
        line = self.line(key)
        if pair is not None and isinstance(pair.value, Leaf) and pair.value.style == "|":
            line = pair.value.line + 1 + before.count("\n")
        where = f"stands behind `{before.split()[-1]}`" if before.split() else "is the first character"
        what = "write `\"` or `'`" if character in QUOTES else "write a space"
        message = f"{called(character)} {where}; a shell takes it for a letter: {what}"
        self.report.error(self.file, line, self.name(key), message)
        return command

    def number(self, key: str, default: int | None = None) -> int | None:
        """A whole number."""
        pair = self.table.get(key)
        if pair is None:
            return default
        if (
            isinstance(pair.value, Leaf)
            and isinstance(pair.value.value, int)
            and not isinstance(pair.value.value, bool)
        ):
            return pair.value.value
        if isinstance(pair.value, Leaf) and pair.value.style and pair.value.written.strip().isdecimal():
            self.warning(key, f"`{pair.value.written}` is a text; take its quotes away")
            return int(pair.value.written)
        self.error(key, f"must be a whole number, not {_article(pair.value)}")
        return default

    def truth(self, key: str, default: bool) -> bool:
        """True or false."""
        pair = self.table.get(key)
        if pair is None:
            return default
        if isinstance(pair.value, Leaf) and isinstance(pair.value.value, bool):
            return pair.value.value
        if isinstance(pair.value, Leaf) and (meant := TRUTHS.get(pair.value.written.strip().lower())) is not None:
            advice = "take its quotes away" if pair.value.style else f"write `{str(meant).lower()}`"
            self.warning(key, f"`{pair.value.written}` is a text; {advice}")
            return meant
        self.error(key, f"must be true or false, not {_article(pair.value)}")
        return default

    def texts(self, key: str, default: tuple[str, ...] = ()) -> tuple[str, ...]:
        """A list of texts."""
        pair = self.table.get(key)
        if pair is None or (isinstance(pair.value, Leaf) and pair.value.value is None):
            return default
        if isinstance(pair.value, Listing):
            items = [item for item in pair.value.items if isinstance(item, Leaf)]
            if len(items) == len(pair.value.items):
                return tuple(as_text(item) for item in items)
        if isinstance(pair.value, Leaf):
            text = as_text(pair.value)
            self.warning(key, f"must be a list; `{text}` is taken as its only entry: write `[{text}]`")
            return (text,)
        self.error(key, f"must be a list of texts, not {_article(pair.value)}")
        return default

    def section(self, key: str) -> Section:
        """The mapping behind a key; an empty one when it is not given or is none."""
        pair = self.table.get(key)
        path = (*self.path, key)
        if pair is not None and isinstance(pair.value, Table):
            return Section(pair.value, self.file, path, self.report, deployed=self.deployed)
        if pair is not None and not _is_empty(pair.value):
            self.error(key, f"must be a mapping of keys to values, not {_article(pair.value)}")
        return Section(Table((), self.line(key)), self.file, path, self.report)


def as_text(leaf: Leaf) -> str:
    """A scalar as a process would get it: ``true``, never ``True``, and ``0612345670`` as it is written."""
    if isinstance(leaf.value, bool):
        return "true" if leaf.value else "false"
    return "" if leaf.value is None else str(as_written(leaf))


def as_written(value: Value) -> Any:
    """As :func:`trivet.release.project.reader.plain`, but a number is text where its own text would be another."""
    if isinstance(value, Listing):
        return [as_written(item) for item in value.items]
    if isinstance(value, Table):
        return {pair.key: as_written(pair.value) for pair in value}
    return value.written if value.changes else plain(value)


def _is_empty(value: Value) -> bool:
    """Whether nothing is given, or an empty list, which is an empty mapping in PHP."""
    return not value.items if isinstance(value, Listing) else isinstance(value, Leaf) and value.value is None


def _article(value: Value) -> str:
    if isinstance(value, Leaf):
        return f"`{as_text(value)}`" if value.value is not None else "nothing"
    return "a list" if isinstance(value, Listing) else "a mapping"
