# SPDX-License-Identifier: GPL-3.0-or-later
"""The page on moving in names commands that there are, with arguments and options that they take."""

from __future__ import annotations

import re
import shlex
from typing import Any

import typer.main
from pages.places import ROOT

from trivet.cli.main import app


def test_every_command_is_taken_as_it_is_written() -> None:
    lines = re.findall(r"(?m)(?:^|`)trivet ([^`\n]+)", (ROOT / "docs/how-to/move-in.md").read_text())
    assert len(lines) > 30
    root = typer.main.get_command(app)
    for line in lines:
        words = shlex.split(line, comments=True)
        command: Any = root
        while hasattr(command, "commands"):
            command = command.commands[words.pop(0)]
        print(line)
        command.make_context(line, words)
