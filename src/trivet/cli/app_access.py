# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet ssh``, ``relationships`` and ``logs``: access to the active release."""

from __future__ import annotations

import sys
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api.types import LogLine
from trivet.cli.arguments import ApplicationName, DefaultEnvOrBranch, EnvOrBranch, Json
from trivet.cli.output import Output, table_of
from trivet.text import escape_controls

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
    env: EnvOrBranch,
    name: Annotated[str, typer.Argument(metavar="[NAME]", help="Log name. Omit it to list the logs.")] = "",
    node: Annotated[str, typer.Option(metavar="NODE", help="Only this node.")] = "",
    lines: Annotated[int, typer.Option("--lines", "-n", min=0, help="Number of lines per node.")] = 100,
    follow: Annotated[bool, typer.Option("--follow", "-f", help="Stream new lines.")] = False,
    json: Json = False,
) -> None:
    """Print an application log, merged from all nodes.

    NAME is access or error (nginx), php, cron, worker, or a file in a mount, such as system.log.

    Example: trivet logs production error --follow
    """
    environment = Environment.locate(env)
    output = Output(json)
    if not name:
        names = environment.log_names()
        output.data({"logs": names}, "\n".join(names))
        return
    if follow:
        problems = environment.follow_logs(name, lambda line: _print_line(output, line), node=node, lines=lines)
    else:
        log = environment.logs(name, node=node, lines=lines)
        problems = log.errors
        for line in log.lines:
            _print_line(output, line)
    for node_name, problem in problems.items():
        output.event("missing", text=f"{node_name}: cannot read the log {name}: {problem}")
    if problems:
        raise typer.Exit(INCOMPLETE)


def _print_line(output: Output, line: LogLine) -> None:
    if output.json:
        output.data({"node": line.node, "text": line.text})
    else:
        typer.echo(escape_controls(f"{line.node} | {line.text}"))
