# SPDX-License-Identifier: GPL-3.0-or-later
"""``pause`` and ``resume``: suspend automatic repairs on this node. A pause has an owner and an expiry."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from dataclasses import asdict
from typing import Any

from trivet.node.agent.events import EVENTS_DIRECTORY, EventJournal
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import PAUSE_DIRECTORY, PAUSE_FLAG


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    pause = subparsers.add_parser("pause", help="suspend automatic repairs on this node")
    pause.add_argument("--owner", required=True, help="who pauses (recorded)")
    pause.add_argument("--expires", required=True, type=float, metavar="SECONDS", help="time until it expires")
    pause.set_defaults(run=run_pause)
    resume = subparsers.add_parser("resume", help="resume automatic repairs")
    resume.add_argument("--owner", required=True, help="who resumes (recorded)")
    resume.set_defaults(run=run_resume)


def run_pause(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    if args.expires <= 0:
        raise AgentError("--expires must be a positive number of seconds")
    flag = FlagFiles(PAUSE_DIRECTORY).set(PAUSE_FLAG, args.owner, args.expires)
    EventJournal(EVENTS_DIRECTORY).append(str(config["name"]), "paused", by=args.owner, expires=flag.expires)
    return {"paused": asdict(flag)}


def run_resume(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    resumed = FlagFiles(PAUSE_DIRECTORY).clear(PAUSE_FLAG)
    if resumed:
        EventJournal(EVENTS_DIRECTORY).append(str(config["name"]), "resumed", by=args.owner)
    return {"resumed": resumed}
