# SPDX-License-Identifier: GPL-3.0-or-later
"""The interface of a service's ``collect`` module."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.health.facts import ServiceFacts

Collector = Callable[[NodeConfig, Deadline], ServiceFacts]


@dataclass(frozen=True, kw_only=True)
class Collect:
    """A service's fact collector, with optional cheaper variants."""

    facts: type[ServiceFacts]
    full: Collector
    often: Collector | None = None
    """For frequent checks: skips expensive queries."""
    own: Collector | None = None
    """For the healer: skips whatever depends on other nodes."""
    members_only: bool = False
    """Whether the service is absent from web nodes."""
