# SPDX-License-Identifier: GPL-3.0-or-later
"""Typed access to a YAML mapping that reports invalid values as findings."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from trivet.release.project.findings import Report, did_you_mean
from trivet.release.project.keys import Key, Use
from trivet.release.project.literals import CONTROL, DURATION
from trivet.release.project.reader import Leaf, Listing, Table, Value, is_null, to_plain
from trivet.user_input import QUOTES, describe_character, find_confusable

BOOLEAN_WORDS = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
"""Words that YAML parsers read as booleans; Symfony's parser accepts only ``true`` and ``false``."""


class Section:
    """A YAML mapping and its location in a project file.

    Args:
        path: Keys that lead to the mapping.
        deployed: False inside an application that deploys skip.
    """

    def __init__(
        self, table: Table, file: str, report: Report, path: tuple[str, ...] = (), *, deployed: bool = True
    ) -> None:
        self.deployed = deployed
        self.table = table
        self.file = file
        self.path = path
        self.report = report

    def __iter__(self) -> Iterator[str]:
        """Iterate over the keys, skipping those that start with a dot, as the platform does."""
        return (pair.key for pair in self.table if not pair.key.startswith("."))

    def value(self, key: str) -> Value:
        """Return the value of a key; null if the key is missing."""
        pair = self.table.get(key)
        return pair.value if pair else Leaf(None, self.table.line)

    def has(self, key: str) -> bool:
        return self.table.get(key) is not None

    def line(self, key: str) -> int:
        """Return the line of a key, or of the section if the key is missing."""
        return (self.table.get(key) or self.table).line

    def name(self, *keys: str) -> str:
        """Return the dotted path of a key, for messages."""
        return ".".join((*self.path, *keys))

    def error(self, key: str, message: str, line: int = 0) -> None:
        self.report.error(self.file, line or self.line(key), self.name(key), message)

    def warning(self, key: str, message: str, line: int = 0) -> None:
        self.report.warning(self.file, line or self.line(key), self.name(key), message)

    def undeployable(self, key: str, message: str) -> None:
        """Report a value that would break a deploy: as an error, or as a warning if deploys skip this section."""
        (self.error if self.deployed else self.warning)(key, message)

    def note(self, key: str, message: str) -> None:
        self.report.note(self.file, self.line(key), self.name(key), message)

    def check_keys(self, keys: Iterable[Key], *, strict: bool = False) -> None:
        """Warn about unknown and unsupported keys. With ``strict``, unknown keys are errors."""
        known = {key.name: key for key in keys}
        for name in self:
            if name not in known:
                report = self.error if strict else self.warning
                report(name, f"unknown key{did_you_mean(name, known)}")
            elif known[name].use is Use.IGNORED:
                instead = known[name].instead
                message = "is not supported by Trivet and is ignored"
                self.warning(name, f"{message}: {instead}" if instead else message)

    def warn_no_effect(self, keys: Iterable[str], reason: str) -> None:
        """Warn "has no effect <reason>" for each of ``keys`` that is set."""
        for key in filter(self.has, keys):
            self.warning(key, f"has no effect {reason}")

    def check_single_line(self, key: str, *values: str) -> None:
        if match := CONTROL.search("".join(values)):
            hint = "write it on one line, or use `>-`" if match[0] == "\n" else "remove it"
            self.undeployable(key, f"must not contain the control character {match[0]!r}; {hint}")

    def check_literal(self, key: str, *values: str) -> None:
        """Reject values that nginx cannot use as literal text."""
        self.check_single_line(key, *values)
        if "$" in "".join(values):
            self.undeployable(key, "must not contain `$`, which nginx interprets as a variable; remove it")

    def check_duration(self, key: str, value: str) -> None:
        if not DURATION.fullmatch(value):
            self.error(key, f"`{value}` is not a valid duration; write -1, or a number with ms, s, m, h, d, w, M or y")

    def text(self, key: str, default: str = "") -> str:
        """Return a string value; numbers keep their source text."""
        value = self.value(key)
        if not isinstance(value, Leaf):
            self.error(key, f"must be a string, not {_describe(value)}")
        elif not is_null(value):
            return as_text(value)
        return default

    def command(self, key: str, default: str = "") -> str:
        """Return a shell command, and report no-break spaces and typographic quotes in it."""
        command = self.text(key, default)
        if (mistake := find_confusable(command)) is None:
            return command
        index, character = mistake
        before, value, line = command[:index], self.value(key), self.line(key)
        if isinstance(value, Leaf) and value.style == "|":
            line = value.line + 1 + before.count("\n")
        position = f"after `{before.split()[-1]}`" if before.split() else "at the start"
        hint = "write `\"` or `'`" if character in QUOTES else "write a space"
        message = f"found {describe_character(character)} {position}, which the shell treats as part of a word; {hint}"
        self.error(key, message, line)
        return command

    def number(self, key: str) -> int | None:
        value = self.value(key)
        if isinstance(value, Leaf):
            if isinstance(value.value, int) and not isinstance(value.value, bool):
                return value.value
            if value.style and value.written.strip().isdecimal():
                self.warning(key, f"`{value.written}` is a string; remove the quotes")
                return int(value.written)
        if self.has(key):
            self.error(key, f"must be an integer, not {_describe(value)}")
        return None

    def boolean(self, key: str, default: bool) -> bool:
        """Return a boolean value; accepts ``yes``, ``on`` and the like with a warning."""
        value = self.value(key)
        if isinstance(value, Leaf):
            if isinstance(value.value, bool):
                return value.value
            if (boolean := BOOLEAN_WORDS.get(value.written.strip().lower())) is not None:
                advice = "remove the quotes" if value.style else f"write `{str(boolean).lower()}`"
                self.warning(key, f"`{value.written}` is a string; {advice}")
                return boolean
        if self.has(key):
            self.error(key, f"must be true or false, not {_describe(value)}")
        return default

    def texts(self, key: str, default: tuple[str, ...] = ()) -> tuple[str, ...]:
        """Return a list of strings; accepts a single scalar with a warning."""
        value = self.value(key)
        if is_null(value):
            return default
        if isinstance(value, Listing):
            texts = tuple(as_text(item) for item in value.items if isinstance(item, Leaf))
            if len(texts) == len(value.items):
                return texts
        if isinstance(value, Leaf):
            text = as_text(value)
            self.warning(key, f"must be a list; `{text}` is treated as its only entry: write `[{text}]`")
            return (text,)
        self.error(key, f"must be a list of strings, not {_describe(value)}")
        return default

    def text_values(self) -> dict[str, str]:
        return {key: self.text(key) for key in self}

    def section(self, key: str, known: Sequence[Key] = (), *, strict: bool = False) -> Section:
        """Return the mapping under a key, checked against any ``known`` keys; empty if there is no mapping."""
        value = self.value(key)
        if not isinstance(value, Table):
            if not _is_empty(value):
                self.error(key, f"must be a mapping of keys to values, not {_describe(value)}")
            value = Table((), self.line(key))
        section = Section(value, self.file, self.report, (*self.path, key), deployed=self.deployed)
        if known:
            section.check_keys(known, strict=strict)
        return section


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
    return not value.items if isinstance(value, Listing) else is_null(value)


def _describe(value: Value) -> str:
    if isinstance(value, Leaf):
        return f"`{as_text(value)}`" if value.value is not None else "nothing"
    return "a list" if isinstance(value, Listing) else "a mapping"
