# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect services in a restart loop from the times of systemd's automatic restarts. Pure."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import HostFacts

WINDOW_SECONDS = 180.0
"""Older restarts are ignored. Long enough for two starts of a service that takes a minute to fail."""
MIN_RESTARTS = 2
"""The threshold for a unit that is not active. An active one needs more restarts, because it may have recovered."""
_MIN_RESTARTS_IF_ACTIVE = 3
_TRANSITIONAL_STATES = ("activating", "deactivating", "reloading")
_MIN_STABLE_SECONDS, _MAX_STABLE_SECONDS = 15.0, 60.0


@dataclass(frozen=True)
class Flap:
    """A restart loop."""

    starts: int
    seconds: float
    """Seconds since the first of these starts."""

    def __str__(self) -> str:
        return f"keeps crashing: {self.starts} starts in {self.seconds:.0f} s"


def flapping(host: HostFacts) -> dict[str, Flap]:
    """Return the units in a restart loop, by name. Stopped units are excluded: they are reported as down."""
    return {unit: flap for unit in host.falls if (flap := _flap(host, unit))}


def _flap(host: HostFacts, unit: str) -> Flap | None:
    state = host.units.get(unit, "unknown")
    restarts = sorted(timestamp for timestamp in host.falls[unit] if host.clock - timestamp <= WINDOW_SECONDS)
    if state in _TRANSITIONAL_STATES:
        is_flapping = len(restarts) >= MIN_RESTARTS
    else:
        is_flapping = (
            state == "active" and len(restarts) >= _MIN_RESTARTS_IF_ACTIVE and not _has_recovered(restarts, host.clock)
        )
    return Flap(len(restarts), max(0.0, host.clock - restarts[0])) if is_flapping else None


def _has_recovered(restarts: list[float], now: float) -> bool:
    """Return whether the unit has run for clearly longer than its mean time between crashes."""
    mean_interval = (restarts[-1] - restarts[0]) / (len(restarts) - 1)
    return now - restarts[-1] > min(max(2 * mean_interval, _MIN_STABLE_SECONDS), _MAX_STABLE_SECONDS)


def journal_unit(unit: str) -> str:
    """Return the ``journalctl -u`` argument for a unit. PHP-FPM's unit name includes its version."""
    return "php*-fpm" if unit == "php-fpm" else unit
