# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for the shared volume."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import NodeContext, ServiceHooks


def heal(context: NodeContext) -> None:
    """Start healing the volume without waiting for the next crawl. The health check reports when it is done."""
    context.try_agent("files", "files", "heal", "--timeout", "0", timeout=90)


HOOKS = ServiceHooks(catch_up=heal)
