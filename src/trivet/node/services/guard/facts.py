# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about the rules that a node's HAProxy applies."""

from __future__ import annotations

import re
from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts
from trivet.node.specs.guard import DIRECTORY

MARKER = "applied"
"""An entry of the map ``settings``: the version of the rules, 1 during maintenance, and a hash of all inputs."""
MARKER_QUERY = f"get map {DIRECTORY.default}/settings.map {MARKER}"


def parse_marker(response: str) -> str:
    match = re.search(r'\bvalue="(\d+:[01]:[\w:]+)"', response)
    return match[1] if match else ""


@dataclass(frozen=True, kw_only=True)
class GuardFacts(ServiceFacts):
    NAME = "guard"

    version: int | None = None
    """None if HAProxy has no rule set."""
    maintenance: bool = False
    unit: str = "unknown"


FACTS = GuardFacts
