# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the previous instance running for some minutes, so that a rollback finds its code compiled in OPcache."""

from __future__ import annotations

import contextlib
import os
import signal
from collections.abc import Collection, Sequence
from pathlib import Path

from trivet.node.common import standby
from trivet.node.common.atomic import replace_file
from trivet.node.common.command import PROGRAM, run_command, transient
from trivet.node.common.errors import AgentError
from trivet.node.services.application import instance
from trivet.node.services.application.instance import STOP_SECONDS, Instance
from trivet.node.specs.application import STANDBY_MINUTES

TIMER = "trivet-standby"
SYSTEMD_SECONDS = 30.0


def begin(instances: Sequence[Instance]) -> None:
    """Put running instances that get no more requests on standby."""
    units = [app.unit for app in instances]
    replace_file(standby.FILE, "".join(f"{unit}\n" for unit in units), 0o644, sync=False)
    options = ["--collect", f"--unit={TIMER}-{os.getpid()}", f"--on-active={STANDBY_MINUTES}min"]
    run_command(transient(options, PROGRAM, "release", "end-standby"), SYSTEMD_SECONDS)
    for unit in units:
        _replace_workers(unit)


def end(needed: Collection[Instance] = ()) -> list[str]:
    """Stop the units on standby, except those of the active and the ``needed`` instances, and return them."""
    if not (units := standby.standby_units()):
        return []
    active = instance.active_instance()
    stopped = sorted(units - {app.unit for app in (*needed, *(active.together if active else ()))})
    run_command(["systemctl", "stop", f"{TIMER}-*.timer", *stopped], STOP_SECONDS)
    standby.FILE.unlink(missing_ok=True)
    return stopped


def _replace_workers(unit: str) -> None:
    """Free the workers' memory and connections. The master starts new ones, and keeps OPcache."""
    with contextlib.suppress(OSError, AgentError):
        master = run_command(
            ["systemctl", "show", "--property=MainPID", "--value", unit], SYSTEMD_SECONDS
        ).stdout.strip()
        workers = Path(f"/proc/{master}/task/{master}/children").read_text(encoding="utf-8").split()
        for pid in workers:
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGQUIT)
