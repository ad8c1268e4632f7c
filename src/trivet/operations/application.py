# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands and logs of the active release."""

from __future__ import annotations

import re
import subprocess
import tempfile
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from trivet.machines.app_access.application import connect_to_application, login_command
from trivet.machines.app_access.logs import log_names, read_log
from trivet.machines.remote import NodeCommand
from trivet.model import Environment
from trivet.operations.integration import locate_environment

__all__ = [
    "LogLine",
    "Logs",
    "connect_to_application",
    "follow_logs",
    "locate_environment",
    "log_names",
    "read_logs",
    "run",
    "shell",
]

TIMESTAMP = re.compile(r"(\d{4})[-/](\d\d)[-/](\d\d)[T ](\d\d:\d\d:\d\d)")
"""Matches the timestamps of nginx, systemd's journal and Magento."""


@dataclass(frozen=True, slots=True)
class LogLine:
    """A line of one node's log."""

    node: str
    text: str


@dataclass(frozen=True, slots=True)
class Logs:
    """The lines of all nodes, oldest first.

    Attributes:
        errors: Why a node's lines are missing, by node.
    """

    lines: tuple[LogLine, ...]
    errors: dict[str, str]


def shell(
    environment: Environment, argv: Sequence[str], node: str, application: str, *, machine: bool, terminal: bool
) -> NodeCommand:
    """Return the local command that runs ``argv`` in the application, or as root on the machine."""
    if machine:
        return login_command(environment, node, argv, terminal=terminal)
    return connect_to_application(environment, node, application=application).shell(argv, terminal=terminal)


def run(command: NodeCommand) -> subprocess.CompletedProcess[str]:
    """Run a command without input, and capture its output."""
    with tempfile.TemporaryFile() as errors:
        with command.read.running(stdout=subprocess.PIPE, stderr=errors) as process:
            assert process.stdout is not None
            stdout = process.stdout.read()
        errors.seek(0)
        texts = (data.decode(errors="replace") for data in (stdout, errors.read()))
        return subprocess.CompletedProcess(command.words, process.returncode, *texts)


def read_logs(environment: Environment, name: str, node: str, lines: int) -> Logs:
    """Merge the last lines of each node. A line without a timestamp stays after its predecessor."""
    rows: list[tuple[str, LogLine]] = []
    latest: dict[str, str] = {}

    def collect(line: LogLine) -> None:
        if match := TIMESTAMP.search(line.text):
            latest[line.node] = "-".join(match.groups())
        rows.append((latest.get(line.node, ""), line))

    errors = follow_logs(environment, name, node, lines, collect, follow=False)
    rows.sort(key=lambda row: (row[0], row[1].node))
    return Logs(tuple(line for _, line in rows), errors)


def follow_logs(
    environment: Environment,
    name: str,
    node: str,
    lines: int,
    on_line: Callable[[LogLine], None],
    *,
    follow: bool = True,
) -> dict[str, str]:
    """Call ``on_line`` for each line as it arrives, never concurrently. Return the errors by node."""
    lock = threading.Lock()

    def receive(source: str, text: str) -> None:
        with lock:
            on_line(LogLine(source, text))

    return read_log(environment, name, node, lines, follow=follow, on_line=receive)
