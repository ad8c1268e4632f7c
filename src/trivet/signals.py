# SPDX-License-Identifier: GPL-3.0-or-later
"""Handle termination signals so that cleanup code still runs."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType


def termination_signals() -> tuple[signal.Signals, ...]:
    """Return SIGTERM and, unless it is ignored as under nohup(1), SIGHUP."""
    ignored = signal.getsignal(signal.SIGHUP) is signal.SIG_IGN
    return (signal.SIGTERM,) if ignored else (signal.SIGTERM, signal.SIGHUP)


@contextmanager
def interrupt_on_termination() -> Iterator[None]:
    """Raise KeyboardInterrupt on SIGTERM and SIGHUP, so that they trigger the same cleanup as Ctrl-C.

    Existing handlers are left in place. This has no effect outside the main thread.
    """

    def interrupt(_number: int, _frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    is_main_thread = threading.current_thread() is threading.main_thread()
    unhandled = [
        number for number in termination_signals() if is_main_thread and signal.getsignal(number) is signal.SIG_DFL
    ]
    for number in unhandled:
        signal.signal(number, interrupt)
    try:
        yield
    finally:
        for number in unhandled:
            signal.signal(number, signal.SIG_DFL)


@contextmanager
def defer_signals() -> Iterator[None]:
    """Defer Ctrl-C, SIGTERM and SIGHUP until the end of the block, then raise KeyboardInterrupt if one arrived.

    The block must finish in bounded time.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    received: list[int] = []
    signals = (signal.SIGINT, *termination_signals())
    previous_handlers = {
        number: signal.signal(number, lambda signal_number, _frame: received.append(signal_number))
        for number in signals
    }
    try:
        yield
    finally:
        for number, handler in previous_handlers.items():
            signal.signal(number, handler)
    if received:
        raise KeyboardInterrupt
