# SPDX-License-Identifier: GPL-3.0-or-later
"""What goes on while the runner does something else."""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Future


def meanwhile(act: Callable[[], None]) -> Future[None]:
    """Do it in a thread of its own. Unlike a pool's, that does not keep the program from ending after Ctrl-C."""
    done: Future[None] = Future()

    def run() -> None:
        try:
            act()
            done.set_result(None)
        except BaseException as error:  # it belongs to whoever asks for the result
            done.set_exception(error)

    threading.Thread(target=run, name="meanwhile", daemon=True).start()
    return done
