# SPDX-License-Identifier: GPL-3.0-or-later
"""Held backends, listed as flags."""

from __future__ import annotations

from trivet.node.common.flag_files import UNKNOWN_OWNER
from trivet.node.common.listed_flags import Config, FlagKind, ListedFlag
from trivet.node.health.external import OperationDeadline, unit_state
from trivet.node.services.proxy.haproxy import (
    HELD_BY_RUN,
    HOLD_LIMITS,
    SWITCHOVER_BACKEND,
    Runtime,
    parse_stat,
    stat_command,
)

SYSTEMD_SECONDS = 5.0


def list_holds(_config: Config) -> list[ListedFlag]:
    """List the held backends. Their owner is not recorded, because the agent releases overdue holds anyway."""
    if unit_state("haproxy.service", OperationDeadline(SYSTEMD_SECONDS)) in ("inactive", "failed", "masked"):
        return []  # Holds exist only in HAProxy's memory.
    switches = parse_stat(Runtime().ask(stat_command(SWITCHOVER_BACKEND)))
    return [
        ListedFlag(
            kind="hold",
            subject=switch.name,
            owner=UNKNOWN_OWNER,
            what=f"this node's proxy is holding new connections to {switch.name}; "
            f"the agent releases them after {HOLD_LIMITS[switch.name]:.0f} s"
            + (", or once no run holds the lease" if switch.name in HELD_BY_RUN else ""),
        )
        for switch in switches
        if not switch.up
    ]


def undo_hold(backend: str, _config: Config) -> str:
    Runtime().tell(f"set server {SWITCHOVER_BACKEND}/{backend} state ready")
    return "released"


FLAGS = {"hold": FlagKind(list_holds, undo_hold)}
