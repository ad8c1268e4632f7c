# SPDX-License-Identifier: GPL-3.0-or-later
"""A shop with one node, and a request to grow it."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from trivet.changes.grow import GrowRequest
from trivet.model import Environment

GATEWAYS = ["10.0.0.21", "10.0.0.22", "10.0.0.23"]
REQUEST = GrowRequest(["10.0.0.12", "c.example=10.0.0.13"], GATEWAYS)


def one_node(inventory: Path, name: str = "shop-1", **overrides: Any) -> Environment:
    """Return the environment without running Ansible."""
    variables = {
        "ansible_host": "10.0.0.11",
        "trivet_node_id": 1,
        "trivet_environment": "shop",
        "trivet_domains": ["shop.example"],
        "trivet_size": "6",
        "trivet_gateway_mode": "direct",
        **overrides,
    }
    return Environment.from_inventory(
        {"trivet_nodes": {"hosts": [name]}, "_meta": {"hostvars": {name: variables}}}, inventory
    )
