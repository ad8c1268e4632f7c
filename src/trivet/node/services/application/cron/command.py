# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent cron`` commands."""

from __future__ import annotations

import argparse
import time
from collections.abc import Mapping
from functools import partial
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import hooks
from trivet.node.services.application.cron import units
from trivet.node.services.application.cron.scheduler import Scheduler
from trivet.node.services.application.cron.state import CHANGE_PAUSE, OPERATOR_PAUSE, CronState, due_minutes
from trivet.node.services.application.instance import active_instance
from trivet.node.services.application.releases import Store
from trivet.node.services.application.schedule import Cron

LOOKAHEAD_MINUTES = 7 * 24 * 60


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "cron", "manage application crons")
    add = partial(add_command, commands)
    add("serve", run_serve, "run the cron scheduler")
    add("list", run_list, "list the crons and the node that runs them")
    add("run", run_one, "run a cron now and stream its output to standard error", "name")
    pause = add("pause", run_pause, "pause cron scheduling on all nodes")
    pause.add_argument("--owner", required=True)
    add_seconds(pause, "--expires")
    resume = add("resume", run_resume, "resume cron scheduling")
    for parser in (pause, resume):
        parser.add_argument(
            "--operator",
            dest="flag",
            action="store_const",
            const=OPERATOR_PAUSE,
            default=CHANGE_PAUSE,
            help="use the operator's pause, which a deploy does not clear",
        )
    add("stop", run_stop, "stop the crons running on this node")


def run_serve(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    node = NodeConfig.from_mapping(config)
    store = Store(node)
    Scheduler(node.name, CronState(store.directory)).serve(store)
    return {}


def run_list(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """List the crons. ``due`` names those that are waiting or running."""
    state = CronState(Store.of(config).directory)
    crons = active.all_crons if (active := active_instance()) else ()
    now = int(time.time()) // 60
    done, is_paused = state.done(now), state.pauses.get(OPERATOR_PAUSE) is not None
    runs = {cron: state.last_run(cron.name) for cron in crons}
    return {
        "crons": [
            {"name": cron.name, "command": cron.command, "next": next_due(cron, int(time.time()) // 60)}
            for cron in crons
        ],
        "due": [
            cron.name
            for cron, last in runs.items()
            if last.is_running or (not is_paused and due_minutes(cron, max(done, last.minute), now))
        ],
        "node": state.holder(),
        "paused": state.paused_by(),
        "running": units.running(),
    }


def next_due(cron: Cron, now: int) -> int | None:
    """Return a cron's next run time in epoch seconds, or None if it is beyond LOOKAHEAD_MINUTES.

    Args:
        now: minutes since the epoch.
    """
    return next((minute * 60 for minute in range(now + 1, now + LOOKAHEAD_MINUTES) if cron.due(minute)), None)


def run_one(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    active = active_instance()
    cron = next((cron for cron in active.all_crons if cron.name == args.name), None) if active else None
    owner = active.owner(cron) if active and cron else None
    if owner is None or cron is None:
        raise AgentError(f"the application has no cron {args.name}")
    unit = f"{units.UNIT}{cron.name}-by-hand.service"
    argv = hooks.instance_command(owner, unit, cron.timeout_seconds, [hooks.SHELL, "-c", cron.command])
    code, last = hooks.run_streaming(argv, cron.timeout_seconds)
    return {"cron": cron.name, "code": code, "last": last}


def run_pause(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    if args.expires <= 0:
        raise AgentError("--expires must be a positive number of seconds")
    return {"paused": True, "until": _state(config).pauses.set(args.flag, args.owner, args.expires).expires}


def run_resume(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    return {"resumed": _state(config).pauses.clear(args.flag)}


def run_stop(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    return {"stopped": units.stop_all()}


def _state(config: Mapping[str, Any]) -> CronState:
    store = Store.of(config)
    store.ready()
    return CronState(store.directory)
