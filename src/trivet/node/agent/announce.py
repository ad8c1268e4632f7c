# SPDX-License-Identifier: GPL-3.0-or-later
"""``announce`` and ``withdraw``: declare that a change may make this node return a status other than 200.

Without an announcement, a maintenance page counts as an outage. An announcement has an owner and an expiry.
"""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from dataclasses import asdict
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import ANNOUNCED_DIRECTORY, ANNOUNCED_FLAG


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    announce = subparsers.add_parser("announce", help="allow the application to return a status other than 200")
    announce.add_argument("--owner", required=True, help="the change that announces it (recorded)")
    announce.add_argument("--expires", required=True, type=float, metavar="SECONDS", help="time until it expires")
    announce.set_defaults(run=run_announce)
    withdraw = subparsers.add_parser("withdraw", help="treat a status other than 200 as an outage again")
    withdraw.set_defaults(run=run_withdraw)


def run_announce(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    if args.expires <= 0:
        raise AgentError("--expires must be a positive number of seconds")
    return {"announced": asdict(FlagFiles(ANNOUNCED_DIRECTORY).set(ANNOUNCED_FLAG, args.owner, args.expires))}


def run_withdraw(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    return {"withdrawn": FlagFiles(ANNOUNCED_DIRECTORY).clear(ANNOUNCED_FLAG)}
