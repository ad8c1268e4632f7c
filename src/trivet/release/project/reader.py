# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads YAML as the platform does, and keeps the line of every key and the text of every value.

Keys that are given twice are told. Scalars are those of Symfony's parser, which ece-tools uses (symfony/yaml 5,
``Inline::evaluateScalar``): PyYAML's own reads ``yes`` as true.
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

from trivet.release.project.composer import CONSTANT_TAG, DEEPEST, Loader, Misplaced, respaced
from trivet.release.project.findings import Report
from trivet.release.project.syntax import explained
from trivet.user_input import QUOTES, NoTextError, called, decoded, too_large, unseen

KNOWN_TAGS = (CONSTANT_TAG, "!include", "!archive")
TWICE = "is given a second time"
MOST_VALUES = 100_000
"""That aliases repeat. A file has hundreds; ten lines of aliases of aliases have billions."""
CONFLICT = re.compile(r"^(<{7} |>{7} )")
_TYPOGRAPHIC = re.compile(f"[{QUOTES}]([^{QUOTES}]*)[{QUOTES}]")
STANDARD = "tag:yaml.org,2002:"


@dataclass(frozen=True)
class Constant:
    """A constant of PHP, such as ``\\PDO::MYSQL_ATTR_LOCAL_INFILE``; ece-tools gives it its value."""

    name: str

    def __str__(self) -> str:
        return f"!php/const {self.name}"


@dataclass(frozen=True)
class Tagged:
    """A value behind another tag, such as ``!include``."""

    tag: str
    text: str


Plain = str | int | float | bool | None | Constant | Tagged


@dataclass(frozen=True)
class Leaf:
    """A scalar.

    Attributes:
        written: its text as it stands in the file; without quotes.
        style: ``"``, ``'``, ``|`` or ``>``; None without quotes.
    """

    value: Plain
    line: int
    written: str = ""
    style: str | None = None

    @property
    def changes(self) -> bool:
        """Whether it is a number whose text is another than what is written: ``0612345670``, ``20.10``."""
        number = isinstance(self.value, int | float) and not isinstance(self.value, bool)
        return number and bool(self.written) and str(self.value) != self.written

    @property
    def kind(self) -> str:
        """The name of its type, as PHP (and so ece-tools) calls it."""
        if isinstance(self.value, bool):
            return "boolean"
        if isinstance(self.value, int):
            return "integer"
        if isinstance(self.value, float):
            return "double"
        return "NULL" if self.value is None else "string"


@dataclass(frozen=True)
class Listing:
    """A sequence."""

    items: tuple[Value, ...]
    line: int
    kind = "array"


@dataclass(frozen=True)
class Pair:
    """A key of a mapping with its value; ``line`` is the key's."""

    key: str
    line: int
    value: Value


@dataclass(frozen=True)
class Table:
    """A mapping, in the file's order; keys are text, as the files mean them."""

    pairs: tuple[Pair, ...]
    line: int
    kind = "array"

    @cached_property
    def _by_key(self) -> Mapping[str, Pair]:
        return {pair.key: pair for pair in self.pairs}

    def get(self, key: str) -> Pair | None:
        """The pair of a key."""
        return self._by_key.get(key)

    def __iter__(self) -> Iterator[Pair]:
        return iter(self.pairs)


Value = Leaf | Listing | Table


def plain(value: Value) -> Any:
    """The value as data for JSON."""
    if isinstance(value, Listing):
        return [plain(item) for item in value.items]
    if isinstance(value, Table):
        return {pair.key: plain(pair.value) for pair in value}
    if isinstance(value.value, Tagged):
        return f"{value.value.tag} {value.value.text}"
    return str(value.value) if isinstance(value.value, Constant) else value.value


def read(content: bytes, file: str, report: Report) -> Table | None:
    """Read one file.

    Args:
        content: what the file has; a byte order mark and CR LF are no part of it.
        file: its path within the project, for messages.
        report: takes the errors.

    Returns:
        Its top-level mapping; None when the file is empty, has only comments, or could not be read.
    """
    return mapping(read_any(content, file, report), file, report)


