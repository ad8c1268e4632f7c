# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node says of the application's releases."""

from __future__ import annotations

from dataclasses import dataclass, field

from trivet.node.health.facts import Flag, ServiceFacts


@dataclass(frozen=True)
class CronStatus:
    """What the scheduler writes every minute. Times are epoch seconds."""

    written_at: float = 0.0
    waiting: dict[str, float] = field(default_factory=dict)
    """Since when a cron has been due while its previous run continues."""
    failures: dict[str, int] = field(default_factory=dict)
    """How many runs of a cron have failed in a row."""


@dataclass(frozen=True, kw_only=True)
class ApplicationFacts(ServiceFacts):
    """Which instance serves on a node, and which one should."""

    NAME = "application"

    current: str | None = None
    """The instance that customers get from this node; None where no release has been deployed."""
    recorded: str | None = None
    """The instance of the environment, as the shared volume has it."""
    asked: bool = False
    """Whether the shared volume was asked."""
    running: tuple[str, ...] = ()
    """Instances whose PHP-FPM runs: two while one takes over from the other."""
    consumers: int = 0
    """How many of Magento's queue consumers run."""
    php_packages: tuple[str, ...] = ()
    """The PHP packages that the instances on this node need, such as ``php8.2-gmp``."""
    crons: CronStatus | None = None
    """None before a scheduler has written it."""
    cron_pause: Flag | None = None
    """The pause of ``trivet cron pause``, while it is in force."""


FACTS = ApplicationFacts
