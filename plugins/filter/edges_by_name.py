# SPDX-License-Identifier: GPL-3.0-or-later
"""The filter ``trivet.commerce.edges_by_name``: the variables of edges → their addresses by their names in the DNS."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

DOCUMENTATION = r"""
name: edges_by_name
short_description: The addresses of edges, by their edge_names
version_added: 0.2.0
author: Trivet
description:
  - An edge's address is its C(edge_address), else where Ansible reaches it. Nothing is checked here.
options:
  _input:
    description: The variables of each edge.
    type: list
    elements: dict
    required: true
"""

EXAMPLES = r"""
edges: "{{ groups['trivet_edge'] | map('extract', hostvars) | trivet.commerce.edges_by_name }}"
"""

RETURN = r"""
_value:
  description: A list of addresses by each name.
  type: dict
"""


def edges_by_name(edges: Iterable[Mapping[str, Any]]) -> dict[str, list[str]]:
    """One name may stand without a list."""
    host = module("trivet.user_input").host
    found: dict[str, list[str]] = {}
    for edge in edges:
        address = str(edge.get("edge_address") or edge.get("ansible_host") or edge["inventory_hostname"])
        names = edge.get("edge_names") or []
        for name in dict.fromkeys(host(str(name)) for name in (names if isinstance(names, list) else [names])):
            found.setdefault(name, []).append(address)
    return found


class FilterModule:
    """What Ansible looks for."""

    def filters(self) -> dict[str, object]:
        """The filter by its name."""
        return {"edges_by_name": edges_by_name}
