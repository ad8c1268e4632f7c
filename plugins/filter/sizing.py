# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Filter that computes service settings from a node's CPU and memory."""

from __future__ import annotations

from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

DOCUMENTATION = r"""
name: sizing
short_description: Compute service settings from a node's CPU and memory
version_added: 0.1.0
author: Trivet (@trivet)
description:
  - Computes every setting that depends on the size of a node. C(docs/sizing.md) explains the formulas.
options:
  _input:
    description:
      - C(cpus) (virtual CPUs) and C(memory_mib) (RAM in MiB) of the node, and C(nodes), the number of service nodes
        (default 3).
      - C(web_nodes), the number of web nodes (default 0), and C(web_only), whether this node is one of them.
    type: dict
    required: true
"""

EXAMPLES = r"""
trivet_sizing: "{{ {'cpus': 2, 'memory_mib': 3840, 'nodes': 3} | trivet.commerce.sizing }}"
"""

RETURN = r"""
_value:
  description: Settings by name, as MiB or counts.
  type: dict
"""


def sizing(node: dict[str, Any]) -> dict[str, int]:
    try:
        return dict(module("trivet.node.specs.sizing").sizing(node))
    except ValueError as error:
        raise AnsibleFilterError(str(error)) from error


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"sizing": sizing}
