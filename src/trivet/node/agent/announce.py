# SPDX-License-Identifier: GPL-3.0-or-later
"""``announce`` and ``withdraw``: declare that a change may make this node return a status other than 200.

Without an announcement, a maintenance page counts as an outage. An announcement has an owner and an expiry.
"""

from __future__ import annotations

import argparse
from dataclasses import asdict

from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_flag_options, check_expiry
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import ANNOUNCED_DIRECTORY, ANNOUNCED_FLAG


def add_commands(subparsers: Subparsers) -> None:
    announce = add_command(
        subparsers, "announce", run_announce, "allow the application to return a status other than 200"
    )
    add_flag_options(announce, "the change that announces it")
    add_command(subparsers, "withdraw", run_withdraw, "treat a status other than 200 as an outage again")


def run_announce(args: argparse.Namespace, _config: Config) -> Response:
    check_expiry(args.expires)
    return {"announced": asdict(FlagFiles(ANNOUNCED_DIRECTORY).set(ANNOUNCED_FLAG, args.owner, args.expires))}


def run_withdraw(_args: argparse.Namespace, _config: Config) -> Response:
    return {"withdrawn": FlagFiles(ANNOUNCED_DIRECTORY).clear(ANNOUNCED_FLAG)}
