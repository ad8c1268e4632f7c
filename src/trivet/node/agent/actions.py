# SPDX-License-Identifier: GPL-3.0-or-later
"""Run repair actions. Each returns a short description of what it did, or raises ``AgentError``.

Starts do not block, because a member's state transfer may take an hour. Work that needs much memory or must outlive
the agent (position recovery, bootstrap) runs in a transient unit.
"""

from __future__ import annotations

import argparse
import contextlib
import re
from collections.abc import Sequence
from pathlib import Path

from trivet.node.agent.events import EVENTS_DIRECTORY, EventJournal
from trivet.node.agent.symptoms import REPAIRS
from trivet.node.common.arguments import Config, Response, Subparsers, add_command
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.repair import RepairFunction
from trivet.node.common.symptom import KILL, START, RepairAction
from trivet.node.common.wait import attempts
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import instance
from trivet.node.specs.application import UNIT

SYSTEMD_SECONDS = 60.0
ACTIVE_TIMEOUT_SECONDS = 100.0
"""How long to wait for a restarted unit, so that the next node does not restart its unit at the same time."""
POLL_SECONDS = 1.0
KILL_MAIN_ONLY = ("glusterd",)
"""Units of which only the main process is killed: bricks must outlive the management daemon."""
ENABLED_UNITS = Path("/etc/systemd/system/multi-user.target.wants")
INSTALLED_UNITS = Path("/usr/lib/systemd/system")
PHP_FPM = "php-fpm"


def add_commands(subparsers: Subparsers) -> None:
    repair = add_command(subparsers, "repair", run_repair, "run one repair action on behalf of an operator")
    repair.add_argument("kind", choices=tuple(ACTIONS))
    repair.add_argument("arguments", nargs="*")
    repair.add_argument("--owner", required=True, help="who requests the repair (recorded)")


def run_repair(args: argparse.Namespace, config: Config) -> Response:
    node = NodeConfig.from_mapping(config)
    summary = perform(RepairAction(args.kind, tuple(args.arguments)), node, config)
    EventJournal(EVENTS_DIRECTORY).append(node.name, "repaired", text=summary, by=args.owner)
    return {"node": node.name, "did": summary}


def perform(remedy: RepairAction, config: NodeConfig, data: Config) -> str:
    return ACTIONS[remedy.kind](remedy.arguments, config, data)


def full_unit_name(unit: str) -> str:
    """Return the full unit name. For PHP-FPM it is the active instance's unit, or the versioned one.

    After a PHP upgrade two versions are installed. The enabled one is used, or the newest if none is enabled.
    """
    if unit != PHP_FPM:
        return f"{unit}.service"
    if (name := instance.current()) is not None:
        return f"{UNIT}{name}.service"
    for directory in (ENABLED_UNITS, INSTALLED_UNITS):
        if unit_names := [path.name for path in directory.glob("php*-fpm.service")]:
            return max(unit_names, key=lambda name: [int(number) for number in re.findall(r"\d+", name)])
    raise AgentError("PHP-FPM is not installed on this machine")


def _systemctl(action: str, *words: str) -> None:
    run_command(["systemctl", action, *words], SYSTEMD_SECONDS)


def _start(units: Sequence[str], _config: NodeConfig, _data: Config) -> str:
    names = [full_unit_name(unit) for unit in units]
    for name in names:
        # Reset systemd's start limit: the agent limits the attempts now. This fails for a unit that systemd has
        # unloaded, such as a stopped and disabled one.
        with contextlib.suppress(AgentError):
            _systemctl("reset-failed", name)
    _systemctl("start", "--no-block", *names)
    return f"started {', '.join(names)}"


def _kill(units: Sequence[str], _config: NodeConfig, _data: Config) -> str:
    """Kill and restart hung units. A stopped process ignores SIGTERM, and MariaDB's unit never sends SIGKILL."""
    for unit in units:
        kill_target = "main" if unit in KILL_MAIN_ONLY else "all"
        # The process may have exited already.
        with contextlib.suppress(AgentError):
            _systemctl("kill", "--signal=SIGKILL", f"--kill-whom={kill_target}", full_unit_name(unit))
    names = [full_unit_name(unit) for unit in units]
    _systemctl("restart", "--no-block", *names)
    return f"killed {', '.join(units)}; restarted {', '.join(names)}; {_wait_active(names)}"


def _wait_active(names: Sequence[str]) -> str:
    for _ in attempts(ACTIVE_TIMEOUT_SECONDS, POLL_SECONDS):
        with contextlib.suppress(AgentError):
            _systemctl("is-active", "--quiet", *names)
            return "active again"
    return f"not active yet after {ACTIVE_TIMEOUT_SECONDS:.0f} s"


ACTIONS: dict[str, RepairFunction] = {
    START: _start,
    KILL: _kill,
    **{name: act for repair in REPAIRS.values() for name, act in repair.acts.items()},
}
