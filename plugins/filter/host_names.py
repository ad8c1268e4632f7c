# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Filter that normalizes domains to the host names that browsers send."""

from __future__ import annotations

from typing import Any

from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

DOCUMENTATION = r"""
name: host_names
short_description: Normalize domains to ASCII host names
version_added: 0.2.0
author: Trivet (@trivet)
description:
  - Converts each name to lower case, and internationalized names to Punycode (C(xn--)).
options:
  _input:
    description: The value of C(trivet_domains).
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
domain: "{{ trivet_domains | trivet.commerce.host_names | first }}"
"""

RETURN = r"""
_value:
  description: The names, in the same order.
  type: list
  elements: str
"""


def host_names(domains: list[str]) -> list[str]:
    """Normalize each domain with :func:`trivet.user_input.host`."""
    host = module("trivet.user_input").host
    return [host(str(domain)) for domain in domains]


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"host_names": host_names}
