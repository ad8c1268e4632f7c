# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the progress of a backup or restore."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

Report = Callable[[str], None]


@contextmanager
def repeating(action: Callable[[], None], interval_seconds: float) -> Iterator[None]:
    """Call ``action`` in a thread after every interval, for the duration of the context."""
    finished = threading.Event()

    def repeat() -> None:
        while not finished.wait(interval_seconds):
            action()

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        finished.set()
        thread.join()
