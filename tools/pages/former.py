# SPDX-License-Identifier: GPL-3.0-or-later
"""The table of variables that an earlier Trivet had."""

from __future__ import annotations

from pages.contracts import table
from trivet.node.contracts import former


def variables() -> str:
    """Each with what took its place."""
    rows = [
        *((f"`{old}`", f"`{new}`", "yes") for old, new in former.RENAMED.items()),
        *((f"`{old}`", f"`{new}`", "no") for old, new in former.MERGED.items()),
        *((f"`{old}`", why, "no") for old, why in former.GONE.items()),
    ]
    return table(("former variable", "today", "its value holds"), sorted(rows))
