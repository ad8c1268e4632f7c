# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups in a node's turn: one that is being made there ends, and another node makes it."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import OnTurn, Turn
from trivet.errors import RemoteError

SECONDS = 150.0


def step_aside(on: OnTurn) -> None:
    """End the backup of this node: what the store has of it need not be sent again."""
    try:
        stopped = on.agent("backup", "stop", timeout=SECONDS)["stopped"]
    except RemoteError as error:
        on.tell(f"backup: {error.message}")
        return
    if stopped:
        on.tell("the backup that was made here ends; another node makes it")


TURN = Turn(drain=step_aside)
