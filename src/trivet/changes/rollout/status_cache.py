# SPDX-License-Identifier: GPL-3.0-or-later
"""Health checks during a rollout, cached briefly because each one costs CPU time on every node."""

from __future__ import annotations

import time

from trivet.machines.remote import Nodes, Observation, observe
from trivet.model import Node

STAGGER_SECONDS = 0.3
"""Delay between querying one node and the next, so that a request is slowed on at most one node."""
RECENT_SECONDS = 5.0
"""Maximum age of a cached health check. A fresh one always runs before a node is stopped."""


class StatusCache:
    """Caches the last full health check."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._last: Observation | None = None
        self._started = 0.0

    def look(self, heal_from: Node | None = None, extended_timeout: bool = False) -> Observation:
        """Run a health check. For the arguments, see :func:`trivet.machines.remote.observe`."""
        started = time.monotonic()
        observation = observe(
            self._nodes, pause_seconds=STAGGER_SECONDS, heal_from=heal_from, extended_timeout=extended_timeout
        )
        if heal_from is None:
            self._last, self._started = observation, started
        return observation

    def recent(self) -> Observation:
        if self._last is not None and time.monotonic() - self._started < RECENT_SECONDS:
            return self._last
        return self.look()
