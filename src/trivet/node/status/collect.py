# SPDX-License-Identifier: GPL-3.0-or-later
"""Run all collectors on the local node in parallel, with a timeout."""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import asdict
from functools import partial
from typing import Any

from trivet.node.health.collector import Collect, Collector
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning
from trivet.node.health.facts import HostFacts, IdentityFacts, NodeFacts, ServiceFacts
from trivet.node.health.parallel import ASSEMBLY_SECONDS, run_parallel
from trivet.node.services.parts import parts
from trivet.node.specs.registry import SERVICES, enabled_services, immutable_settings, settings_of

TOTAL_SECONDS = 4.5
"""The deadline for all collectors."""

PARTS = {part.facts.NAME: part for part in parts("collect", Collect).values()}
Collectors = Mapping[str, tuple[Collector, type[ServiceFacts]]]
"""The collector and the facts class for each facts name."""
COLLECTORS: Collectors = {name: (part.full, part.facts) for name, part in PARTS.items()}
FREQUENT_COLLECTORS: Collectors = {name: (part.often or part.full, part.facts) for name, part in PARTS.items()}
"""The cheaper collectors, for frequent checks."""
FULL_COLLECTORS: Collectors = {name: (part.own or part.full, part.facts) for name, part in PARTS.items()}
"""The healer's collectors. They cover this node only, so the shop's front page is not requested."""
ROUTINE_COLLECTORS: Collectors = {
    name: (part.own or part.often or part.full, part.facts) for name, part in PARTS.items()
}
"""The same collectors without the GlusterFS heal report."""
MEMBERS_ONLY = tuple(name for name, part in PARTS.items() if part.members_only)
"""The collectors that web nodes skip."""


def refreshing_collectors(cached: NodeFacts) -> Collectors:
    """Return collectors that collect the cheap facts again, and take the others from ``cached``."""

    def refresh(part: Collect, config: NodeConfig, deadline: Deadline) -> ServiceFacts:
        return part.refresh(config, deadline, cached.host if part.facts is HostFacts else cached.of(part.facts))

    return {name: (part.full if part.is_cheap else partial(refresh, part), part.facts) for name, part in PARTS.items()}


def collect_node(
    config: NodeConfig | Mapping[str, Any], collectors: Collectors = COLLECTORS, deadline: Deadline | None = None
) -> dict[str, Any]:
    """Collect this node's facts as JSON data, which ``facts_from_dict`` reads.

    Args:
        config: The content of ``/etc/trivet/node.json``.
        deadline: By default, ``TOTAL_SECONDS`` from now.

    Raises:
        ValueError: The configuration is invalid. A failing service never raises.
    """
    node = config if isinstance(config, NodeConfig) else NodeConfig.from_mapping(config)
    started = time.monotonic()
    deadline = deadline or Deadline(TOTAL_SECONDS)
    absent = {*SERVICES} - {*enabled_services(node.terms)} | ({*MEMBERS_ONLY} if node.web_only else set())
    wanted = {name: collectors[name] for name in collectors if name not in absent}
    calls = {name: partial(collector, node, deadline) for name, (collector, _) in wanted.items()}
    # Wait slightly longer, so that a collector whose last query hits the deadline can return partial results.
    results = run_parallel(calls, deadline.left() + ASSEMBLY_SECONDS)
    gathered = {name: asdict(facts_or_error(results[name], kind)) for name, (_, kind) in wanted.items()}
    seconds = round(time.monotonic() - started, 3)
    identity = IdentityFacts(
        environment=node.environment,
        node_id=node.node_id,
        address=node.address,
        gateways=node.gateways,
        settings=immutable_settings(settings_of(node.terms)),
    )
    return {"node": node.name, "address": node.address, "seconds": seconds, "identity": asdict(identity), **gathered}


def facts_or_error(result: ServiceFacts | NoAnswer, kind: type[ServiceFacts]) -> ServiceFacts:
    if isinstance(result, NoAnswer):
        return kind(error=str(result), down=isinstance(result, NotRunning))
    return result
