# SPDX-License-Identifier: GPL-3.0-or-later
"""What a machine says of its metrics."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts
from trivet.node.services.metrics.alert_rules import ALERT_RULES, Match


@dataclass(frozen=True, kw_only=True)
class MetricsFacts(ServiceFacts):
    """The recorder's last round. ``error`` is the recorder's."""

    NAME = "metrics"

    at: float = 0.0
    """Epoch seconds."""
    store_error: str | None = None
    """Why this node's own store takes no samples or answers no rule; on a web node, why no store takes any."""
    export_error: str | None = None
    matches: tuple[Match, ...] = ()

    def firing(self, environment: str) -> Iterator[tuple[Match, str]]:
        """The rules that fire, each with its next command."""
        commands = {rule.name: rule.command.format(environment=environment) for rule in ALERT_RULES}
        return ((item, commands[item.rule]) for item in self.matches if item.fires and item.rule in commands)


FACTS = MetricsFacts
