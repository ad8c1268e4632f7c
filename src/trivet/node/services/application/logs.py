# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent logs`` command: print or follow an application log."""

from __future__ import annotations

import argparse
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from trivet.node.common.arguments import Subparsers
from trivet.node.common.errors import AgentError
from trivet.node.services.application.instance import Instance, active_instance
from trivet.node.services.application.shell import exec_program
from trivet.node.services.application.workers import WORKER
from trivet.node.specs.application import UNIT

FILES: Mapping[str, Path] = {"access": Path("/var/log/nginx/access.log"), "error": Path("/var/log/nginx/error.log")}
JOURNAL: Mapping[str, Sequence[str]] = {
    "php": (f"--unit={UNIT}*",),
    "cron": ("SYSLOG_IDENTIFIER=trivet-cron", "+", "_SYSTEMD_UNIT=trivet-cron.service"),
    "worker": (f"--unit={WORKER}*",),
}
APP_LOG_DIRECTORIES = ("var/log", "log", "logs")
"""Directories where applications write logs, such as Magento's ``system.log`` and ``exception.log``."""


def add_commands(subparsers: Subparsers) -> None:
    logs = subparsers.add_parser("logs", help="print an application log; without a name, list the logs")
    logs.add_argument("name", nargs="?", default="")
    logs.add_argument("--lines", type=int, default=100)
    logs.add_argument("--follow", action="store_true")
    logs.set_defaults(run=run_logs)


def run_logs(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    app_logs = app_log_files(active) if (active := active_instance()) else {}
    if not args.name:
        return {"logs": [*FILES, *JOURNAL, *app_logs]}
    return exec_program(reader_command(args.name, app_logs, args.lines, follow=args.follow))


def reader_command(name: str, app_logs: Mapping[str, Path], lines: int, *, follow: bool) -> list[str]:
    """Build the command that prints a log. Files are followed by name, so rotation does not interrupt it."""
    if name in JOURNAL:
        options = ["--quiet", "--no-pager", "--output=short-iso", "--no-hostname", f"--lines={lines}"]
        return ["journalctl", *options, *(["--follow"] if follow else []), *JOURNAL[name]]
    known = {**app_logs, **FILES}
    if name not in known:
        raise AgentError(f"unknown log {name!r} (available: {', '.join([*FILES, *JOURNAL, *app_logs])})")
    return ["tail", f"--lines={lines}", *(["--follow=name", "--retry"] if follow else []), str(known[name])]


def app_log_files(app: Instance) -> dict[str, Path]:
    return {path.name: path for directory in app_log_directories(app) for path in sorted(directory.glob("*.log"))}


def app_log_directories(app: Instance) -> list[Path]:
    return [path for directory in APP_LOG_DIRECTORIES if (path := app.on_node(directory))]
