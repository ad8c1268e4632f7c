# SPDX-License-Identifier: GPL-3.0-or-later
"""Declare the agent's commands and their shared options."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Mapping
from typing import Any, TypeAlias

from trivet.node.common.errors import AgentError

Subparsers: TypeAlias = "argparse._SubParsersAction[argparse.ArgumentParser]"
Config = Mapping[str, Any]
"""The content of ``node.json``."""
Response = dict[str, Any]
Run = Callable[[argparse.Namespace, Any], object]


def add_command(
    subparsers: Subparsers, name: str, run: Run, summary: str, *positionals: str
) -> argparse.ArgumentParser:
    parser = subparsers.add_parser(name, help=summary)
    for positional in positionals:
        parser.add_argument(positional)
    parser.set_defaults(run=run)
    return parser


def add_group(subparsers: Subparsers, name: str, summary: str) -> Subparsers:
    return subparsers.add_parser(name, help=summary).add_subparsers(required=True)


def add_seconds(
    parser: argparse.ArgumentParser, option: str, summary: str | None = None, *, default: float | None = None
) -> None:
    """Add an option for a duration. It is required unless it has a default."""
    parser.add_argument(option, type=float, default=default, required=default is None, metavar="SECONDS", help=summary)


def add_flag_options(parser: argparse.ArgumentParser, owner: str, expires: str = "time until it expires") -> None:
    """Add ``--owner`` and ``--expires`` with these help texts."""
    parser.add_argument("--owner", required=True, help=f"{owner} (recorded)")
    add_seconds(parser, "--expires", expires)


def check_expiry(seconds: float) -> None:
    if seconds <= 0:
        raise AgentError("--expires must be a positive number of seconds")
