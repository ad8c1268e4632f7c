# SPDX-License-Identifier: GPL-3.0-or-later
"""A drain of the gateway has the health page answer 503, so it means something only behind a balancer."""

from __future__ import annotations

from trivet.node.common.drain import Drain
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.specs.gateway import BALANCER, MODE


def refuse_addresses(node: NodeConfig) -> None:
    """Refuse to drain a gateway that customers reach by its addresses.

    Raises:
        AgentError: the environment has no balancer.
    """
    if node.terms[MODE] != BALANCER:
        raise AgentError(f"{node.label} has no balancer to leave: move the addresses of `trivet-agent gateway held`")


DRAIN = Drain(refuse_addresses)
