# SPDX-License-Identifier: GPL-3.0-or-later
"""Handle capture groups, and references to them, in the PCRE patterns of project files.

Python's ``re`` has a different syntax (``(?P<x>…)``), so patterns are never compiled here. nginx compiles them and
creates a variable for each named group.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import accumulate

PREFIX = "t_"
"""Prefix for group names, so that a group such as ``uri`` does not collide with an nginx variable."""
_TOKEN = re.compile(
    r"\\k[<{'](?P<back>\w+)[>}']"
    r"|\\Q.*?(?:\\E|\Z)"
    r"|\\.|\[\^?\]?(?:\\.|\[:\w+:\]|[^\]\\])*\]"
    r"|\(\?(?P<p>P?)<(?P<name>[A-Za-z_]\w*)>|\(\?'(?P<quoted>[A-Za-z_]\w*)'"
    r"|\(\?P(?P<sign>[=>])(?P<again>\w+)\)|\(\?&(?P<call>\w+)\)"
    r"|(?P<open>\((?![?*]))",
    re.DOTALL,
)
_REFERENCE = re.compile(r"\$(?:\{(\w+)\}|(\d)|(\w+))|\$")

_ATOM = re.compile(r"\\Q.*?(?:\\E|\Z)|\\c?.|\[\^?\]?(?:\\Q.*?\\E|\\.|\[:\^?\w+:\]|[^\]\\])*\]|\(\?#[^)]*\)", re.DOTALL)
"""Parts of a pattern in which brackets and quantifiers are literal."""


@dataclass(frozen=True)
class Pattern:
    """A regular expression for nginx.

    Attributes:
        text: The pattern with its named groups prefixed.
        variables: The nginx variable (without ``$``) for each group name and number.
    """

    text: str
    variables: Mapping[str, str]


def convert_pattern(source: str, *, numbered: bool = False) -> Pattern:
    """Convert a pattern for nginx.

    Args:
        numbered: Also name the unnamed groups, because nginx resets ``$1`` at the next match.
    """
    variables: dict[str, str] = {}
    count = 0

    def rename_group(match: re.Match[str]) -> str:
        nonlocal count
        if (reference := match["back"] or match["again"] or match["call"]) is not None:
            return match[0] if reference.isdigit() else match[0].replace(reference, PREFIX + reference)
        name = match["name"] or match["quoted"]
        if name is None and match["open"] is None:
            return match[0]
        count += 1
        if name is None and not numbered:
            return match[0]
        variable = PREFIX + (name or str(count))
        variables[str(count)] = variable
        if name is not None:
            variables[name] = variable
        return f"(?<{variable}>"

    return Pattern(_TOKEN.sub(rename_group, source), variables)


def find_syntax_error(source: str) -> str | None:
    """Return an error message for common PCRE syntax errors, or None. nginx detects the rest."""
    bare = _ATOM.sub("a", source)
    if re.search(r"\(\?[a-zA-Z^]*x", bare):
        # In extended mode, comments may have any character.
        return None
    depths = list(accumulate({"(": 1, ")": -1}.get(character, 0) for character in f"a{bare}"))
    mistakes = {
        "it ends with a backslash": bare.endswith("\\"),
        "a `[` is not closed": "[" in bare,
        "its parentheses do not match": min(depths) < 0 or depths[-1] > 0,
        "`*`, `+` or `?` has nothing to repeat; write `.*` for any text": re.search(r"(?:^|\|)[*+?]", bare),
    }
    return next((f"is not a valid regular expression: {text}" for text, applies in mistakes.items() if applies), None)


def group_references(text: str) -> tuple[str, ...]:
    """Return the group names and numbers referenced in a text such as ``/static/$resource``; ``$`` for a lone ``$``."""
    return tuple(map(_referenced, _REFERENCE.finditer(text)))


def undefined_groups(text: str, source: str | None) -> tuple[str, ...]:
    """Return the references in ``text`` that are not groups of the pattern (all of them if it is None)."""
    known = convert_pattern(source, numbered=True).variables if source is not None else {}
    return tuple(name for name in group_references(text) if name not in known)


def substitute_groups(text: str, variables: Mapping[str, str]) -> str:
    """Replace the group references in ``text`` with nginx variables.

    Raises:
        KeyError: A group is undefined; check with :func:`undefined_groups` first.
    """
    return _REFERENCE.sub(lambda match: f"${{{variables[_referenced(match)]}}}", text)


def _referenced(reference: re.Match[str]) -> str:
    return reference[reference.lastindex or 0]
