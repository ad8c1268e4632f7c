# SPDX-License-Identifier: GPL-3.0-or-later
"""The callback through which a provider reports the progress of a long action."""

from __future__ import annotations

from collections.abc import Callable

ProgressCallback = Callable[[str], None]


def ignore_progress(_message: str) -> None:
    """Discard a progress message."""
