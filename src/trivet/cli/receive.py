# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet receive``: the Git pre-receive hook on the grid machine."""

from __future__ import annotations

import signal
from typing import Annotated

import typer

from trivet.api._cli import receive_from_hook


def receive_push(
    project: Annotated[str, typer.Argument(metavar="PROJECT", help="Project that receives the push.")],
) -> None:
    """Build and deploy a pushed commit before its branch is updated.

    Reads the input of Git's pre-receive hook. Exits with 0 if the commit was deployed, and with 1 to reject the push.
    """
    # A client that disconnects must not interrupt a deploy. The next write to it detects the disconnect.
    for number in (signal.SIGHUP, signal.SIGPIPE):
        signal.signal(number, signal.SIG_IGN)
    raise typer.Exit(0 if receive_from_hook(project) else 1)
