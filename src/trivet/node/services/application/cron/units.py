# SPDX-License-Identifier: GPL-3.0-or-later
"""Run crons as transient systemd units, which also track the processes that a run leaves behind."""

from __future__ import annotations

from trivet.node.common.command import run_command
from trivet.node.services.application import hooks
from trivet.node.services.application.instance import Instance, list_units
from trivet.node.services.application.schedule import Cron

UNIT = "trivet-cron-"
STOP_SECONDS = 120.0


def unit_of(name: str, minute: int) -> str:
    return f"{UNIT}{name}-{minute}.service"


def start_command(instance: Instance, cron: Cron, unit: str) -> list[str]:
    settings = [
        "ExitType=cgroup",  # Magento's cron leaves children behind, which are part of the run.
        "OOMPolicy=continue",  # They are independent jobs: an OOM kill of one must not stop the others.
        # Magento's cron starts a dozen processes at once, every minute. Requests must get the CPU before them.
        "Nice=15",
        "CPUWeight=20",
        f"TimeoutStopSec={cron.shutdown_seconds}",
        "StandardOutput=journal",
        "SyslogIdentifier=trivet-cron",
    ]
    argv = [hooks.SHELL, "-c", cron.command]
    # systemd remembers the result of a unit only if it has failed.
    return hooks.instance_command(instance, unit, cron.timeout_seconds, argv, *settings, run_options=())


def start(instance: Instance, cron: Cron, unit: str) -> None:
    run_command(start_command(instance, cron, unit), 60.0)


def exit_code(unit: str) -> int | None:
    """Return the exit code of a run's main process, or None while it is running."""
    argv = ["systemctl", "show", "--property=LoadState,MainPID,ExecMainStatus,ActiveState,Result", unit]
    values = dict(line.split("=", 1) for line in run_command(argv, 30.0).stdout.splitlines() if "=" in line)
    if values["LoadState"] == "not-found":
        return 0
    if values["MainPID"] != "0" or values["ActiveState"] == "activating":
        return None
    if values["ActiveState"] == "failed":
        run_command(["systemctl", "reset-failed", unit], 30.0)
    return int(values["ExecMainStatus"]) or int(values["Result"] != "success")


def running() -> list[str]:
    """Return the cron units that still have a process."""
    return list_units("--state=active,activating,deactivating", f"{UNIT}*")


def stop_all() -> list[str]:
    """Stop every run on this node with SIGTERM, then SIGKILL after its shutdown timeout."""
    units = running()
    if units:
        run_command(["systemctl", "stop", *units], STOP_SECONDS)
    reset_failed()
    return units


def reset_failed() -> None:
    """Unload failed units. A unit whose children outlived its main process stays loaded after they exit."""
    run_command(["systemctl", "reset-failed", f"{UNIT}*"], 30.0)
