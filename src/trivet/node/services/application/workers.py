# SPDX-License-Identifier: GPL-3.0-or-later
"""Application workers: one process per worker on every node, restarted on exit and stopped gracefully."""

from __future__ import annotations

import shutil
from pathlib import Path

from trivet.node.common.command import run_command
from trivet.node.services.application.hooks import SHELL
from trivet.node.services.application.instance import UNITS, Instance, command_line, is_active, namespace, unit_lines
from trivet.node.specs.application import HOME

WORKER = "trivet-worker@"
SCRIPTS = Path("/etc/trivet/workers")
STOP_SECONDS = 120.0


def unit_of(found: Instance, worker: str) -> str:
    return f"{WORKER}{found.name}.{worker}.service"


def start(found: Instance) -> list[str]:
    """Start the workers that are not running and return their names."""
    started = [worker for worker in found.workers if not is_active(unit_of(found, worker))]
    for worker in started:
        _write(found, worker)
    if started:
        run_command(["systemctl", "daemon-reload"], 60.0)
        run_command(["systemctl", "start", *(unit_of(found, worker) for worker in started)], 60.0)
    return started


def stop(found: Instance) -> list[str]:
    """Stop every worker (SIGTERM, then SIGKILL after a timeout) and remove its files. Return the stopped units."""
    pattern = f"{WORKER}{found.name}.*"
    argv = ["systemctl", "list-units", "--plain", "--no-legend", "--all", pattern]
    units = [line.split()[0] for line in run_command(argv, 30.0).stdout.splitlines() if line.strip()]
    if units:
        run_command(["systemctl", "stop", *units], STOP_SECONDS)
    for worker in found.workers:
        shutil.rmtree(UNITS / f"{unit_of(found, worker)}.d", ignore_errors=True)
        (SCRIPTS / f"{found.name}.{worker}").unlink(missing_ok=True)
    return units


def _write(found: Instance, worker: str) -> None:
    """Write a worker's drop-in. The command goes in a script file, so that systemd does not interpret it."""
    SCRIPTS.mkdir(mode=0o755, exist_ok=True)
    script = SCRIPTS / f"{found.name}.{worker}"
    script.write_text(found.workers[worker], encoding="utf-8")
    script.chmod(0o644)
    directory = UNITS / f"{unit_of(found, worker)}.d"
    directory.mkdir(exist_ok=True)
    lines = [
        "[Service]",
        f"User={found.user}",
        f"WorkingDirectory={HOME}",
        f"EnvironmentFile={found.directory}/environment",
        f"ExecStart={SHELL} {script}",
        *unit_lines([*command_line(found), *namespace(found)]),
    ]
    (directory / "worker.conf").write_text("\n".join(lines) + "\n", encoding="utf-8")
