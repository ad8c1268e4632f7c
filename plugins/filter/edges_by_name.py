# SPDX-License-Identifier: GPL-3.0-or-later
"""Filter that groups edge addresses by DNS name."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

DOCUMENTATION = r"""
name: edges_by_name
short_description: Group edge addresses by their edge_names
version_added: 0.3.0
author: Trivet
description:
  - An edge's address is its C(edge_address), or else its Ansible host. The values are not validated.
options:
  _input:
    description: The host variables of each edge.
    type: list
    elements: dict
    required: true
"""

EXAMPLES = r"""
edges: "{{ groups['trivet_edge'] | map('extract', hostvars) | trivet.commerce.edges_by_name }}"
"""

RETURN = r"""
_value:
  description: A list of addresses for each name.
  type: dict
"""


def edges_by_name(edges: Iterable[Mapping[str, Any]]) -> dict[str, list[str]]:
    """Return the addresses for each name. ``edge_names`` may be a list or a single name."""
    host = module("trivet.user_input").host
    addresses: dict[str, list[str]] = {}
    for edge in edges:
        address = str(edge.get("edge_address") or edge.get("ansible_host") or edge["inventory_hostname"])
        names = edge.get("edge_names") or []
        for name in dict.fromkeys(host(str(name)) for name in (names if isinstance(names, list) else [names])):
            addresses.setdefault(name, []).append(address)
    return addresses


class FilterModule:
    def filters(self) -> dict[str, object]:
        return {"edges_by_name": edges_by_name}
