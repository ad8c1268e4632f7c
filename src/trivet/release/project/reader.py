# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse YAML as the platform does, preserving the line of each key and the source text of each value.

Duplicate keys are reported. Scalars follow Symfony's parser, which ece-tools uses (symfony/yaml 5,
``Inline::evaluateScalar``); PyYAML differs, for example by reading ``yes`` as true.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from yaml.error import MarkedYAMLError, YAMLError
from yaml.nodes import MappingNode, Node, ScalarNode, SequenceNode
from yaml.reader import ReaderError

from trivet.release.project.findings import Report
from trivet.release.project.yaml_loader import (
    CONSTANT_TAG,
    MAX_DEPTH,
    Loader,
    MisplacedCharacter,
    explain_error,
    normalize_spaces,
)
from trivet.user_input import QUOTES, NotUtf8Error, decode_utf8, describe_character, find_invisible, size_limit_error

KNOWN_TAGS = (CONSTANT_TAG, "!include", "!archive")
DUPLICATE_KEY = "is defined twice"
MAX_ALIAS_VALUES = 100_000
"""Limit on values expanded from aliases: real files have hundreds, but nested aliases can produce billions."""
CONFLICT = re.compile(r"^(<{7} |>{7} )")
_TYPOGRAPHIC = re.compile(f"[{QUOTES}]([^{QUOTES}]*)[{QUOTES}]")
STANDARD_TAG_PREFIX = "tag:yaml.org,2002:"
_NUMBER_TAGS = [STANDARD_TAG_PREFIX + name for name in ("int", "float", "bool")]
_PHP_TYPES: Mapping[type, str] = {bool: "boolean", int: "integer", float: "double", type(None): "NULL"}


Plain = str | int | float | bool | None


@dataclass(frozen=True)
class Leaf:
    """A scalar.

    Attributes:
        written: Source text, without quotes.
        style: ``"``, ``'``, ``|`` or ``>``; None for a plain scalar.
    """

    value: Plain
    line: int
    written: str = ""
    style: str | None = None

    @property
    def changes(self) -> bool:
        """Whether this is a number that prints differently from its source text, like ``0612345670`` or ``20.10``."""
        number = isinstance(self.value, int | float) and not isinstance(self.value, bool)
        return number and bool(self.written) and str(self.value) != self.written

    @property
    def kind(self) -> str:
        """The PHP type name, as used in ece-tools messages."""
        return _PHP_TYPES.get(type(self.value), "string")


@dataclass(frozen=True)
class Listing:
    """A sequence."""

    items: tuple[Value, ...]
    line: int
    kind = "array"


@dataclass(frozen=True)
class Pair:
    """A key and its value; ``line`` is the line of the key."""

    key: str
    line: int
    value: Value


@dataclass(frozen=True)
class Table:
    """A mapping in file order. Keys are always strings."""

    pairs: tuple[Pair, ...]
    line: int
    kind = "array"

    @cached_property
    def _by_key(self) -> Mapping[str, Pair]:
        return {pair.key: pair for pair in self.pairs}

    def get(self, key: str) -> Pair | None:
        return self._by_key.get(key)

    def __iter__(self) -> Iterator[Pair]:
        return iter(self.pairs)


Value = Leaf | Listing | Table


def is_null(value: Value) -> bool:
    return isinstance(value, Leaf) and value.value is None


def to_plain(value: Value) -> Any:
    """Convert a value to JSON-serializable data."""
    if isinstance(value, Listing):
        return [to_plain(item) for item in value.items]
    if isinstance(value, Table):
        return {pair.key: to_plain(pair.value) for pair in value}
    return value.value


def read(content: bytes, file: str, report: Report) -> Table | None:
    """Parse a file's top-level mapping; return None if the file is empty or invalid.

    A byte order mark and CRLF line endings are accepted. ``file`` is used only in the findings added to ``report``.
    """
    return require_mapping(read_any(content, file, report), file, report)


def require_mapping(value: Value | None, file: str, report: Report) -> Table | None:
    """Return ``value`` if it is a mapping, otherwise None. Reports an error unless the file is empty."""
    if value is None or isinstance(value, Table):
        return value
    if not is_null(value):
        report.error(file, value.line, "", "the file must be a mapping of keys to values")
    return None


