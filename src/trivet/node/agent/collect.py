# SPDX-License-Identifier: GPL-3.0-or-later
"""``collect``: gather the facts of all services on this node."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from typing import Any

from trivet.node.agent.priority import low_priority
from trivet.node.status.collect import COLLECTORS, FREQUENT_COLLECTORS, collect_node


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    command = subparsers.add_parser("collect", help="print the facts of this node")
    command.add_argument("--without-heal", action="store_true", help="skip the GlusterFS heal report")
    command.set_defaults(run=run_collect)


def run_collect(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    # Collection starts about a dozen programs, on every node.
    with low_priority():
        return collect_node(config, FREQUENT_COLLECTORS if args.without_heal else COLLECTORS)
