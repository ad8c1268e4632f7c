# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet ssh``, ``relationships`` and ``logs``: access to the active release."""

from __future__ import annotations

import re
import select
import signal
import sys
import threading
import time
from contextlib import suppress
from datetime import UTC, datetime
from typing import Annotated, TextIO

import typer

from trivet.api import Environment
from trivet.api.types import LogLine
from trivet.cli.arguments import ApplicationName, DefaultEnvOrBranch, EnvOrBranch, Json
from trivet.cli.output import Output, table_of
from trivet.errors import InputError
from trivet.text import escape_controls
from trivet.user_input import parse_duration

INCOMPLETE = 1


def ssh(
    env: EnvOrBranch,
    words: Annotated[
        list[str] | None, typer.Argument(metavar="[NODE] [-- COMMAND...]", help="Node, and command to run.")
    ] = None,
    machine: Annotated[bool, typer.Option("--machine", help="Log in to the machine as its administrator.")] = False,
    application: ApplicationName = "",
) -> None:
    """Open a shell or run a command in the active release.

    Runs as the application's user in /app, with its variables, mounts and PHP settings. The code is read-only.

    Example: trivet ssh production -- php bin/magento cache:status
    """
    environment = Environment.locate(env)
    names = [item.name for item in environment.description.machines]
    argv = list(words or [])
    node = argv.pop(0) if argv and argv[0] in names else ""
    terminal = sys.stdin.isatty() and (not argv or sys.stdout.isatty())
    environment.exec(argv, node=node, application=application, machine=machine, terminal=terminal)


def relationships(env: DefaultEnvOrBranch, json: Json = False) -> None:
    """List the application's services and their addresses.

    Example: trivet relationships shop:feature/checkout
    """
    services = Environment.locate(env).relationships()
    keys = ("service", "scheme", "host", "port", "path", "username")
    rows = ((name, *(str(item[key] or "") for key in keys)) for name, item in services.items())
    Output(json).data(services, table_of(("relationship", "service", "scheme", "host", "port", "path", "user"), rows))


def logs(
    context: typer.Context,
    env: EnvOrBranch,
    name: Annotated[str, typer.Argument(metavar="[NAME]", help="Log name. Omit it to list the logs.")] = "",
    more: Annotated[list[str] | None, typer.Argument(metavar="[MORE...]", help="More logs to merge with it.")] = None,
    node: Annotated[str, typer.Option(metavar="NODE", help="Only this node.")] = "",
    lines: Annotated[
        int, typer.Option("--lines", "-n", min=0, help="Number of lines per log and node. With --since: 10000.")
    ] = 100,
    since: Annotated[
        str, typer.Option(metavar="TIME", help="Period such as 15m or 2d, or a UTC time such as '2026-11-30 14:03'.")
    ] = "",
    grep: Annotated[
        list[str] | None, typer.Option(metavar="TEXT", help="Only entries with this literal text, in any case.")
    ] = None,
    follow: Annotated[bool, typer.Option("--follow", "-f", help="Stream new lines.")] = False,
    json: Json = False,
) -> None:
    """Print application logs, merged from all nodes.

    NAME is access or error (nginx), php, cron, worker, or a file in a mount, such as system.log. An entry includes
    its stack trace. Repeat --grep to match any of several texts.

    Example: trivet logs production error exception.log --since 2h --grep checkout --follow
    """
    # Imported here, because `trivet ssh` does not need it.
    from trivet.api import LogReader

    names, start = [name, *(more or [])], _parse_since(since) if since else None
    environment = Environment.locate(env)
    output = Output(json)
    if not name:
        if since or grep or more:
            raise InputError("give the name of a log to filter", f"trivet logs {environment.label}")
        known = environment.log_names()
        output.data({"logs": known}, "\n".join(known))
        return

    def print_line(line: LogLine) -> None:
        if output.json:
            output.data({"node": line.node, "text": line.text, "log": line.log, "time": line.time})
        else:
            typer.echo(escape_controls(f"{line.node}{f' {line.log}' if more else ''} | {line.text}"))

    def print_error(node_name: str, error: str) -> None:
        output.event("missing", text=f"{node_name}: cannot read {'a log' if more else f'the log {name}'}: {error}")

    def print_truncated(log: str) -> None:
        output.event("truncated", log=log, text=f"{log}: older lines are omitted; raise --lines, or add --grep")

    is_default = getattr(context.get_parameter_source("lines"), "name", "") == "DEFAULT"
    reader = LogReader(environment, names, node=node, lines=None if is_default else lines, since=start, grep=grep or ())
    if follow:
        threading.Thread(target=_interrupt_on_hangup, args=(sys.stdout,), daemon=True).start()
        errors = reader.follow(print_line, on_error=print_error, on_truncated=print_truncated)
    else:
        result = reader.read()
        errors = result.errors
        for line in result.lines:
            print_line(line)
        for log in result.truncated:
            print_truncated(log)
        for node_name, error in errors.items():
            print_error(node_name, error)
    if errors:
        raise typer.Exit(INCOMPLETE)


def _interrupt_on_hangup(stream: TextIO) -> None:
    """Act like Ctrl-C once nobody reads the stream.

    Without a terminal, sshd sends no signal when the client is gone, and a filter may never print another line.
    """
    output = select.poll()
    with suppress(OSError, ValueError):  # The stream may have no file descriptor.
        output.register(stream, 0)
        if output.poll()[0][1] & (select.POLLERR | select.POLLHUP):
            signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGINT)


def _parse_since(text: str) -> float:
    """Parse a period or a past time to epoch seconds."""
    if not re.match(r"\d{4}-", text):
        return max(0.0, time.time() - parse_duration(text))
    try:
        parsed = datetime.fromisoformat(text)
    except ValueError as error:
        raise InputError(f"--since {text!r} is not a valid time: use the format '2026-11-30 14:03', in UTC") from error
    start = (parsed if parsed.tzinfo else parsed.replace(tzinfo=UTC)).timestamp()
    if start > time.time():
        raise InputError(f"--since {text!r} is in the future: times are in UTC unless they have an offset")
    return max(0.0, start)
