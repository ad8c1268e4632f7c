# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The variables of a play that have a former name, and that no role would see."""

from __future__ import annotations

DOCUMENTATION = r"""
name: former_names
author: Trivet (@trivet)
version_added: 0.2.0
short_description: Variables that are set under a former name alone
description:
  - The vars plugin of this name takes over what an inventory sets. This finds the rest, such as variables of a play.
"""

EXAMPLES = r"""
problems: "{{ query('trivet.commerce.former_names') | map(attribute='message') }}"
"""

RETURN = r"""
_raw:
  description: For each its new C(name), its C(value), and a C(message) that has both names.
  type: list
  elements: dict
"""

from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module


class LookupModule(LookupBase):
    """Called without terms."""

    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[dict[str, Any]]:
        """Those of this host."""
        former = module("trivet.node.specs.deprecated")
        variables = variables or {}
        values = former.renamed(variables)
        if not values:
            return []
        # These lack the defaults of roles, so a new name among them was set by somebody.
        own = variables["hostvars"][variables["inventory_hostname"]]
        return [
            {"name": new, "value": values[new], "message": former.fate(old)}
            for old, new in former.RENAMED.items()
            if new in values and new not in own and variables.get(new) != values[new]
        ]