def mapping(value: Value | None, file: str, report: Report) -> Table | None:
    """The top-level mapping of a file that was read; what is none is told."""
    if value is None or isinstance(value, Table):
        return value
    if not (isinstance(value, Leaf) and value.value is None):
        report.error(file, value.line, "", "the file must be a mapping of keys to values")
    return None


def read_any(content: bytes, file: str, report: Report, *, tags: Collection[str] = KNOWN_TAGS) -> Value | None:
    """Read one file that may also be a list; None when it could not be read.

    Args:
        content: its bytes.
        file: its path, for messages.
        report: takes what is wrong.
        tags: those that mean something in it.
    """
    if why := too_large(len(content)):
        report.error(file, 0, "", why)
        return None
    try:
        text = decoded(content)
    except NoTextError as problem:
        report.error(file, problem.line, "", problem.what)
        return None
    for number, row in enumerate(text.splitlines(), 1):
        if CONFLICT.match(row):
            report.error(file, number, "", "a merge conflict was committed; keep one side and remove the markers")
            return None
    node = _composed(text, file, report)
    return _Converter(file, report, tags).value(node, ()) if node is not None else None


def _composed(text: str, file: str, report: Report) -> Node | None:
    text, misplaced = respaced(text)
    by_character: dict[str, list[Misplaced]] = {}
    for place in misplaced:
        by_character.setdefault(place.character, []).append(place)
    for character, (first, *others) in by_character.items():
        also = f"; also in {len(others)} more line{'s' if len(others) > 1 else ''}" if others else ""
        what = f"column {first.column}: {called(character)} stands where a space or nothing belongs{also}"
        report.error(file, first.line, "", what)
    try:
        node: Node | None = Loader(text).get_single_node()
        return node
    except MarkedYAMLError as problem:
        # What follows from a space that is none is no second mistake.
        if not misplaced:
            report.error(file, *explained(problem, text))
    except ReaderError as problem:
        line = text.encode()[: problem.position].count(b"\n") + 1
        report.error(file, line, "", f"the character {chr(problem.character)!r} is not allowed in YAML")
    except YAMLError as problem:
        report.error(file, 0, "", f"cannot be read as YAML: {problem}")
    return None


