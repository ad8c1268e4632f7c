# SPDX-License-Identifier: GPL-3.0-or-later
"""Compose YAML nodes with libyaml, the parser that the platform uses, and explain its errors. It gets three additions:

- ``!php/const:\\PDO::X`` is accepted as a tag, also on keys, because ece-tools writes it that way.
- A misplaced no-break space is reported and read as a space, so that the rest of the file is still checked.
- Nesting depth is limited, because parsing is recursive.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any

from yaml._yaml import CParser
from yaml.composer import Composer
from yaml.error import MarkedYAMLError
from yaml.events import MappingStartEvent, SequenceStartEvent
from yaml.nodes import Node
from yaml.resolver import BaseResolver

from trivet.user_input import INVISIBLE_CHARACTERS, SPACES

CONSTANT_TAG = "!php/const"
UNTAGGED = ""
MAX_DEPTH = 100
"""Maximum nesting depth; real projects use about ten levels."""
_SPACE_LOOKALIKES = "".join((*SPACES, *INVISIBLE_CHARACTERS))
_CONSTANT = re.compile(rf"(?<![^\s\[{{,]){CONSTANT_TAG}:(?=\S)")
_INDENTATION = re.compile(rf"[ {_SPACE_LOOKALIKES}]*[{_SPACE_LOOKALIKES}][ {_SPACE_LOOKALIKES}]*")
_AFTER_KEY = re.compile(rf"""(?P<key>\s*(?:- +)*(?:[\w./$-]+|"[^"]*"|'[^']*'):)(?P<space>[ {_SPACE_LOOKALIKES}]+)""")
_SPACELESS = re.compile(r"""\s*(?:- +)?(?P<key>[\w./-]+|"[^"]*"|'[^']*'):(?![\s:/]|$)(?P<value>.*)""")
"""Matches ``disk:2048``, but not a URL, which has a slash after the colon."""
MAX_EXCERPT_LENGTH = 100
"""Maximum length of a source line quoted in a message."""
_SCANNED = ("while scanning a simple key", "while scanning a quoted scalar", "while parsing a flow")


@dataclass(frozen=True)
class MisplacedCharacter:
    """An invisible or space-like character in the indentation or after a key."""

    line: int
    column: int
    character: str


def normalize_spaces(text: str) -> tuple[str, list[MisplacedCharacter]]:
    """Return the text with misplaced characters replaced by spaces or removed, and their positions."""
    misplaced: list[MisplacedCharacter] = []
    if text.isascii():
        return text, misplaced
    lines = text.split("\n")
    for index, line in enumerate(lines):
        if line.isascii():
            continue
        for match, group in ((_INDENTATION.match(line), 0), (_AFTER_KEY.match(line), "space")):
            if match is None:
                continue
            start, end = match.span(group)
            columns = [column for column in range(start, end) if line[column] != " "]
            misplaced += [MisplacedCharacter(index + 1, column + 1, line[column]) for column in columns[:1]]
            blanks = "".join(" " if character in SPACES else "" for character in match[group].replace(" ", "\u00a0"))
            lines[index] = f"{line[:start]}{blanks}{line[end:]}"
            break
    return "\n".join(lines), misplaced


class Loader(Composer, CParser, BaseResolver):
    """YAML node composer without implicit tags: a scalar has its explicit tag or :data:`UNTAGGED`."""

    def __init__(self, text: str) -> None:
        CParser.__init__(self, _CONSTANT.sub(f"{CONSTANT_TAG} ", text))
        Composer.__init__(self)
        BaseResolver.__init__(self)
        self._depth = 0

    def resolve(self, kind: type[Node], value: Any, implicit: Any) -> str:
        return UNTAGGED

    def compose_node(self, parent: Node | None, index: Any) -> Node:
        if not self.check_event(MappingStartEvent, SequenceStartEvent):
            return super().compose_node(parent, index)
        if self._depth == MAX_DEPTH:
            event: Any = self.peek_event()
            message = f"mappings and lists are nested more than {MAX_DEPTH} levels deep"
            raise MarkedYAMLError(None, None, message, event.start_mark)
        self._depth += 1
        try:
            return super().compose_node(parent, index)
        finally:
            self._depth -= 1


def _excerpt(row: str) -> str:
    row = row.strip()
    return row if len(row) <= MAX_EXCERPT_LENGTH else f"{row[:MAX_EXCERPT_LENGTH]}…"


def explain_error(error: MarkedYAMLError, text: str) -> tuple[int, str]:
    """Return the line to fix and a message for a syntax error in ``text``.

    PyYAML reports an error where the next token starts, which is often one line too late.
    """
    rows = text.splitlines()
    mark = error.problem_mark or error.context_mark
    line = mark.line + 1 if mark is not None else 0
    if (missing := _find_missing_space(error, rows, line)) is not None:
        return missing
    is_unterminated = "end" in (error.problem or "") or "could not find" in (error.problem or "")
    if error.context_mark is not None and is_unterminated and str(error.context).startswith(_SCANNED):
        mark = error.context_mark
        line = mark.line + 1
    row = rows[line - 1] if 0 < line <= len(rows) else ""
    column = mark.column + 1 if mark is not None else 0
    if row.lstrip().startswith("```"):
        return line, "found a Markdown code fence; remove it"
    indentation = row[: len(row) - len(row.lstrip())]
    if "\t" in indentation:
        column = indentation.index("\t") + 1
        shown = row.replace("\t", "→", indentation.count("\t"))
        problem = "a tab is used for indentation, which YAML forbids; use spaces"
        return line, f"column {column}: {problem}: {_excerpt(shown)}"
    if row[column - 1 : column] == "\t":
        return line, f"column {column}: found a tab where YAML allows only spaces: {_excerpt(row)}"
    reason = error.problem or error.context or "cannot be read"
    if str(error.context).startswith("while scanning a quoted scalar") and "end" in reason:
        reason = "a quote is opened and never closed"
    return line, f"column {column}: {reason}: {_excerpt(row)}"


def _find_missing_space(error: MarkedYAMLError, rows: list[str], line: int) -> tuple[int, str] | None:
    """Return a finding for a key without a space after its colon, on or just before the reported line."""
    if not any(words in (error.problem or "") for words in ("could not find expected ':'", "mapping values are")):
        return None
    previous_line = next((number for number in range(line - 1, 0, -1) if rows[number - 1].strip()), 0)
    candidates = [error.context_mark.line + 1] if error.context_mark is not None else []
    for number in (*candidates, previous_line):
        match = _SPACELESS.fullmatch(rows[number - 1]) if 0 < number <= len(rows) else None
        if match is not None:
            key = match["key"]
            return number, f"a space is missing after `{key}:`; write `{key}: {match['value'].strip()}`"
    return None
