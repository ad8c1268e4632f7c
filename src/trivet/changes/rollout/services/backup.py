# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for backups."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import NodeContext, ServiceHooks
from trivet.errors import RemoteError

SECONDS = 150.0


def step_aside(on: NodeContext) -> None:
    """Stop a backup running on this node. Another node repeats it and reuses what was already uploaded."""
    try:
        stopped = on.agent("backup", "stop", timeout=SECONDS)["stopped"]
    except RemoteError as error:
        on.tell(f"backup: {error.message}")
        return
    if stopped:
        on.tell("stopped the running backup; another node will take it over")


HOOKS = ServiceHooks(drain=step_aside)
