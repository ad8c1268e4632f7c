# SPDX-License-Identifier: GPL-3.0-or-later
"""``web …``: this node's nginx and PHP-FPM."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from typing import Any

from trivet.node.health.config import NodeConfig
from trivet.node.services.web.reload import QUIET_SECONDS, reload_php


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``web …`` to the agent's command line."""
    commands = subparsers.add_parser("web", help="this node's nginx and PHP-FPM").add_subparsers(required=True)
    reload = commands.add_parser("reload", help="reload PHP-FPM while other nodes take the requests")
    reload.add_argument("units", nargs="+", metavar="UNIT")
    reload.add_argument(
        "--wait", type=float, default=QUIET_SECONDS, metavar="SECONDS", help="for requests under way, at most so long"
    )
    reload.set_defaults(run=run_reload)


def run_reload(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Reload it; nothing where it does not run."""
    return reload_php(args.units, NodeConfig.from_mapping(config), args.wait)
