# SPDX-License-Identifier: GPL-3.0-or-later
"""Quote strings and format blocks for nginx configuration (see ``ngx_conf_read_token``)."""

from __future__ import annotations

from collections.abc import Iterable

from trivet.errors import InputError
from trivet.release.project.literals import CONTROL, double_quoted


def quoted(text: str) -> str:
    """Quote a string; nginx still expands variables in it. Raises InputError for control characters."""
    if CONTROL.search(text):
        raise InputError(f"{text!r} contains a control character, which is not allowed in nginx configuration")
    return double_quoted(text)


def literal(text: str) -> str:
    """Quote a string that must not contain variables. Raises InputError for ``$``, which nginx cannot escape."""
    if "$" in text:
        raise InputError(f"`{text}` contains `$`, which nginx interprets as a variable; remove it")
    return quoted(text)


def block(head: str, lines: Iterable[str]) -> list[str]:
    return [f"{head} {{", *(f"    {line}" if line else line for line in lines), "}"]


def regex_location(pattern: str, lines: Iterable[str]) -> list[str]:
    return block(f"location ~ {quoted(pattern)}", lines)
