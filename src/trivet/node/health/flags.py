# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse the content of a flag leniently."""

from __future__ import annotations

from typing import Any

from trivet.node.health.facts import Flag


def parse_flag(content: Any) -> Flag:
    """Parse a flag's JSON content. Missing or invalid fields get their defaults."""
    if not isinstance(content, dict):
        return Flag()
    return Flag(
        owner=str(content.get("owner") or "unknown"),
        since=parse_timestamp(content.get("since")),
        expires=parse_timestamp(content.get("expires")),
    )


def parse_timestamp(value: Any) -> float | None:
    return float(value) if isinstance(value, int | float) and not isinstance(value, bool) else None
