# SPDX-License-Identifier: GPL-3.0-or-later
"""The filter ``trivet.commerce.no_networks``: those of some words that are no network."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable

DOCUMENTATION = r"""
name: no_networks
short_description: What is neither an IP address nor a network
version_added: 0.2.0
author: Trivet
description:
  - For checks of input. IPv4 and IPv6 are taken.
options:
  _input:
    description: What should be addresses or networks.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
that: haproxy_cdn_networks | trivet.commerce.no_networks == []
"""

RETURN = r"""
_value:
  description: The others.
  type: list
  elements: str
"""


def no_networks(words: Iterable[object]) -> list[str]:
    """In their order."""
    return [word for word in map(str, words) if not _is_network(word)]


def _is_network(word: str) -> bool:
    try:
        ipaddress.ip_network(word)
    except ValueError:
        return False
    # Python takes any text for the zone of an address.
    return "%" not in word


class FilterModule:
    """What Ansible looks for."""

    def filters(self) -> dict[str, object]:
        """The filter by its name."""
        return {"no_networks": no_networks}
