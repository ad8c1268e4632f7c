# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a function in the background."""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Future


def run_in_background(function: Callable[[], None]) -> Future[None]:
    """Run a function in a daemon thread, which unlike a pool thread does not delay exit after Ctrl-C."""
    future: Future[None] = Future()

    def run() -> None:
        try:
            function()
            future.set_result(None)
        except BaseException as error:  # raised again by Future.result()
            future.set_exception(error)

    threading.Thread(target=run, name="background", daemon=True).start()
    return future
