# SPDX-License-Identifier: GPL-3.0-or-later
"""Lowering and restoring a thread's priority."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from trivet.node.agent import priority
from trivet.node.agent.priority import NICENESS, low_priority


class Kernel:
    """The priority of one thread."""

    PRIO_PROCESS = os.PRIO_PROCESS

    def __init__(self, allowed: bool) -> None:
        self.nice_value = 0
        self.allowed = allowed

    def getpriority(self, _which: int, _who: int) -> int:
        return self.nice_value

    def nice(self, by: int) -> None:
        self.nice_value += by

    def setpriority(self, _which: int, _who: int, value: int) -> None:
        if not self.allowed:
            raise PermissionError
        self.nice_value = value


@pytest.mark.parametrize(("root", "after"), [(True, 0), (False, NICENESS)])
def test_priority_is_low_inside_the_block(root: bool, after: int, monkeypatch: pytest.MonkeyPatch) -> None:
    kernel = Kernel(root)
    monkeypatch.setattr(priority, "os", kernel)
    with pytest.raises(KeyError), low_priority():
        assert kernel.nice_value == NICENESS
        raise KeyError
    assert kernel.nice_value == after


SLOW_COLLECTION = """
import os, time
from concurrent.futures import ThreadPoolExecutor
from trivet.node.agent import priority
from trivet.node.health.external import Deadline, run

def collector():
    program = run(["sh", "-c", "nice; sleep 2; nice"], Deadline(3)).stdout.split()
    return *program, os.getpriority(os.PRIO_PROCESS, 0)

os.setpriority(os.PRIO_PROCESS, 0, 0)
priority.LOW_PRIORITY_SECONDS = 1
with priority.low_priority(), ThreadPoolExecutor() as pool:
    print(*pool.submit(collector).result())
"""


@pytest.mark.slow
def test_slow_work_continues_at_the_original_priority() -> None:
    output = subprocess.run([sys.executable, "-c", SLOW_COLLECTION], capture_output=True, text=True, check=True).stdout
    later = 0 if os.geteuid() == 0 else NICENESS
    assert output.split() == [str(NICENESS), str(later), str(later)]
