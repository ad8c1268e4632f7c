# SPDX-License-Identifier: GPL-3.0-or-later
"""Limit the running environments to a machine's memory, and choose which to pause first.

An overcommitted machine swaps until it stops responding, which blocks all pushes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping

from trivet.branches.state import INACTIVE, BranchEnvironment

USAGE_RATIO = 0.4
"""Share of its containers' memory limits that an environment uses (``benchmarks/branch.py``, eight with search)."""
RESERVED_MIB = 512
"""Memory reserved for the host: Incus, the router and Git."""
IN_USE_SECONDS = 120.0
"""An environment counts as in use for this long after a request, login or push."""

MemoryEstimator = Callable[[BranchEnvironment], int]
"""Returns the MiB of memory that an environment needs."""


def needed_mib(limits_mib: int) -> int:
    """Estimate an environment's memory use from the sum of its containers' limits."""
    return int(limits_mib * USAGE_RATIO)


def running_on(environments: Iterable[BranchEnvironment], member: str) -> list[BranchEnvironment]:
    """Return the environments that are running or being created on a machine."""
    return [item for item in environments if item.member == member and item.state != INACTIVE and not item.asleep]


def free_mib(total: int, available: int, running: Iterable[BranchEnvironment], needs: MemoryEstimator) -> int:
    """Return the MiB of memory left for another environment.

    ``available`` alone would be too optimistic, because an environment that has just started will still grow.
    """
    return min(available, total - RESERVED_MIB - sum(map(needs, running)))


def idle_first(
    running: Iterable[BranchEnvironment], request_ages: Mapping[str, float], now: float
) -> list[BranchEnvironment]:
    """Return the environments that may be paused, longest idle first.

    Args:
        request_ages: Seconds since each host's last request. A missing host has had no recent request.
    """
    idle_seconds = {item.id: min(now - item.used, request_ages.get(item.host, float("inf"))) for item in running}
    return sorted(
        (item for item in running if idle_seconds[item.id] >= IN_USE_SECONDS),
        key=lambda item: idle_seconds[item.id],
        reverse=True,
    )


def fitting_in_memory(
    environments: Iterable[BranchEnvironment], total: int, needs: MemoryEstimator
) -> list[BranchEnvironment]:
    """Return the most recently used environments that fit in memory at boot, and always at least one.

    Args:
        total: The machine's memory in MiB; 0 if unknown.
    """
    chosen: list[BranchEnvironment] = []
    for item in sorted(environments, key=lambda item: item.used, reverse=True):
        if not total or not chosen or free_mib(total, total, chosen, needs) >= needs(item):
            chosen.append(item)
    return chosen
