# SPDX-License-Identifier: GPL-3.0-or-later
"""Regenerate the text between bin/docs markers in manually maintained pages."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping

Block = Callable[..., str]
"""Takes the marker's arguments and returns the text of the block."""
MARK = re.compile(r"<!-- bin/docs: (?P<words>[^>]+?) -->(?P<text>.*?)<!-- end -->", re.DOTALL)


class UnknownBlock(ValueError):
    """A marker names an unknown block or passes invalid arguments."""


def filled(text: str, path: str, makers: Mapping[str, Block]) -> str:
    """Return the page with every block regenerated. ``path`` is used only in error messages."""

    def fill(mark: re.Match[str]) -> str:
        name, *arguments = mark["words"].split()
        try:
            content = makers[name](*arguments)
        except (KeyError, TypeError, ValueError, LookupError) as error:
            raise UnknownBlock(f"{path}: {mark['words']}: {error!r}") from error
        # A table gets its own lines; a single value stays inline.
        body = f"\n{content.strip()}\n" if "\n" in content.strip() else content
        return f"<!-- bin/docs: {mark['words']} -->{body}<!-- end -->"

    return MARK.sub(fill, text)
