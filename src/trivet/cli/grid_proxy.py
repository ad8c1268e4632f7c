# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands for branch environments, typed on the controller: the grid machine does them."""

from __future__ import annotations

import sys

from trivet.api._cli import passed_on


def done_there(name: str, project: str = "") -> None:
    """Become this very command on the grid machine of a project, by SSH. Returns where this machine does it itself.

    Args:
        name: of a branch, or ENV.
        project: which one, when the name does not say it.
    """
    command = passed_on(name, project, sys.argv[1:], terminal=sys.stdin.isatty() and sys.stdout.isatty())
    if command is not None:
        command.take_over()
