# SPDX-License-Identifier: GPL-3.0-or-later
"""The interface of a service's ``collect`` module."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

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
    is_cheap: bool = False
    """Whether ``trivet status`` runs ``full`` every time. Otherwise it uses the healer's cached facts."""
    refresh: Callable[[NodeConfig, Deadline, Any], ServiceFacts] = lambda _config, _deadline, cached: cached
    """Updates the cheap parts of cached facts."""
    members_only: bool = False
    """Whether the service is absent from web nodes."""