def read_any(content: bytes, file: str, report: Report, *, tags: Collection[str] = KNOWN_TAGS) -> Value | None:
    """Parse a file with any top-level type; return None if it is invalid. Tags not in ``tags`` are errors."""
    if message := size_limit_error(len(content)):
        report.error(file, 0, "", message)
        return None
    try:
        text = decode_utf8(content)
    except NotUtf8Error as error:
        report.error(file, error.line, "", error.what)
        return None
    for number, row in enumerate(text.splitlines(), 1):
        if CONFLICT.match(row):
            report.error(file, number, "", "a merge conflict was committed; keep one side and remove the markers")
            return None
    node = _compose(text, file, report)
    return _Converter(file, report, tags).value(node, ()) if node is not None else None


def _compose(text: str, file: str, report: Report) -> Node | None:
    text, misplaced = normalize_spaces(text)
    by_character: dict[str, list[MisplacedCharacter]] = {}
    for occurrence in misplaced:
        by_character.setdefault(occurrence.character, []).append(occurrence)
    for character, (first, *others) in by_character.items():
        also = f"; also in {len(others)} more line{'s' if len(others) > 1 else ''}" if others else ""
        message = (
            f"column {first.column}: found {describe_character(character)}; replace it with a space or remove it{also}"
        )
        report.error(file, first.line, "", message)
    try:
        node: Node | None = Loader(text).get_single_node()
        return node
    except MarkedYAMLError as error:
        # A syntax error caused by a misplaced character is already reported.
        if not misplaced:
            line, message = explain_error(error, text)
            report.error(file, line, "", message)
    except ReaderError as error:
        line = text.encode()[: error.position].count(b"\n") + 1
        report.error(file, line, "", f"the character {chr(error.character)!r} is not allowed in YAML")
    except YAMLError as error:
        report.error(file, 0, "", f"is not valid YAML: {error}")
    return None


