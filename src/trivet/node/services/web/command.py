# SPDX-License-Identifier: GPL-3.0-or-later
"""``web …``: control this node's nginx and PHP-FPM."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.health.config import NodeConfig
from trivet.node.services.web.reload import ACTIVE_REQUESTS_SECONDS, reload_php


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "web", "control this node's nginx and PHP-FPM")
    reload = add_command(commands, "reload", run_reload, "reload PHP-FPM while other nodes serve the requests")
    reload.add_argument("units", nargs="+", metavar="UNIT")
    add_seconds(reload, "--wait", "time to wait for active requests", default=ACTIVE_REQUESTS_SECONDS)


def run_reload(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    return reload_php(args.units, NodeConfig.from_mapping(config), args.wait)
