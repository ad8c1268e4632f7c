# SPDX-License-Identifier: GPL-3.0-or-later
"""``web …``: control this node's nginx and PHP-FPM."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from typing import Any

from trivet.node.health.config import NodeConfig
from trivet.node.services.web.reload import ACTIVE_REQUESTS_SECONDS, reload_php


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    commands = subparsers.add_parser("web", help="control this node's nginx and PHP-FPM").add_subparsers(required=True)
    reload = commands.add_parser("reload", help="reload PHP-FPM while other nodes serve the requests")
    reload.add_argument("units", nargs="+", metavar="UNIT")
    reload.add_argument(
        "--wait",
        type=float,
        default=ACTIVE_REQUESTS_SECONDS,
        metavar="SECONDS",
        help="time to wait for active requests",
    )
    reload.set_defaults(run=run_reload)


def run_reload(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    return reload_php(args.units, NodeConfig.from_mapping(config), args.wait)
