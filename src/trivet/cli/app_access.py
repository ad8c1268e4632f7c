# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet ssh`` and ``trivet logs``: the application that serves, from inside."""

from __future__ import annotations

import sys
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api.types import LogLine
from trivet.cli.arguments import Inner, Json, OnlyInner
from trivet.cli.output import Output, output_for
from trivet.text import visible

INCOMPLETE = 1

ApplicationName = Annotated[
    str, typer.Option("--application", metavar="NAME", help="Which one, where the project has several.")
]
NodeName = Annotated[str, typer.Option("--node", metavar="NODE", help="Which node; by default the first that answers.")]


def ssh(
    env: Inner,
    words: Annotated[
        list[str] | None, typer.Argument(metavar="[NODE] [-- COMMAND...]", help="A node, and a command to run.")
    ] = None,
    machine: Annotated[
        bool, typer.Option("--machine", help="Log in to the machine itself, as its administrator.")
    ] = False,
    application: ApplicationName = "",
) -> None:
    """Open a shell in the application that serves, or run a command in it.

    You are its account, in /app, with its variables, mounts and PHP settings, as its crons and hooks are. Code is
    read-only. The exit code is the command's.

    Example: trivet ssh production -- php bin/magento cache:status
    """
    environment = Environment.locate(env)
    names = [item.name for item in environment.description.machines]
    given = list(words or [])
    node = given.pop(0) if given and given[0] in names else ""
    terminal = sys.stdin.isatty() and (not given or sys.stdout.isatty())
    environment.exec(given, node=node, application=application, machine=machine, terminal=terminal)


def relationships(env: OnlyInner, json: Json = False) -> None:
    """Show the services that the application relates to, and where it finds them. Passwords are not shown.

    Example: trivet relationships shop:feature/checkout
    """
    environment = Environment.locate(env)
    output = output_for(json)
    found = environment.relationships()
    if json:
        output.data(found)
        return
    table = Table("relationship", "service", "kind", "host", "port", "path", "account")
    for name, item in found.items():
        told = [str(item[key] or "") for key in ("service", "scheme", "host", "port", "path", "username")]
        table.add_row(name, *told)
    output.print(table)


def logs(
    env: Inner,
    name: Annotated[str, typer.Argument(metavar="[NAME]", help="Which log; without it, list them.")] = "",
    node: Annotated[str, typer.Option("--node", metavar="NODE", help="Of this node alone.")] = "",
    lines: Annotated[int, typer.Option("--lines", "-n", min=0, help="How many of each node, the last ones.")] = 100,
    follow: Annotated[bool, typer.Option("--follow", "-f", help="Go on with every new line, until Ctrl-C.")] = False,
    json: Annotated[bool, typer.Option("--json", help="JSON lines instead of text.")] = False,
) -> None:
    """Show a log of the application, of all nodes in the order of time.

    `access` and `error` are nginx's, `php` is PHP-FPM's, `cron` and `worker` tell what those said. Further ones are the
    files that your application writes into a mount, such as system.log.

    Example: trivet logs production error --follow
    """
    environment = Environment.locate(env)
    output = output_for(json)
    if not name:
        names = environment.log_names()
        if json:
            output.data({"logs": names})
        else:
            output.print("\n".join(names))
        return
    if follow:
        problems = environment.follow_logs(name, lambda line: _show(output, line), node=node, lines=lines)
    else:
        log = environment.logs(name, node=node, lines=lines)
        problems = log.errors
        for line in log.lines:
            _show(output, line)
    for which, problem in problems.items():
        output.event("missing", text=f"{which}: no log {name}: {problem}")
    if problems:
        raise typer.Exit(INCOMPLETE)


def _show(output: Output, line: LogLine) -> None:
    if output.json:
        output.data({"node": line.node, "text": line.text})
    else:
        typer.echo(visible(f"{line.node} | {line.text}"))
