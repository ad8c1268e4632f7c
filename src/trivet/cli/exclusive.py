# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet lock run``: a program of the operator's under the environment's lease."""

from __future__ import annotations

from typing import Annotated

import typer

from trivet.api import Environment, run_exclusively
from trivet.cli.arguments import Env
from trivet.cli.output import output_for
from trivet.signals import ended_by_signals


def exclusive(
    env: Env,
    command: Annotated[list[str], typer.Argument(metavar="-- COMMAND…", help="The program and its arguments.")],
    purpose: Annotated[str, typer.Option(help="What for. Shown to whoever is refused meanwhile.")] = "",
    hands_off: Annotated[
        bool, typer.Option("--hands-off", help="Stop the agents' repairs too: for a program that works on the nodes.")
    ] = False,
) -> None:
    """Run a program, such as a backup, while nothing changes the environment.

    Refuses to start while a change runs; refuses every change until the program ends. The agents go on repairing,
    unless you say --hands-off. The program ends with the lease, with Ctrl-C, SIGTERM, or your terminal.
    Exit code: the program's; 2 when it was refused or lost the lease, 130 when a signal ended it.

    Example: trivet lock run production --purpose "nightly backup" -- /usr/local/bin/backup --full
    """
    output = output_for(False)
    # A program must not outlive the lease that it runs under.
    with ended_by_signals():
        code = run_exclusively(
            Environment.load(env).description,
            command,
            purpose or f"running {command[0]}",
            hands_off=hands_off,
            tell=lambda text: output.event("lease", text=text),
        )
    raise typer.Exit(code)
