# SPDX-License-Identifier: GPL-3.0-or-later
"""Quote strings and format blocks for nginx configuration (see ``ngx_conf_read_token``)."""

from __future__ import annotations

from collections.abc import Iterable

from trivet.errors import InputError


def quoted(text: str) -> str:
    """Quote a string; nginx still expands variables in it. Raises InputError for control characters."""
    if any(ord(character) < 32 or ord(character) == 127 for character in text):
        raise InputError(f"{text!r} contains a control character, which is not allowed in nginx configuration")
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{escaped}"'


def literal(text: str) -> str:
    """Quote a string that must not contain variables. Raises InputError for ``$``, which nginx cannot escape."""
    if "$" in text:
        raise InputError(f"`{text}` contains `$`, which nginx interprets as a variable; remove it")
    return quoted(text)


def block(head: str, lines: Iterable[str]) -> list[str]:
    """Return the lines of a block, with its body indented."""
    return [f"{head} {{", *(f"    {line}" if line else line for line in lines), "}"]
