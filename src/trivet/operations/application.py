# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands and logs of the active release."""

from __future__ import annotations

import subprocess
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace

from trivet.errors import InputError
from trivet.machines.app_access.application import connect_to_application, login_command
from trivet.machines.app_access.logs import Record, log_names, stream_logs
from trivet.machines.remote import NodeCommand
from trivet.model import Environment
from trivet.node.services.application.log_entries import Query
from trivet.operations.integration import locate_environment

__all__ = [
    "LogLine",
    "Logs",
    "connect_to_application",
    "follow_logs",
    "follow_query",
    "locate_environment",
    "log_names",
    "log_query",
    "read_logs",
    "read_query",
    "run",
    "shell",
]

DEFAULT_LINES, DEFAULT_LINES_SINCE = 100, 10_000
MAX_PATTERNS, MAX_PATTERN_LENGTH = 20, 200


@dataclass(frozen=True, slots=True)
class LogLine:
    """A line of one node's log.

    Attributes:
        log: The log's name.
        time: Epoch seconds of the line's entry, if it has a timestamp.
    """

    node: str
    text: str
    log: str = field(default="", compare=False)
    time: float | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True)
class Logs:
    """The lines of all nodes, oldest first.

    Attributes:
        errors: Why a node's lines are missing, by node.
        truncated: The logs that have more lines since the requested time than were returned.
    """

    lines: tuple[LogLine, ...]
    errors: dict[str, str]
    truncated: tuple[str, ...] = ()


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


def log_query(names: Sequence[str], lines: int | None, since: float | None, grep: Sequence[str]) -> Query:
    """Validate a query, and apply the default number of lines."""
    if not names:
        raise InputError("no log is selected", "trivet logs ENV")
    if lines is None:
        lines = DEFAULT_LINES if since is None else DEFAULT_LINES_SINCE
    if lines < 0:
        raise InputError("--lines must not be negative")
    if len(grep) > MAX_PATTERNS:
        raise InputError(f"--grep can be given at most {MAX_PATTERNS} times")
    if not all(0 < len(text) <= MAX_PATTERN_LENGTH and "\n" not in text for text in grep):
        raise InputError(f"--grep must be one line of 1 to {MAX_PATTERN_LENGTH} characters")
    return Query(tuple(dict.fromkeys(names)), lines, since, tuple(grep))


def read_logs(environment: Environment, name: str, node: str, lines: int) -> Logs:
    return read_query(environment, Query((name,), lines), node)


def follow_logs(
    environment: Environment, name: str, node: str, lines: int, on_line: Callable[[LogLine], None]
) -> dict[str, str]:
    return follow_query(environment, Query((name,), lines), node, on_line, lambda _node, _error: None)


def read_query(environment: Environment, query: Query, node: str) -> Logs:
    """Merge the lines of all logs and nodes by time. The lines of an entry stay together."""
    lines: list[LogLine] = []
    truncated: set[str] = set()
    errors = _stream(environment, query, node, lines.append, lambda _node, _error: None, truncated.add)
    lines.sort(key=lambda line: (line.time or 0.0, line.node, line.log))
    return Logs(tuple(lines), errors, tuple(sorted(truncated)))


def follow_query(
    environment: Environment,
    query: Query,
    node: str,
    on_line: Callable[[LogLine], None],
    on_error: Callable[[str, str], None],
    on_truncated: Callable[[str], None] = lambda _log: None,
) -> dict[str, str]:
    """Call the functions as lines and errors arrive, never concurrently. Return the errors by node."""
    return _stream(environment, replace(query, follow=True), node, on_line, on_error, on_truncated)


def _stream(
    environment: Environment,
    query: Query,
    node: str,
    on_line: Callable[[LogLine], None],
    on_error: Callable[[str, str], None],
    on_truncated: Callable[[str], None],
) -> dict[str, str]:
    errors: dict[str, str] = {}
    truncated: set[str] = set()

    def receive(source: str, record: Record) -> None:
        if "text" in record:
            on_line(LogLine(source, record["text"], record["log"], record["time"]))
        elif "error" in record:
            error = f"{record['log']}: {record['error']}" if "log" in record else record["error"]
            errors[source] = f"{errors[source]}; {error}" if source in errors else error
            on_error(source, error)
        elif record.get("truncated") and record["log"] not in truncated:
            truncated.add(record["log"])
            on_truncated(record["log"])

    stream_logs(environment, query, node, receive)
    return dict(sorted(errors.items()))
