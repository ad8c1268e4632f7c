# SPDX-License-Identifier: GPL-3.0-or-later
"""Nodes of a YAML file by libyaml, which the platform reads its files with, and three things that it lacks.

- ``!php/const:\\PDO::X`` is a tag: ece-tools writes it so, also before a key.
- A no-break space where a space belongs is told and read as one, so that the rest of the file is told, too.
- Nesting has a limit, since reading goes down by recursion.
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

from trivet.user_input import SPACES, UNSEEN

CONSTANT_TAG = "!php/const"
UNTAGGED = ""
DEEPEST = 100
"""Levels of keys and lists; a project has ten."""
_MISTAKEN = "".join((*SPACES, *UNSEEN))
_CONSTANT = re.compile(rf"(?<![^\s\[{{,]){CONSTANT_TAG}:(?=\S)")
_INDENTATION = re.compile(rf"[ {_MISTAKEN}]*[{_MISTAKEN}][ {_MISTAKEN}]*")
_AFTER_KEY = re.compile(rf"""(?P<key>\s*(?:- +)*(?:[\w./$-]+|"[^"]*"|'[^']*'):)(?P<space>[ {_MISTAKEN}]+)""")


@dataclass(frozen=True)
class Misplaced:
    """A character that only looks as a space does, or that nobody sees, where a space or nothing belongs."""

    line: int
    column: int
    character: str


def respaced(text: str) -> tuple[str, list[Misplaced]]:
    """The text with spaces in the indentation and after keys, and what stood there instead."""
    found: list[Misplaced] = []
    if text.isascii():
        return text, found
    rows = text.split("\n")
    for index, row in enumerate(rows):
        if row.isascii():
            continue
        for match, group in ((_INDENTATION.match(row), 0), (_AFTER_KEY.match(row), "space")):
            if match is None:
                continue
            start, end = match.span(group)
            wrong = [at for at in range(start, end) if row[at] != " "]
            found += [Misplaced(index + 1, at + 1, row[at]) for at in wrong[:1]]
            blanks = "".join(" " if character in SPACES else "" for character in match[group].replace(" ", "\u00a0"))
            rows[index] = f"{row[:start]}{blanks}{row[end:]}"
            break
    return "\n".join(rows), found


class Loader(Composer, CParser, BaseResolver):
    """Composes the nodes of one text. A scalar has the tag that is written, else :data:`UNTAGGED`."""

    def __init__(self, text: str) -> None:
        CParser.__init__(self, _CONSTANT.sub(f"{CONSTANT_TAG} ", text))
        Composer.__init__(self)
        BaseResolver.__init__(self)
        self._depth = 0

    def resolve(self, kind: type[Node], value: Any, implicit: Any) -> str:
        """The tag of a node that has none."""
        return UNTAGGED

    def compose_node(self, parent: Node | None, index: Any) -> Node | None:
        """As the parent's, down to a limit."""
        if not self.check_event(MappingStartEvent, SequenceStartEvent):
            return super().compose_node(parent, index)
        if self._depth == DEEPEST:
            event: Any = self.peek_event()
            what = f"more than {DEEPEST} levels of keys and lists inside one another"
            raise MarkedYAMLError(None, None, what, event.start_mark)
        self._depth += 1
        try:
            return super().compose_node(parent, index)
        finally:
            self._depth -= 1
