# SPDX-License-Identifier: GPL-3.0-or-later
"""Compose YAML nodes with libyaml, the parser that the platform uses, with three additions.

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

    def compose_node(self, parent: Node | None, index: Any) -> Node | None:
        """Compose a node, enforcing the depth limit."""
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
