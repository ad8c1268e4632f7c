# SPDX-License-Identifier: GPL-3.0-or-later
"""Draining the gateway makes the health page return 503, which has an effect only behind a balancer."""

from __future__ import annotations

from trivet.node.common.drain import Drain
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.specs.gateway import BALANCER, MODE


def require_balancer(node: NodeConfig) -> None:
    if node.terms[MODE] != BALANCER:
        raise AgentError(
            f"{node.label} has no balancer to drain from: move the addresses that `trivet-agent gateway held` lists"
        )


DRAIN = Drain(require_balancer)
