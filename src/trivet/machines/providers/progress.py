# SPDX-License-Identifier: GPL-3.0-or-later
"""The callback through which a provider reports the progress of a long action."""

from __future__ import annotations

from collections.abc import Callable

Tell = Callable[[str], None]


def silent(_words: str) -> None:
    """Discard a progress message."""
