# SPDX-License-Identifier: GPL-3.0-or-later
"""Application workers: one process per worker on every node, restarted on exit and stopped gracefully."""

from __future__ import annotations

import shutil
from pathlib import Path

from trivet.node.common.atomic import replace_file
from trivet.node.common.command import run_command
from trivet.node.services.application.hooks import SHELL
from trivet.node.services.application.instance import (
    UNITS,
    Instance,
    is_active,
    list_units,
    mount_settings,
    php_cli_settings,
    unit_lines,
)
from trivet.node.specs.application import HOME

WORKER = "trivet-worker@"
SCRIPTS = Path("/etc/trivet/workers")
STOP_SECONDS = 120.0


def unit_of(instance: Instance, worker: str) -> str:
    return f"{WORKER}{instance.name}.{worker}.service"


def start(instance: Instance) -> list[str]:
    started = [worker for worker in instance.workers if not is_active(unit_of(instance, worker))]
    for worker in started:
        _write(instance, worker)
    if started:
        run_command(["systemctl", "daemon-reload"], 60.0)
        run_command(["systemctl", "start", *(unit_of(instance, worker) for worker in started)], 60.0)
    return started


def stop(instance: Instance) -> list[str]:
    """Stop every worker (SIGTERM, then SIGKILL after a timeout) and remove its files. Return the stopped units."""
    units = list_units("--all", f"{WORKER}{instance.name}.*")
    if units:
        run_command(["systemctl", "stop", *units], STOP_SECONDS)
    for worker in instance.workers:
        shutil.rmtree(UNITS / f"{unit_of(instance, worker)}.d", ignore_errors=True)
        (SCRIPTS / f"{instance.name}.{worker}").unlink(missing_ok=True)
    return units


def _write(instance: Instance, worker: str) -> None:
    """Write a worker's drop-in. The command goes in a script file, so that systemd does not interpret it."""
    SCRIPTS.mkdir(mode=0o755, exist_ok=True)
    script = SCRIPTS / f"{instance.name}.{worker}"
    replace_file(script, instance.workers[worker], 0o644)
    directory = UNITS / f"{unit_of(instance, worker)}.d"
    directory.mkdir(exist_ok=True)
    lines = [
        "[Service]",
        f"User={instance.user}",
        f"WorkingDirectory={HOME}",
        f"EnvironmentFile={instance.directory}/environment",
        f"ExecStart={SHELL} {script}",
        *unit_lines([*php_cli_settings(instance), *mount_settings(instance)]),
    ]
    replace_file(directory / "worker.conf", "\n".join(lines) + "\n")
