# SPDX-License-Identifier: GPL-3.0-or-later
"""Prevent draining a Redis primary: the proxies would keep using it, because they have no alternative."""

from __future__ import annotations

from trivet.node.common.drain import Drain
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.services.redis.collect import collect

TIMEOUT_SECONDS = 3.0


def require_no_primary(node: NodeConfig) -> None:
    facts = collect(node, Deadline(TIMEOUT_SECONDS))
    for name, instance in facts.instances.items():
        if instance.role == "master":
            raise AgentError(f"{node.name} is the primary of {name}; run `trivet-agent redis failover {name}` first")


DRAIN = Drain(require_no_primary)
