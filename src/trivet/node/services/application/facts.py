# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts that a node reports about the application."""

from __future__ import annotations

from dataclasses import dataclass, field

from trivet.node.health.facts import Flag, ServiceFacts


@dataclass(frozen=True)
class CronStatus:
    """Status written by the scheduler every minute. Times are epoch seconds."""

    written_at: float = 0.0
    waiting: dict[str, float] = field(default_factory=dict)
    """For each cron blocked by its previous run, the time it became due."""
    failures: dict[str, int] = field(default_factory=dict)
    """Consecutive failed runs, by cron."""


@dataclass(frozen=True, kw_only=True)
class ApplicationFacts(ServiceFacts):
    """The instance that is active on a node, and the one that should be."""

    NAME = "application"

    current: str | None = None
    """The active instance; None before the first deploy."""
    recorded: str | None = None
    """The environment's instance, as recorded on the shared volume."""
    asked: bool = False
    """Whether the shared volume was read."""
    running: tuple[str, ...] = ()
    """Instances whose PHP-FPM is running; two during a deploy."""
    consumers: int = 0
    """Number of running Magento queue consumers."""
    php_packages: tuple[str, ...] = ()
    """The PHP packages that the instances on this node need, such as ``php8.2-gmp``."""
    crons: CronStatus | None = None
    """None before a scheduler has written it."""
    cron_pause: Flag | None = None
    """The current pause set by ``trivet cron pause``, if any."""


FACTS = ApplicationFacts
