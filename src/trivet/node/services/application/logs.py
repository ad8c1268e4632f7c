# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent logs`` command: print or follow application logs."""

from __future__ import annotations

import argparse
import json
import os
import select
import sys
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from trivet.node.common.arguments import Subparsers
from trivet.node.common.errors import AgentError
from trivet.node.services.application.instance import Instance, active_instance
from trivet.node.services.application.log_entries import Line, Query
from trivet.node.services.application.log_file import FileLog, open_log
from trivet.node.services.application.log_journal import JournalLog
from trivet.node.services.application.shell import exec_program
from trivet.node.services.application.workers import WORKER
from trivet.node.specs.application import UNIT

FILES: Mapping[str, Path] = {"access": Path("/var/log/nginx/access.log"), "error": Path("/var/log/nginx/error.log")}
_NO_UNIT = "--unit=trivet-none.service"
"""journalctl fails if it has only patterns and none matches, such as before the first worker has run."""
JOURNAL: Mapping[str, Sequence[str]] = {
    "php": (f"--unit={UNIT}*", _NO_UNIT),
    "cron": ("SYSLOG_IDENTIFIER=trivet-cron", "+", "_SYSTEMD_UNIT=trivet-cron.service"),
    "worker": (f"--unit={WORKER}*", _NO_UNIT),
}
APP_LOG_DIRECTORIES = ("var/log", "log", "logs")
"""Directories where applications write logs, such as Magento's ``system.log`` and ``exception.log``."""
POLL_SECONDS = 0.5
NICENESS = 15


def add_commands(subparsers: Subparsers) -> None:
    logs = subparsers.add_parser("logs", help="print an application log; without a name, list the logs")
    logs.add_argument("name", nargs="?", default="")
    logs.add_argument("--lines", type=int, default=100)
    logs.add_argument("--follow", action="store_true")
    logs.add_argument("--query", metavar="JSON", help="filter several logs, and print one JSON object per line")
    logs.set_defaults(run=run_logs)


def run_logs(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    if args.query:
        # Searching a large log must not slow down the shop.
        os.nice(NICENESS)
        print_records(Query(**json.loads(args.query)))
        return {}
    active = active_instance()
    app_logs = app_log_files(active) if active else {}
    if not args.name:
        shared = [name for name, path in app_logs.items() if active and _is_shared(active, path)]
        return {"logs": [*FILES, *JOURNAL, *app_logs], "shared": shared}
    if args.name in app_logs:
        # tail would follow a symlink that the application creates after the check.
        if args.follow:
            _follow_as_text(args.name, args.lines)
            return {}
        os.set_inheritable(handle := open_log(app_logs[args.name]), True)
        app_logs[args.name] = Path(f"/proc/self/fd/{handle}")
    return exec_program(reader_command(args.name, app_logs, args.lines, follow=args.follow))


def _follow_as_text(name: str, count: int) -> None:
    reader = FileLog(partial(_locate, name), Query((name,), count, follow=True), partial(print, file=sys.stderr))
    lines: Iterable[Line] = reader.history().lines()
    while True:
        sys.stdout.writelines(f"{line.text}\n" for line in lines)
        sys.stdout.flush()
        if _wait_for_hangup(POLL_SECONDS):
            return
        lines = reader.new_lines()


def print_records(query: Query) -> None:
    """Print objects with ``log``, and either ``text`` and ``time``, ``error`` or ``truncated``.

    A log that fails does not stop the others. Following ends when standard output is closed.
    """
    errors: dict[str, str] = {}

    def report(name: str, error: str) -> None:
        if errors.get(name) != error:
            errors[name] = error
            print(json.dumps({"log": name, "error": error}), flush=True)

    readers: dict[str, FileLog | JournalLog] = {}
    for name in query.names:
        reader = (
            JournalLog(JOURNAL[name], query)
            if name in JOURNAL
            else FileLog(partial(_locate, name), query, partial(report, name))
        )
        try:
            history = reader.history()
        except (AgentError, OSError) as error:
            report(name, str(error))
            continue
        readers[name] = reader
        lines = history.lines()
        if history.is_truncated and (query.since is not None or len(lines) < query.lines):
            print(json.dumps({"log": name, "truncated": True}))
        _print_lines(name, lines)
    while query.follow and readers and not _wait_for_hangup(POLL_SECONDS):
        for name, reader in readers.items():
            try:
                _print_lines(name, reader.new_lines())
            except (AgentError, OSError) as error:
                report(name, str(error))


def _print_lines(name: str, lines: Iterable[Line]) -> None:
    for line in lines:
        print(json.dumps({"log": name, "time": line.time, "text": line.text}))
    sys.stdout.flush()


def _wait_for_hangup(seconds: float) -> bool:
    """Without a terminal, sshd sends no signal when the client is gone."""
    output = select.poll()
    output.register(sys.stdout, select.POLLERR | select.POLLHUP)
    return bool(output.poll(seconds * 1000))


def _locate(name: str) -> Path | None:
    """Return the path of a log of nginx or of the active instance, if it exists."""
    if name in FILES:
        return FILES[name].parent.resolve() / FILES[name].name
    if "/" in name or not name.endswith(".log"):
        raise AgentError(f"unknown log {name!r}")
    directories = _readable_directories(active) if (active := active_instance()) else []
    return next((directory / name for directory in reversed(directories) if (directory / name).exists()), None)


def _is_shared(app: Instance, path: Path) -> bool:
    return any(mount.shared and path.is_relative_to(os.path.realpath(mount.source)) for mount in app.mounts)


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
    """Return the logs by name. A symlink is omitted, because the agent would read its target as root."""
    paths = (path for directory in _readable_directories(app) for path in sorted(directory.glob("*.log")))
    return {path.name: path for path in paths if not path.is_symlink()}


def _readable_directories(app: Instance) -> list[Path]:
    """Return the real paths of the log directories, omitting those with a symlink below a mount's source."""
    found = []
    for directory in app_log_directories(app):
        # One mount's source can be inside another's, where the application can replace it.
        source = min((mount.source for mount in app.mounts if directory.is_relative_to(mount.source)), key=len)
        expected = Path(os.path.realpath(source)) / directory.relative_to(source)
        if Path(os.path.realpath(directory)) == expected:
            found.append(expected)
    return found


def app_log_directories(app: Instance) -> list[Path]:
    return [path for directory in APP_LOG_DIRECTORIES if (path := app.on_node(directory))]
