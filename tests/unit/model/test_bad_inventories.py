# SPDX-License-Identifier: GPL-3.0-or-later
"""Any inventory yields either an environment or one clear error."""

from __future__ import annotations

import copy
import json
from pathlib import Path
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from trivet.errors import InputError
from trivet.model import Environment

APPLICATION: dict[str, Any] = {"name": "shop", "health_page": "/up", "secrets": ["key"], "probe": "demo"}
SHARED: dict[str, Any] = {
    "trivet_environment": "shop",
    "trivet_domains": ["shop.example"],
    "trivet_size": "6",
    "trivet_gateway_addresses": ["192.0.2.21", "192.0.2.22", "192.0.2.23"],
    "trivet_application": APPLICATION,
    "database_port": 3307,
    "rabbitmq_enabled": False,
    "files_mount": "/srv/shared",
}
HOSTS = {f"shop-{n}": {**SHARED, "ansible_host": f"192.0.2.1{n}", "trivet_node_id": n} for n in (1, 2, 3)}
GOOD: dict[str, Any] = {"_meta": {"hostvars": HOSTS}, "trivet_nodes": {"hosts": list(HOSTS)}, "trivet_web": {}}
NAMES = [*SHARED, "trivet_projects", "ansible_host", "trivet_node_id", "trivet_address"]
PLAIN = st.none() | st.booleans() | st.integers(-1, 70000) | st.text(max_size=6)
VALUES = st.recursive(
    PLAIN | st.sampled_from(["192.0.2.11", "{{ x }}"]),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=4), inner, max_size=2),
    max_leaves=4,
)


@settings(max_examples=300, deadline=None)
@given(st.dictionaries(st.sampled_from(NAMES), VALUES, min_size=1, max_size=2))
def test_reports_an_invalid_value(wrong: dict[str, Any]) -> None:
    listing = copy.deepcopy(GOOD)
    listing["_meta"]["hostvars"]["shop-2"] |= wrong
    for host in listing["_meta"]["hostvars"].values():
        host |= {name: value for name, value in wrong.items() if name in SHARED}
    try:
        found = Environment.from_inventory(listing, Path("shop"))
    except InputError as error:
        assert error.message and "Traceback" not in error.message
    else:
        assert len(found.nodes) == 3


def test_the_base_inventory_is_valid() -> None:
    assert Environment.from_inventory(json.loads(json.dumps(GOOD)), Path("shop")).name == "shop"
