# SPDX-License-Identifier: GPL-3.0-or-later
"""The shared files in a node's turn: what it missed is healed before it is used."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import NodeContext, ServiceHooks
from trivet.errors import RemoteError


def heal(on: NodeContext) -> None:
    """Heal the volume now instead of at its next crawl; the verdict says when nothing is left."""
    try:
        on.agent("files", "heal", "--timeout", "0", timeout=90)
    except RemoteError as error:
        on.tell(f"files: {error.message}")


HOOKS = ServiceHooks(catch_up=heal)