class _Converter:
    """Convert PyYAML nodes to values, and report duplicate keys."""

    def __init__(self, file: str, report: Report, tags: Collection[str]) -> None:
        self._tags = tags
        self._file = file
        self._report = report
        self._seen: set[int] = set()
        self._repeated = 0
        self._open: set[int] = set()

    def value(self, node: Node, path: tuple[str, ...]) -> Value:
        line = _line(node)
        if not isinstance(node, MappingNode | SequenceNode):
            return self._leaf(node, path)
        if not self._can_expand(node, path):
            return Leaf(None, line)
        self._check_tag(node, "", path)
        self._open.add(id(node))
        try:
            if isinstance(node, MappingNode):
                return Table(tuple(self._pairs(node, path).values()), line)
            return Listing(tuple(self.value(item, (*path, str(n))) for n, item in enumerate(node.value)), line)
        finally:
            self._open.discard(id(node))

    def _check_aliases(self, node: Node) -> str | None:
        """Return an error message if aliases are recursive or expand beyond the limits, otherwise None."""
        if id(node) in self._open:
            return "an alias contains itself"
        if id(node) in self._seen:
            self._repeated += 1 + len(node.value)
        self._seen.add(id(node))
        if self._repeated > MAX_ALIAS_VALUES:
            return f"aliases expand to more than {MAX_ALIAS_VALUES} values"
        return f"aliases are nested more than {MAX_DEPTH} levels deep" if len(self._open) >= MAX_DEPTH else None

    def _can_expand(self, node: Node, path: tuple[str, ...]) -> bool:
        """Return whether a node's aliases are within the limits. Each kind of problem is reported once."""
        message = self._check_aliases(node)
        if message and not any(finding.message == message for finding in self._report.errors):
            self._error(node, path, message)
        return not message

    def _error(self, node: Node, path: tuple[str, ...], message: str) -> None:
        self._report.error(self._file, _line(node), ".".join(path), message)

    def _leaf(self, node: Node, path: tuple[str, ...]) -> Leaf:
        line, written = _line(node), str(node.value)
        style = (node.style or None) if isinstance(node, ScalarNode) else None
        if (text := self._check_tag(node, written, path)) is not None:
            return Leaf(text, line, text, "'")
        if style is None and written and (character := find_invisible(written[0] + written[-1])) is not None:
            message = f"`{written.strip()}` starts or ends with {describe_character(character)}; remove it"
            self._error(node, path, message)
        if style is None and (quoted := _TYPOGRAPHIC.fullmatch(written)) is not None:
            message = f"YAML does not treat the typographic quotes in `{written}` as quotes; write `\"` or `'`"
            self._error(node, path, message)
            return Leaf(quoted[1], line, quoted[1], "'")
        return Leaf(_scalar(node), line, written, style)

    def _check_tag(self, node: Node, written: str, path: tuple[str, ...]) -> str | None:
        """Report an unknown tag, such as an unquoted password that starts with ``!``, and return it as text."""
        tag = node.tag or ""
        if not tag.startswith("!") or tag in ("!", *self._tags):
            return None
        text = f"{tag} {written}".strip()
        self._error(node, path, f"YAML reads `{text}` as a tag, not a string; quote it")
        return text

    def _pairs(self, node: MappingNode, path: tuple[str, ...]) -> Mapping[str, Pair]:
        explicit: dict[str, Pair] = {}
        merged: dict[str, Pair] = {}
        for key_node, value_node in node.value:
            if isinstance(key_node, ScalarNode) and not key_node.style and key_node.value == "<<":
                merged = {**self._merge(value_node, path, key_node), **merged}
                continue
            key = self._key(key_node, path)
            key_path = (*path, key)
            if (first := explicit.get(key)) is not None:
                message = f"key `{key}` {DUPLICATE_KEY} (first at line {first.line}); merge the two definitions"
                self._error(key_node, key_path, message)
                continue
            explicit[key] = Pair(key, _line(key_node), self.value(value_node, key_path))
        inherited = {key: pair for key, pair in merged.items() if key not in explicit}
        return {**inherited, **explicit}

    def _key(self, node: Node, path: tuple[str, ...]) -> str:
        if not isinstance(node, ScalarNode):
            return "?"
        if node.tag == CONSTANT_TAG:
            return f"{CONSTANT_TAG} {node.value}"
        key = str(node.value)
        if (character := find_invisible(key)) is not None:
            self._error(node, (*path, key), f"this key contains {describe_character(character)}; remove it")
            return key.replace(character, "")
        return key

    def _merge(self, node: Node, path: tuple[str, ...], key_node: Node) -> dict[str, Pair]:
        """Return the pairs merged in by ``<<``. Earlier mappings take precedence."""
        sources = node.value if isinstance(node, SequenceNode) else [node]
        merged: dict[str, Pair] = {}
        for source in sources:
            if not isinstance(source, MappingNode):
                self._error(key_node, (*path, "<<"), "`<<` needs a mapping to merge")
            elif self._can_expand(source, path):
                self._open.add(id(source))
                merged = {**self._pairs(source, path), **merged}
                self._open.discard(id(source))
        return merged


def _line(node: Node) -> int:
    line: int = node.start_mark.line
    return line + 1


def _scalar(node: Node) -> Plain:
    if node.tag in KNOWN_TAGS:
        # Whoever uses the value resolves the tag, as ece-tools does for a PHP constant.
        return f"{node.tag} {node.value}"
    # `!!str 12` is a string, and `!!int "12"` is a number.
    quoted = isinstance(node, ScalarNode) and bool(node.style)
    if (quoted and node.tag not in _NUMBER_TAGS) or node.tag == f"{STANDARD_TAG_PREFIX}str":
        return str(node.value)
    return evaluate_scalar(str(node.value))


def evaluate_scalar(text: str) -> Plain:
    """Evaluate a plain scalar by Symfony's rules: ``yes`` and ``12:30`` are strings, and ``010`` is octal."""
    lowered = text.lower()
    if text in ("", "~") or lowered == "null":
        return None
    if lowered in ("true", "false"):
        return lowered == "true"
    if lowered in (".inf", "+.inf", "-.inf", ".nan"):
        return float(lowered.replace(".", ""))
    return _parse_number(text)


def _parse_number(text: str) -> str | int | float:
    digits = text.replace("_", "") if re.fullmatch(r"[+-]?[0-9][0-9_]*", text) else text
    if re.fullmatch(r"0[0-7]+", digits):
        return int(digits, 8)
    if re.fullmatch(r"-?[0-9]+", digits):
        return int(digits) if str(int(digits)) == digits else digits
    if re.fullmatch(r"0[xX][0-9a-fA-F_]+", text):
        return int(text.replace("_", ""), 16)
    if re.fullmatch(r"[+-]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?", digits):
        return float(digits)
    return text
