# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Lookup for play variables that are set only under a deprecated name."""

from __future__ import annotations

DOCUMENTATION = r"""
name: former_names
author: Trivet (@trivet)
version_added: 0.2.0
short_description: Find variables that are set only under a deprecated name
description:
  - The vars plugin of the same name translates inventory variables. This lookup finds others, such as play variables.
"""

EXAMPLES = r"""
problems: "{{ query('trivet.commerce.former_names') | map(attribute='message') }}"
"""

RETURN = r"""
_raw:
  description: For each variable, its current C(name), its C(value), and a C(message) with both names.
  type: list
  elements: dict
"""

from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module


class LookupModule(LookupBase):
    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[dict[str, Any]]:
        deprecated = module("trivet.node.specs.deprecated")
        variables = variables or {}
        values = deprecated.renamed(variables)
        if not values:
            return []
        # hostvars excludes role defaults, so a current name found there was set by the user.
        host_variables = variables["hostvars"][variables["inventory_hostname"]]
        return [
            {"name": new, "value": values[new], "message": deprecated.fate(old)}
            for old, new in deprecated.RENAMED.items()
            if new in values and new not in host_variables and variables.get(new) != values[new]
        ]
