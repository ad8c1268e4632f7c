# SPDX-License-Identifier: GPL-3.0-or-later
"""The hourly ``trivet-agent housekeeping`` command: rotate logs, and remove old error reports and lock files.

Each node handles its local mounts. The node that runs the crons also handles the shared mounts.
"""

from __future__ import annotations

import argparse
import contextlib
import fcntl
import os
import stat
import tempfile
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from trivet.node.common.arguments import Subparsers
from trivet.node.common.command import run_command
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import logs
from trivet.node.services.application.cron.state import CronState
from trivet.node.services.application.instance import account_of, active_instance
from trivet.node.services.application.releases import Store

DAY_SECONDS = 86400
RETENTION_DAYS = 30
MAX_LOG_MIB = 100
EXPIRY_DAYS = {"var/locks": 1, "var/report": RETENTION_DAYS}
STAMP = ".trivet-expired"
LOGROTATE_STATE = ".trivet-logrotate"
LOGROTATE_SECONDS = 3000.0
# copytruncate: a queue consumer keeps its log open for days.
LOGROTATE = f"""{{
    daily
    maxsize {MAX_LOG_MIB}M
    rotate {RETENTION_DAYS}
    maxage {RETENTION_DAYS}
    missingok
    notifempty
    compress
    copytruncate
}}
"""


def add_commands(subparsers: Subparsers) -> None:
    subparsers.add_parser("housekeeping", help="rotate logs, remove old reports and locks").set_defaults(run=run)


def run(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Clean up the active instance's mounts. The process switches to the application's user."""
    node = NodeConfig.from_mapping(config)
    store, active = Store(node), active_instance()
    if active is None:
        return {"removed": 0}
    has_shared = CronState(store.directory).holder() == node.name

    def is_ours(directory: Path) -> bool:
        return (has_shared or not directory.is_relative_to(store.mount)) and directory.is_dir()

    # Drop root privileges: the application can place symlinks in its directories.
    user, group = account_of(active)
    os.setgroups([])
    os.setgid(group)
    os.setuid(user)
    removed = 0
    for app in active.together:
        for name, days in EXPIRY_DAYS.items():
            if (directory := app.on_node(name)) and is_ours(directory):
                removed += expire_daily(directory, days)
    log_directories = dict.fromkeys(path for app in active.together for path in logs.app_log_directories(app))
    for directory in filter(is_ours, log_directories):
        rotate(directory)
    return {"removed": removed}


def rotate(directory: Path) -> None:
    """Rotate the logs in a directory. The state file is stored there, because another node may do the next run."""
    with tempfile.NamedTemporaryFile("w", encoding="utf-8") as rules:
        rules.write(f'"{directory}/*.log" {LOGROTATE}')
        rules.flush()
        run_command(["logrotate", f"--state={directory / LOGROTATE_STATE}", rules.name], LOGROTATE_SECONDS)


def expire_daily(directory: Path, days: int) -> int:
    """Once a day, remove old files that no process has locked. Return how many were removed."""
    with contextlib.suppress(FileNotFoundError):
        if (directory / STAMP).stat().st_mtime > time.time() - DAY_SECONDS:
            return 0
    (directory / STAMP).touch()
    cutoff = time.time() - days * DAY_SECONDS
    return sum(_remove_unused(path, cutoff) for path in _old_files(directory, cutoff))


def _old_files(directory: Path, cutoff: float) -> Iterator[Path]:
    with os.scandir(directory) as entries:
        for entry in entries:
            # The application removes files too.
            with contextlib.suppress(FileNotFoundError):
                status = entry.stat(follow_symlinks=False)
                if stat.S_ISDIR(status.st_mode):
                    yield from _old_files(Path(entry.path), cutoff)
                elif stat.S_ISREG(status.st_mode) and status.st_mtime < cutoff and not entry.name.startswith("."):
                    yield Path(entry.path)


def _remove_unused(path: Path, cutoff: float) -> bool:
    with contextlib.suppress(BlockingIOError, FileNotFoundError, PermissionError), path.open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        # Magento truncates a lock file just before it locks it.
        if os.fstat(file.fileno()).st_mtime < cutoff:
            path.unlink()
            return True
    return False
