# SPDX-License-Identifier: GPL-3.0-or-later
"""Declare a service's subcommands of ``trivet-agent``."""

from __future__ import annotations

import argparse
from collections.abc import Callable
from typing import Any, TypeAlias

Subparsers: TypeAlias = "argparse._SubParsersAction[argparse.ArgumentParser]"
Run = Callable[[argparse.Namespace, Any], dict[str, Any]]
"""Runs a subcommand, given its arguments and the content of ``node.json``."""


class Subcommands:
    def __init__(self, subparsers: Subparsers, name: str, help_text: str, dest: str = argparse.SUPPRESS) -> None:
        self._commands = subparsers.add_parser(name, help=help_text).add_subparsers(dest=dest, required=True)

    def add(self, name: str, run: Run, help_text: str, *positional: str) -> argparse.ArgumentParser:
        parser = self._commands.add_parser(name, help=help_text)
        for argument in positional:
            parser.add_argument(argument)
        parser.set_defaults(run=run)
        return parser


def add_seconds(
    parser: argparse.ArgumentParser, option: str, help_text: str | None = None, *, default: float | None = None
) -> None:
    """Add an option for a duration. It is required unless it has a default."""
    parser.add_argument(
        option, type=float, default=default, required=default is None, metavar="SECONDS", help=help_text
    )
