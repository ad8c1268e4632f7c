# SPDX-License-Identifier: GPL-3.0-or-later
"""Filter that selects the values that are not IP addresses or networks."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable

DOCUMENTATION = r"""
name: no_networks
short_description: Select the values that are not IP addresses or networks
version_added: 0.3.0
author: Trivet
description:
  - Used to validate input. Accepts IPv4 and IPv6.
options:
  _input:
    description: The values to check.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
that: haproxy_cdn_networks | trivet.commerce.no_networks == []
"""

RETURN = r"""
_value:
  description: The invalid values, in their original order.
  type: list
  elements: str
"""


def no_networks(values: Iterable[object]) -> list[str]:
    """Return the values that are not valid addresses or networks."""
    return [value for value in map(str, values) if not _is_network(value)]


def _is_network(value: str) -> bool:
    try:
        ipaddress.ip_network(value)
    except ValueError:
        return False
    # Python accepts any text as an IPv6 zone ID.
    return "%" not in value


class FilterModule:
    def filters(self) -> dict[str, object]:
        return {"no_networks": no_networks}
