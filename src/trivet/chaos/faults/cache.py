# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for the page cache."""

from __future__ import annotations

from trivet.chaos.faults.kinds import NO_FAILURE, Daemon, Faults
from trivet.node.health.facts import NodeFacts
from trivet.node.services.cache.facts import CacheFacts
from trivet.node.services.proxy.facts import ProxiesFacts
from trivet.node.specs.cache import BACKEND, RELAY_UNIT, VARNISH_UNIT


def serves(facts: NodeFacts) -> bool:
    cache = facts.of(CacheFacts)
    is_used = bool(facts.of(ProxiesFacts).usable_servers(BACKEND.name))
    return is_used and cache.error is None and cache.relay.error is None and cache.current


FAULTS = Faults(
    daemons=(
        Daemon("varnish", "Varnish", f"{VARNISH_UNIT}.service", goal=NO_FAILURE, optional=True),
        Daemon("purge-relay", "purge relay", f"{RELAY_UNIT}.service", goal=NO_FAILURE, optional=True),
    ),
    serves=serves,
)
