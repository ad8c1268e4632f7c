# SPDX-License-Identifier: GPL-3.0-or-later
"""``collect``: gather the facts of all services on this node."""

from __future__ import annotations

import argparse

from trivet.node.agent.priority import low_priority
from trivet.node.common.arguments import Config, Response, Subparsers, add_command
from trivet.node.health.external import EXTENDED_SECONDS, OperationDeadline
from trivet.node.status.collect import COLLECTORS, FREQUENT_COLLECTORS, ROUTINE_COLLECTORS, collect_node


def add_commands(subparsers: Subparsers) -> None:
    command = add_command(subparsers, "collect", run_collect, "print the facts of this node")
    command.add_argument("--without-heal", action="store_true", help="skip the GlusterFS heal report")
    command.add_argument("--extended-timeout", action="store_true", help=f"wait up to {EXTENDED_SECONDS:.0f} s")
    command.add_argument(
        "--for-healer", type=float, metavar="SECONDS", help="repeat the healer's check with this timeout"
    )


def run_collect(args: argparse.Namespace, config: Config) -> Response:
    if args.for_healer:
        return collect_node(config, ROUTINE_COLLECTORS, OperationDeadline(args.for_healer))
    deadline = OperationDeadline(EXTENDED_SECONDS) if args.extended_timeout else None
    # Collection starts about a dozen programs, on every node.
    with low_priority():
        return collect_node(config, FREQUENT_COLLECTORS if args.without_heal else COLLECTORS, deadline)