class _Converter:
    """From PyYAML's nodes to values; finds keys that are given twice."""

    def __init__(self, file: str, report: Report, tags: Collection[str]) -> None:
        self._tags = tags
        self._file = file
        self._report = report
        self._seen: set[int] = set()
        self._repeated = 0
        self._open: set[int] = set()

    def value(self, node: Node, path: tuple[str, ...]) -> Value:
        line = node.start_mark.line + 1
        if not isinstance(node, MappingNode | SequenceNode):
            return self._leaf(node, path)
        if (wrong := self._endless(node)) is not None:
            self._refuse(node, path, wrong)
            return Leaf(None, line)
        self._check_tag(node, "", path)
        self._open.add(id(node))
        try:
            if isinstance(node, MappingNode):
                return Table(tuple(self._pairs(node, path).values()), line)
            return Listing(tuple(self.value(item, (*path, str(n))) for n, item in enumerate(node.value)), line)
        finally:
            self._open.discard(id(node))

    def _endless(self, node: Node) -> str | None:
        """What is wrong with the aliases that lead here; None when nothing is."""
        if id(node) in self._open:
            return "an alias contains itself"
        if id(node) in self._seen:
            self._repeated += 1 + len(node.value)
        self._seen.add(id(node))
        if self._repeated > MOST_VALUES:
            return f"aliases make more than {MOST_VALUES} values"
        return f"aliases lead more than {DEEPEST} levels down" if len(self._open) >= DEEPEST else None

    def _refuse(self, node: Node, path: tuple[str, ...], what: str) -> None:
        """Tell it; only once."""
        if not any(finding.message == what for finding in self._report.errors):
            self._report.error(self._file, node.start_mark.line + 1, ".".join(path), what)

    def _leaf(self, node: Node, path: tuple[str, ...]) -> Leaf:
        line, written = node.start_mark.line + 1, str(node.value)
        style = (node.style or None) if isinstance(node, ScalarNode) else None
        if (text := self._check_tag(node, written, path)) is not None:
            return Leaf(text, line, text, "'")
        if style is None and written and (character := unseen(written[0] + written[-1])) is not None:
            message = f"{called(character)} stands at an end of `{written.strip()}`; remove it"
            self._report.error(self._file, line, ".".join(path), message)
        if style is None and (quoted := _TYPOGRAPHIC.fullmatch(written)) is not None:
            message = f"the typographic quotes of `{written}` are letters in YAML; write `\"` or `'`"
            self._report.error(self._file, line, ".".join(path), message)
            return Leaf(quoted[1], line, quoted[1], "'")
        return Leaf(_scalar(node), line, written, style)

    def _check_tag(self, node: Node, written: str, path: tuple[str, ...]) -> str | None:
        """Tell a tag that means nothing, such as a password that begins with ``!``; returns what was meant."""
        tag = node.tag or ""
        if not tag.startswith("!") or tag in ("!", *self._tags):
            return None
        text = f"{tag} {written}".strip()
        message = f"`{text}` is a tag in YAML and no text; put quotes around it"
        self._report.error(self._file, node.start_mark.line + 1, ".".join(path), message)
        return text

    def _pairs(self, node: MappingNode, path: tuple[str, ...]) -> Mapping[str, Pair]:
        own: dict[str, Pair] = {}
        merged: dict[str, Pair] = {}
        for key_node, value_node in node.value:
            line = key_node.start_mark.line + 1
            if isinstance(key_node, ScalarNode) and not key_node.style and key_node.value == "<<":
                merged = {**self._merge(value_node, path, line), **merged}
                continue
            key = self._key(key_node, path)
            where = (*path, key)
            if (first := own.get(key)) is not None:
                message = f"key `{key}` {TWICE} (first at line {first.line}); put both under the first"
                self._report.error(self._file, line, ".".join(where), message)
                continue
            own[key] = Pair(key, line, self.value(value_node, where))
        inherited = {key: pair for key, pair in merged.items() if key not in own}
        return {**inherited, **own}

    def _key(self, node: Node, path: tuple[str, ...]) -> str:
        if not isinstance(node, ScalarNode):
            return "?"
        if node.tag == CONSTANT_TAG:
            return str(Constant(node.value))
        key = str(node.value)
        if (character := unseen(key)) is not None:
            message = f"{called(character)} is a part of this key; remove it"
            self._report.error(self._file, node.start_mark.line + 1, ".".join((*path, key)), message)
            return key.replace(character, "")
        return key

    def _merge(self, node: Node, path: tuple[str, ...], line: int) -> dict[str, Pair]:
        """The pairs that ``<<`` brings; of several mappings the first wins."""
        sources = node.value if isinstance(node, SequenceNode) else [node]
        found: dict[str, Pair] = {}
        for source in sources:
            if not isinstance(source, MappingNode):
                self._report.error(self._file, line, ".".join((*path, "<<")), "`<<` needs a mapping to merge")
                continue
            if (wrong := self._endless(source)) is not None:
                self._refuse(source, path, wrong)
                continue
            self._open.add(id(source))
            found = {**self._pairs(source, path), **found}
            self._open.discard(id(source))
        return found


def _scalar(node: Node) -> Plain:
    if node.tag == CONSTANT_TAG:
        return Constant(str(node.value))
    if node.tag in KNOWN_TAGS:
        return Tagged(node.tag, str(node.value))
    # `!!str 12` is text, and `!!int "12"` a number.
    quoted = isinstance(node, ScalarNode) and bool(node.style)
    if (quoted and not _is_number(node.tag)) or node.tag == f"{STANDARD}str":
        return str(node.value)
    return evaluated(str(node.value))


def _is_number(tag: str | None) -> bool:
    return tag in (f"{STANDARD}int", f"{STANDARD}float", f"{STANDARD}bool")


def evaluated(text: str) -> str | int | float | bool | None:
    """What an unquoted scalar is, by Symfony's rules: ``yes`` and ``12:30`` stay text, ``010`` is octal."""
    low = text.lower()
    if text in ("", "~") or low == "null":
        return None
    if low in ("true", "false"):
        return low == "true"
    if low in (".inf", "+.inf"):
        return float("inf")
    if low == "-.inf":
        return float("-inf")
    if low == ".nan":
        return float("nan")
    return _number(text)


def _number(text: str) -> str | int | float:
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
