# SPDX-License-Identifier: GPL-3.0-or-later
"""``session``: run many commands in one process, until standard input is closed.

Starting Python and importing modules takes 0.1 s on an idle core and several times that on a busy one, which held
clients would have to wait. A session is started in advance and preloads the modules that it needs.

Each input line is a command's arguments as a JSON list. The first output line signals readiness. Each further one is
``{"code": …, "answer": {…}}``.
"""

from __future__ import annotations

import argparse
import importlib
import json
import os
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, TextIO

from trivet.node.agent.commands import MODULES, dispatch, named
from trivet.node.agent.priority import low_priority
from trivet.node.common.arguments import Config, Response, Subparsers, add_command

READY = {"session": "ready"}


def add_commands(subparsers: Subparsers) -> None:
    session = add_command(
        subparsers, "session", run_session, "run commands from standard input, one JSON list per line"
    )
    session.add_argument("load", nargs="*", type=named, choices=tuple(MODULES), help="commands to preload")


def run_session(args: argparse.Namespace, _config: Config) -> Response:
    with low_priority():
        for command in args.load:
            importlib.import_module(f"trivet.node.{MODULES[command]}")
    _print_json(READY)
    answered = 0
    with _detach_stdin() as requests:
        for line in requests:
            _print_json(_run_request(line))
            answered += 1
    return {"answered": answered}


def _detach_stdin() -> TextIO:
    """Return standard input, and replace it with /dev/null so that child processes cannot consume requests."""
    descriptor = os.dup(sys.stdin.fileno())
    with Path(os.devnull).open("rb") as null_device:
        os.dup2(null_device.fileno(), sys.stdin.fileno())
    return os.fdopen(descriptor, encoding="utf-8")


def _run_request(line: str) -> dict[str, Any]:
    try:
        argv = json.loads(line)
        if not isinstance(argv, list) or not all(isinstance(word, str) for word in argv):
            raise ValueError("not a list of strings")
        code, response = dispatch(argv)
    except (ValueError, SystemExit) as error:
        return {"code": 2, "answer": {"error": f"invalid command: {line.strip()} ({error})"}}
    except Exception as error:
        # Keep the session alive after any error: the next command may release held clients.
        return {"code": 1, "answer": {"error": f"{type(error).__name__}: {error}"}}
    return {"code": code, "answer": response}


def _print_json(message: Mapping[str, Any]) -> None:
    print(json.dumps(message), flush=True)
