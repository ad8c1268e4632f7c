# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet receive``: what the hook of a push runs on the grid machine."""

from __future__ import annotations

import signal
from typing import Annotated

import typer

from trivet.api._cli import receive_from_hook


def receive_push(
    project: Annotated[str, typer.Argument(metavar="PROJECT", help="The project whose repository is pushed to.")],
) -> None:
    """Build and deploy what `git push` brings, before its branch moves. Git's hook runs this on the grid machine.

    Reads the lines of Git's pre-receive hook. Exit code 0: the branch may move, since what it has is live. 1: not.
    """
    # A client that hangs up must not cut a deploy off: it is noticed where it is told something.
    for number in (signal.SIGHUP, signal.SIGPIPE):
        signal.signal(number, signal.SIG_IGN)
    raise typer.Exit(0 if receive_from_hook(project) else 1)
