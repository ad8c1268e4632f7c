# SPDX-License-Identifier: GPL-3.0-or-later
"""Typed access to a YAML mapping that reports invalid values as findings."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any

from trivet.release.project.findings import Report, did_you_mean
from trivet.release.project.keys import Key, Use
from trivet.release.project.reader import Leaf, Listing, Pair, Table, Value, to_plain
from trivet.user_input import QUOTES, describe_character, find_confusable

BOOLEAN_WORDS = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
"""Words that YAML parsers read as booleans; Symfony's parser accepts only ``true`` and ``false``."""
CONTROL = re.compile(r"[\x00-\x1f\x7f]")
"""Characters that nginx, PHP and systemd configuration cannot contain."""


class Section:
    """A YAML mapping and its location in a project file.

    Args:
        path: Keys that lead to the mapping.
        deployed: False inside an application that deploys skip.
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
        """Iterate over the pairs, skipping keys that start with a dot, as the platform does."""
        return (pair for pair in self.table if not pair.key.startswith("."))

    def has(self, key: str) -> bool:
        return self.table.get(key) is not None

    def line(self, key: str | None = None) -> int:
        """Return the line of a key, or of the section if the key is missing or None."""
        pair = self.table.get(key) if key is not None else None
        return pair.line if pair is not None else self.table.line

    def name(self, *keys: str) -> str:
        """Return the dotted path of a key, for messages."""
        return ".".join((*self.path, *keys))

    def error(self, key: str, message: str) -> None:
        self.report.error(self.file, self.line(key), self.name(key), message)

    def warning(self, key: str, message: str) -> None:
        self.report.warning(self.file, self.line(key), self.name(key), message)

    def undeployable(self, key: str, message: str) -> None:
        """Report a value that would break a deploy: as an error, or as a warning if deploys skip this section."""
        (self.error if self.deployed else self.warning)(key, message)

    def note(self, key: str, message: str) -> None:
        self.report.note(self.file, self.line(key), self.name(key), message)

    def check_keys(self, keys: Iterable[Key], *, strict: bool = False) -> None:
        """Warn about unknown and unsupported keys. With ``strict``, unknown keys are errors."""
        known = {key.name: key for key in keys}
        for pair in self:
            if pair.key not in known:
                report = self.error if strict else self.warning
                report(pair.key, f"unknown key{did_you_mean(pair.key, known)}")
            elif known[pair.key].use is Use.IGNORED:
                instead = known[pair.key].instead
                message = "is not supported by Trivet and is ignored"
                self.warning(pair.key, f"{message}: {instead}" if instead else message)

    def warn_no_effect(self, keys: Iterable[str], reason: str) -> None:
        """Warn "has no effect <reason>" for each of ``keys`` that is set."""
        for key in filter(self.has, keys):
            self.warning(key, f"has no effect {reason}")

    def check_single_line(self, key: str, *values: str) -> None:
        """Reject values that contain a control character."""
        if match := CONTROL.search("".join(values)):
            hint = "write it on one line, or use `>-`" if match[0] == "\n" else "remove it"
            self.undeployable(key, f"must not contain the control character {match[0]!r}; {hint}")

    def check_literal(self, key: str, *values: str) -> None:
        """Reject values that nginx cannot use as literal text."""
        self.check_single_line(key, *values)
        if "$" in "".join(values):
            self.undeployable(key, "must not contain `$`, which nginx interprets as a variable; remove it")

    def text(self, key: str, default: str = "") -> str:
        """Return a string value; numbers keep their source text."""
        pair = self.table.get(key)
        if pair is None or (isinstance(pair.value, Leaf) and pair.value.value is None):
            return default
        if isinstance(pair.value, Leaf):
            return as_text(pair.value)
        self.error(key, f"must be a string, not {_describe(pair.value)}")
        return default

    def command(self, key: str, default: str = "") -> str:
        """Return a shell command, and report no-break spaces and typographic quotes in it."""
        command = self.text(key, default)
        if (mistake := find_confusable(command)) is None:
            return command
        index, character = mistake
        before = command[:index]
        pair = self.table.get(key)
        line = self.line(key)
        if pair is not None and isinstance(pair.value, Leaf) and pair.value.style == "|":
            line = pair.value.line + 1 + before.count("\n")
        position = f"after `{before.split()[-1]}`" if before.split() else "at the start"
        hint = "write `\"` or `'`" if character in QUOTES else "write a space"
        message = f"found {describe_character(character)} {position}, which the shell treats as part of a word; {hint}"
        self.report.error(self.file, line, self.name(key), message)
        return command

    def number(self, key: str, default: int | None = None) -> int | None:
        """Return an integer value."""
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
            self.warning(key, f"`{pair.value.written}` is a string; remove the quotes")
            return int(pair.value.written)
        self.error(key, f"must be an integer, not {_describe(pair.value)}")
        return default

    def boolean(self, key: str, default: bool) -> bool:
        """Return a boolean value; accepts ``yes``, ``on`` and the like with a warning."""
        pair = self.table.get(key)
        if pair is None:
            return default
        if isinstance(pair.value, Leaf) and isinstance(pair.value.value, bool):
            return pair.value.value
        if (
            isinstance(pair.value, Leaf)
            and (boolean := BOOLEAN_WORDS.get(pair.value.written.strip().lower())) is not None
        ):
            advice = "remove the quotes" if pair.value.style else f"write `{str(boolean).lower()}`"
            self.warning(key, f"`{pair.value.written}` is a string; {advice}")
            return boolean
        self.error(key, f"must be true or false, not {_describe(pair.value)}")
        return default

    def texts(self, key: str, default: tuple[str, ...] = ()) -> tuple[str, ...]:
        """Return a list of strings; accepts a single scalar with a warning."""
        pair = self.table.get(key)
        if pair is None or (isinstance(pair.value, Leaf) and pair.value.value is None):
            return default
        if isinstance(pair.value, Listing):
            items = [item for item in pair.value.items if isinstance(item, Leaf)]
            if len(items) == len(pair.value.items):
                return tuple(as_text(item) for item in items)
        if isinstance(pair.value, Leaf):
            text = as_text(pair.value)
            self.warning(key, f"must be a list; `{text}` is treated as its only entry: write `[{text}]`")
            return (text,)
        self.error(key, f"must be a list of strings, not {_describe(pair.value)}")
        return default

    def section(self, key: str) -> Section:
        """Return the mapping under a key; empty if the key is missing or has another type."""
        pair = self.table.get(key)
        path = (*self.path, key)
        if pair is not None and isinstance(pair.value, Table):
            return Section(pair.value, self.file, path, self.report, deployed=self.deployed)
        if pair is not None and not _is_empty(pair.value):
            self.error(key, f"must be a mapping of keys to values, not {_describe(pair.value)}")
        return Section(Table((), self.line(key)), self.file, path, self.report)


def as_text(leaf: Leaf) -> str:
    """Format a scalar for an environment variable: ``true`` instead of ``True``, and ``0612345670`` unchanged."""
    if isinstance(leaf.value, bool):
        return "true" if leaf.value else "false"
    return "" if leaf.value is None else str(as_written(leaf))


def as_written(value: Value) -> Any:
    """Convert a value to JSON-serializable data, keeping numbers such as ``20.10`` as their source text."""
    if isinstance(value, Listing):
        return [as_written(item) for item in value.items]
    if isinstance(value, Table):
        return {pair.key: as_written(pair.value) for pair in value}
    return value.written if value.changes else to_plain(value)


def _is_empty(value: Value) -> bool:
    """Return whether a value is null or an empty list, which PHP treats as an empty mapping."""
    return not value.items if isinstance(value, Listing) else isinstance(value, Leaf) and value.value is None


def _describe(value: Value) -> str:
    if isinstance(value, Leaf):
        return f"`{as_text(value)}`" if value.value is not None else "nothing"
    return "a list" if isinstance(value, Listing) else "a mapping"
