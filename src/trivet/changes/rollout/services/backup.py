# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups in a node's turn: one that is being made there ends, and another node makes it."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import NodeContext, ServiceHooks
from trivet.errors import RemoteError

SECONDS = 150.0


def step_aside(on: NodeContext) -> None:
    """End the backup of this node: what the store has of it need not be sent again."""
    try:
        stopped = on.agent("backup", "stop", timeout=SECONDS)["stopped"]
    except RemoteError as error:
        on.tell(f"backup: {error.message}")
        return
    if stopped:
        on.tell("the backup that was made here ends; another node makes it")


HOOKS = ServiceHooks(drain=step_aside)
