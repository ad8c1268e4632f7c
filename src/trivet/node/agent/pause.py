# SPDX-License-Identifier: GPL-3.0-or-later
"""``pause`` and ``resume``: suspend automatic repairs on this node. A pause has an owner and an expiry."""

from __future__ import annotations

import argparse
from dataclasses import asdict

from trivet.node.agent.events import EVENTS_DIRECTORY, EventJournal
from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_flag_options, check_expiry
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import PAUSE_DIRECTORY, PAUSE_FLAG


def add_commands(subparsers: Subparsers) -> None:
    pause = add_command(subparsers, "pause", run_pause, "suspend automatic repairs on this node")
    add_flag_options(pause, "who pauses")
    resume = add_command(subparsers, "resume", run_resume, "resume automatic repairs")
    resume.add_argument("--owner", required=True, help="who resumes (recorded)")


def run_pause(args: argparse.Namespace, config: Config) -> Response:
    check_expiry(args.expires)
    flag = FlagFiles(PAUSE_DIRECTORY).set(PAUSE_FLAG, args.owner, args.expires)
    EventJournal(EVENTS_DIRECTORY).append(str(config["name"]), "paused", by=args.owner, expires=flag.expires)
    return {"paused": asdict(flag)}


def run_resume(args: argparse.Namespace, config: Config) -> Response:
    resumed = FlagFiles(PAUSE_DIRECTORY).clear(PAUSE_FLAG)
    if resumed:
        EventJournal(EVENTS_DIRECTORY).append(str(config["name"]), "resumed", by=args.owner)
    return {"resumed": resumed}
