# SPDX-License-Identifier: GPL-3.0-or-later
"""The interface of a service's ``drain`` module."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from trivet.node.health.config import NodeConfig


@dataclass(frozen=True)
class Drain:
    """A service's precondition for being drained."""

    refuse: Callable[[NodeConfig], None]
    """Raises ``AgentError``, naming the command to run first, if the service cannot be drained now."""
