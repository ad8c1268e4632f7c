# SPDX-License-Identifier: GPL-3.0-or-later
"""Forward commands for branch environments from the controller to the grid machine."""

from __future__ import annotations

import sys

from trivet.api._cli import grid_command


def forward_to_grid(name: str, project: str = "") -> None:
    """Replace this process with the same command on the project's grid machine, over SSH.

    Return if the command must run locally. ``name`` is a branch or ENV.
    """
    command = grid_command(name, project, sys.argv[1:], terminal=sys.stdin.isatty() and sys.stdout.isatty())
    if command is not None:
        command.replace_process()
