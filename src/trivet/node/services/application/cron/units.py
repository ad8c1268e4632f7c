# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs of crons on this node. Each is a transient unit, which also holds the processes that the run leaves behind."""

from __future__ import annotations

from trivet.node.common.command import run_command
from trivet.node.services.application import hooks
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.schedule import Cron

UNIT = "trivet-cron-"
STOP_SECONDS = 120.0


def unit_of(name: str, minute: int) -> str:
    """The unit of a scheduled run."""
    return f"{UNIT}{name}-{minute}.service"


def start_command(found: Instance, cron: Cron, unit: str) -> list[str]:
    """The command that starts a run, and does not wait for it."""
    settings = [
        "ExitType=cgroup",  # Magento's cron leaves children behind, which are part of the run.
        "OOMPolicy=continue",  # They are independent jobs: the kill of one must not stop the others.
        # Magento's cron starts a dozen processes at once, every minute. Requests must get the CPU before them.
        "Nice=15",
        "CPUWeight=20",
        f"TimeoutStopSec={cron.shutdown_seconds}",
        "StandardOutput=journal",
        "SyslogIdentifier=trivet-cron",
    ]
    words = [hooks.SHELL, "-c", cron.command]
    # systemd remembers the result of a unit only if it has failed.
    return hooks.within(found, unit, cron.timeout_seconds, words, *settings, ways=())


def start(found: Instance, cron: Cron, unit: str) -> None:
    """Start a run."""
    run_command(start_command(found, cron, unit), 60.0)


def exit_code(unit: str) -> int | None:
    """How a run's main process ended; None while it runs."""
    words = ["systemctl", "show", "--property=LoadState,MainPID,ExecMainStatus,ActiveState,Result", unit]
    values = dict(line.split("=", 1) for line in run_command(words, 30.0).stdout.splitlines() if "=" in line)
    if values["LoadState"] == "not-found":
        return 0
    if values["MainPID"] != "0" or values["ActiveState"] == "activating":
        return None
    if values["ActiveState"] == "failed":
        run_command(["systemctl", "reset-failed", unit], 30.0)
    return int(values["ExecMainStatus"]) or int(values["Result"] != "success")


def running() -> list[str]:
    """The units that still have a process."""
    words = ["systemctl", "list-units", "--plain", "--no-legend", "--state=active,activating,deactivating", f"{UNIT}*"]
    return [line.split()[0] for line in run_command(words, 30.0).stdout.splitlines() if line.strip()]


def stop_all() -> list[str]:
    """Stop every run on this node: SIGTERM, and SIGKILL at its limit."""
    units = running()
    if units:
        run_command(["systemctl", "stop", *units], STOP_SECONDS)
    reset_failed()
    return units


def reset_failed() -> None:
    """Unload failed runs. One whose children outlived it stays loaded after they end."""
    run_command(["systemctl", "reset-failed", f"{UNIT}*"], 30.0)
