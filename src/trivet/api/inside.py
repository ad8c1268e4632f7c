# SPDX-License-Identifier: GPL-3.0-or-later
"""Inside of the application that serves: its shell, database, mounts, crons and logs."""

from __future__ import annotations

from trivet.machines.inside.application import DumpChoice, Inside, enter, first, login
from trivet.machines.inside.crons import crons, pause_crons, resume_crons, run_cron
from trivet.machines.inside.logs import log_names, read_log
from trivet.machines.inside.streams import Sink

__all__ = [
    "DumpChoice",
    "Inside",
    "Sink",
    "crons",
    "enter",
    "first",
    "log_names",
    "login",
    "pause_crons",
    "read_log",
    "resume_crons",
    "run_cron",
]
