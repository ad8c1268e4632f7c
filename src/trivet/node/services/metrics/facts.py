# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts that a machine reports about its metrics."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts
from trivet.node.services.metrics.alert_rules import ALERT_RULES, Match


@dataclass(frozen=True, kw_only=True)
class MetricsFacts(ServiceFacts):
    """The result of the recorder's last round. ``error`` refers to the recorder."""

    NAME = "metrics"

    at: float = 0.0
    """Epoch seconds."""
    store_error: str | None = None
    """Why this node's store rejects samples or rule queries. On a web node, why every store rejects samples."""
    export_error: str | None = None
    matches: tuple[Match, ...] = ()

    def firing(self, environment: str) -> Iterator[tuple[Match, str]]:
        commands = {rule.name: rule.command.format(environment=environment) for rule in ALERT_RULES}
        return ((item, commands[item.rule]) for item in self.matches if item.fires and item.rule in commands)


FACTS = MetricsFacts
