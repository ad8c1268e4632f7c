# SPDX-License-Identifier: GPL-3.0-or-later
"""Declare the agent's subcommands."""

from __future__ import annotations

import argparse
from collections.abc import Callable


def add_command(
    commands: argparse._SubParsersAction[argparse.ArgumentParser],
    name: str,
    run: Callable[..., object],
    summary: str,
    *positionals: str,
) -> argparse.ArgumentParser:
    """Add a command that calls ``run(args, config)``, and return its parser for further arguments."""
    parser = commands.add_parser(name, help=summary)
    for positional in positionals:
        parser.add_argument(positional)
    parser.set_defaults(run=run)
    return parser
