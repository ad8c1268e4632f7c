# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect sizes such as ``2GB`` that are not in the syntax of nginx and PHP."""

from __future__ import annotations

import re

SIZE = re.compile(r"\d+[kKmMgG]?")
"""The size syntax of nginx and PHP."""
_BYTES = re.compile(r"(?P<size>\d+)\s*(?P<unit>[kKmMgG])(?:i?[bB])?")


def suggest_size(size: str) -> str:
    """Return a message suffix that suggests the correct spelling of a size."""
    match = _BYTES.fullmatch(size)
    return f"; write `{match['size']}{match['unit'].lower()}`" if match is not None else ", such as `250m`"


def php_size_warning(value: str) -> str:
    """Return a warning for a size such as ``2GB``; empty for any other value."""
    match = _BYTES.fullmatch(value)
    if match is None or value[-1] not in "bB":
        return ""
    return f"PHP reads `{value}` as {match['size']} bytes{suggest_size(value)}"
