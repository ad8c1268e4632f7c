# SPDX-License-Identifier: GPL-3.0-or-later
"""Handling of termination signals."""

from __future__ import annotations

import os
import signal
from types import FrameType

import pytest

from trivet.signals import defer_signals, interrupt_on_termination


def test_sigterm_raises_keyboard_interrupt() -> None:
    with pytest.raises(KeyboardInterrupt), interrupt_on_termination(), interrupt_on_termination():
        os.kill(os.getpid(), signal.SIGTERM)
    assert signal.getsignal(signal.SIGTERM) is signal.SIG_DFL


def test_keeps_an_existing_handler() -> None:
    heeded = []

    def heed(number: int, _frame: FrameType | None) -> None:
        heeded.append(number)

    before = signal.signal(signal.SIGTERM, heed)
    try:
        with interrupt_on_termination():
            os.kill(os.getpid(), signal.SIGTERM)
        assert heeded == [signal.SIGTERM] and signal.getsignal(signal.SIGTERM) is heed
    finally:
        signal.signal(signal.SIGTERM, before)


def test_defers_a_signal_until_the_block_ends() -> None:
    done = []
    before = signal.getsignal(signal.SIGINT)
    with pytest.raises(KeyboardInterrupt), defer_signals():
        os.kill(os.getpid(), signal.SIGINT)
        done.append("undone")
    assert done == ["undone"]
    # A shell that runs the tests in the background makes them ignore it.
    assert signal.getsignal(signal.SIGINT) is before
