# SPDX-License-Identifier: GPL-3.0-or-later
"""Find and stop Magento's queue consumers. Magento's cron or their worker units restart them."""

from __future__ import annotations

import contextlib
import os
import signal
from pathlib import Path

from trivet.node.services.application.cron.units import UNIT
from trivet.node.services.application.workers import WORKER

COMMAND = b"queue:consumers:start"
"""The same match that ece-tools uses to stop consumers before a deploy (``BackgroundProcess``)."""
PROCESSES = Path("/proc")


def running_pids(processes: Path = PROCESSES) -> tuple[int, ...]:
    """Return the PIDs of consumers started by a cron or worker. Manually started ones are excluded."""
    return tuple(sorted(int(directory.name) for directory in processes.glob("[0-9]*") if _is_consumer(directory)))


def _is_consumer(process: Path) -> bool:
    # The process can exit at any time.
    with contextlib.suppress(OSError):
        if COMMAND in (process / "cmdline").read_bytes().split(b"\0"):
            units = (process / "cgroup").read_text(encoding="utf-8")
            return f"/{UNIT}" in units or WORKER in units
    return False


def terminate() -> int:
    pids = running_pids()
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)
    return len(pids)
