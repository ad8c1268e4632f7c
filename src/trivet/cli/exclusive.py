# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet lock run``: run a program under the environment's lease."""

from __future__ import annotations

from typing import Annotated

import typer

from trivet.api import Environment, run_exclusively
from trivet.cli.arguments import Env
from trivet.cli.output import output_for
from trivet.signals import interrupt_on_termination


def exclusive(
    env: Env,
    command: Annotated[list[str], typer.Argument(metavar="-- COMMAND…", help="Program and arguments.")],
    purpose: Annotated[str, typer.Option(help="Reason, shown when a change is refused.")] = "",
    hands_off: Annotated[bool, typer.Option("--pause-repairs", help="Also pause the agents' repairs.")] = False,
) -> None:
    """Run a program while holding the environment's lease.

    Changes are refused until it exits. The program is stopped if the lease is lost. Exits with the program's code.

    Example: trivet lock run production --purpose "nightly backup" -- /usr/local/bin/backup --full
    """
    output = output_for(False)
    # A program must not outlive the lease that it runs under.
    with interrupt_on_termination():
        code = run_exclusively(
            Environment.load(env).description,
            command,
            purpose or f"running {command[0]}",
            hands_off=hands_off,
            tell=lambda text: output.event("lease", text=text),
        )
    raise typer.Exit(code)
