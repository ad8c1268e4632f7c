# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask this node's HAProxy which rules it applies."""

from __future__ import annotations

from trivet.node.health.collector import Collect
from trivet.node.health.config import HAPROXY_SOCKET, NodeConfig
from trivet.node.health.external import Deadline, unit_state, unix_request
from trivet.node.services.guard.facts import MARKER_QUERY, GuardFacts, parse_marker
from trivet.node.specs.guard import UNIT


def collect(_config: NodeConfig, deadline: Deadline) -> GuardFacts:
    unit = unit_state(f"{UNIT}.service", deadline)
    if not (marker := parse_marker(unix_request(HAPROXY_SOCKET, f"{MARKER_QUERY}\n", deadline))):
        return GuardFacts(unit=unit)
    version, maintenance, *_ = marker.split(":")
    return GuardFacts(version=int(version), maintenance=maintenance == "1", unit=unit)


COLLECT = Collect(facts=GuardFacts, full=collect, members_only=True, is_cheap=True)
