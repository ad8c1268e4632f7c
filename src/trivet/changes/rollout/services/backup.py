# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for backups."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import NodeContext, ServiceHooks

STOP_TIMEOUT_SECONDS = 150.0


def stop_backup(context: NodeContext) -> None:
    """Stop a backup running on this node. Another node repeats it and reuses what was already uploaded."""
    response = context.try_agent("backup", "backup", "stop", timeout=STOP_TIMEOUT_SECONDS)
    if response and response["stopped"]:
        context.tell("stopped the running backup; another node will take it over")


HOOKS = ServiceHooks(drain=stop_backup)
