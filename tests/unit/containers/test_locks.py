# SPDX-License-Identifier: GPL-3.0-or-later
from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import pytest

from trivet.containers.locks import fifo_lock

HOLD = """
import sys, time
from pathlib import Path
from trivet.containers.locks import fifo_lock as in_turn
with in_turn(Path(sys.argv[1]), lambda: None):
    print("in", flush=True)
    time.sleep(60)
"""


def test_grants_the_lock_in_arrival_order_and_leaves_no_files(tmp_path: Path) -> None:
    order: list[int] = []

    def come(number: int, waits: threading.Event) -> None:
        with fifo_lock(tmp_path / "it", waits.set):
            order.append(number)

    threads = []
    with fifo_lock(tmp_path / "it", lambda: None):
        for number in range(5):
            waits = threading.Event()
            threads.append(threading.Thread(target=come, args=(number, waits)))
            threads[-1].start()
            assert waits.wait(5)
    for thread in threads:
        thread.join(10)
    assert order == [0, 1, 2, 3, 4]
    assert list(tmp_path.iterdir()) == []


def test_skips_a_killed_holder(tmp_path: Path) -> None:
    with subprocess.Popen([sys.executable, "-c", HOLD, str(tmp_path / "it")], stdout=subprocess.PIPE) as held:
        assert held.stdout is not None and held.stdout.readline() == b"in\n"
        waits = threading.Event()
        entered = threading.Event()

        def come() -> None:
            with fifo_lock(tmp_path / "it", waits.set):
                entered.set()

        thread = threading.Thread(target=come)
        thread.start()
        assert waits.wait(5) and not entered.is_set()
        os.kill(held.pid, signal.SIGKILL)
    assert entered.wait(5)
    thread.join(5)
    with fifo_lock(tmp_path / "it", lambda: None):
        assert len(list(tmp_path.iterdir())) == 1


def test_skips_a_waiter_that_gave_up(tmp_path: Path) -> None:
    def give_up() -> None:
        raise TimeoutError

    with fifo_lock(tmp_path / "it", lambda: None):
        with pytest.raises(TimeoutError), fifo_lock(tmp_path / "it", give_up):
            time.sleep(0)
        assert len(list(tmp_path.iterdir())) == 1
