# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for the shared volume."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import NodeContext, ServiceHooks
from trivet.errors import RemoteError


def heal(context: NodeContext) -> None:
    """Start healing the volume without waiting for the next crawl. The health check reports when it is done."""
    try:
        context.agent("files", "heal", "--timeout", "0", timeout=90)
    except RemoteError as error:
        context.tell(f"files: {error.message}")


HOOKS = ServiceHooks(catch_up=heal)
