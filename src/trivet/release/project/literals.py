# SPDX-License-Identifier: GPL-3.0-or-later
"""Sizes, durations and strings in the syntax of nginx and PHP."""

from __future__ import annotations

import re

SIZE = re.compile(r"\d+[kKmMgG]?")
DURATION = re.compile(r"-1|[0-9]+(ms|[smhdwMy])?")
INI_NAME = re.compile(r"[A-Za-z_][\w.-]*")
CONTROL = re.compile(r"[\x00-\x1f\x7f]")
"""Characters that nginx, PHP and systemd configuration cannot contain."""
_BYTES = re.compile(r"(?P<size>\d+)\s*(?P<unit>[kKmMgG])(?:i?[bB])?")


def suggest_size(size: str) -> str:
    match = _BYTES.fullmatch(size)
    return f"; write `{match['size']}{match['unit'].lower()}`" if match is not None else ", such as `250m`"


def php_size_warning(value: str) -> str:
    """Return a warning for a size such as ``2GB``; empty for any other value."""
    match = _BYTES.fullmatch(value)
    if match is None or value[-1] not in "bB":
        return ""
    return f"PHP reads `{value}` as {match['size']} bytes{suggest_size(value)}"


def in_seconds(duration: str) -> str:
    """Convert milliseconds to seconds, because nginx rejects ``ms`` in ``expires``."""
    return re.sub(r"^([0-9]+)ms$", lambda match: f"{int(match[1]) // 1000}s", duration)


def double_quoted(text: str) -> str:
    """Quote a string for the configuration of nginx, PHP or curl."""
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
