# SPDX-License-Identifier: GPL-3.0-or-later
"""Poll until a condition holds or a timeout expires."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator


def attempts(timeout_seconds: float, interval_seconds: float) -> Iterator[None]:
    """Yield at once, and again after each interval, until an attempt ends after the timeout."""
    deadline = time.monotonic() + timeout_seconds
    yield
    while time.monotonic() < deadline:
        time.sleep(interval_seconds)
        yield


def wait_until(condition: Callable[[], object], timeout_seconds: float, interval_seconds: float) -> bool:
    """Return True as soon as the condition holds, or False after the timeout."""
    return any(condition() for _ in attempts(timeout_seconds, interval_seconds))
