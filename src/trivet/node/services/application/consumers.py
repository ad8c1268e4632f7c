# SPDX-License-Identifier: GPL-3.0-or-later
"""Magento's queue consumers on this node: begun by its cron or as workers, and begun again by these when they end."""

from __future__ import annotations

import contextlib
import os
import signal
from pathlib import Path

from trivet.node.services.application.cron.units import UNIT
from trivet.node.services.application.workers import WORKER

COMMAND = b"queue:consumers:start"
"""As ece-tools finds them, which ends them before each deploy (its class ``BackgroundProcess``)."""
PROCESSES = Path("/proc")


def running(processes: Path = PROCESSES) -> tuple[int, ...]:
    """The numbers of their processes. One that somebody began by hand is not among them."""
    return tuple(sorted(int(folder.name) for folder in processes.glob("[0-9]*") if _is_consumer(folder)))


def _is_consumer(process: Path) -> bool:
    # A process may end at any moment.
    with contextlib.suppress(OSError):
        if COMMAND in (process / "cmdline").read_bytes().split(b"\0"):
            units = (process / "cgroup").read_text(encoding="utf-8")
            return f"/{UNIT}" in units or WORKER in units
    return False


def end() -> int:
    """Have them end (SIGTERM); how many there were."""
    found = running()
    for number in found:
        with contextlib.suppress(ProcessLookupError):
            os.kill(number, signal.SIGTERM)
    return len(found)
