# SPDX-License-Identifier: GPL-3.0-or-later
"""How many environments the memory of a machine is enough for, and which of them sleeps first.

With more than that it swaps, and hangs for everybody: nobody can push any more.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress

from trivet.branches import router
from trivet.branches.grid_hosts import Members
from trivet.branches.state import INACTIVE, BranchEnvironment, Registry
from trivet.errors import InputError, TrivetError

SHARE = 0.4
"""What an environment uses of the limits of its containers (``benchmarks/branch.py``, eight with a search engine)."""
RESERVED_MIB = 512
"""For the machine itself: Incus, the router, Git."""
QUIET_SECONDS = 120.0
"""Who was asked for, entered or pushed to since then is in use."""

Needs = Callable[[BranchEnvironment], int]
"""MiB that an environment needs."""


def needed_mib(limits_mib: int) -> int:
    """What an environment needs, by the limits of its containers together."""
    return int(limits_mib * SHARE)


def awake_on(environments: Iterable[BranchEnvironment], member: str) -> list[BranchEnvironment]:
    """Those whose containers run on a machine, or are being made there."""
    return [item for item in environments if item.member == member and item.state != INACTIVE and not item.asleep]


def free_mib(total: int, available: int, awake: Iterable[BranchEnvironment], needs: Needs) -> int:
    """Memory that is left for another environment.

    Args:
        total: MiB of the machine.
        available: MiB that nobody uses now. One that has just begun will use more.
    """
    return min(available, total - RESERVED_MIB - sum(map(needs, awake)))


def idle_first(awake: Iterable[BranchEnvironment], asked: Mapping[str, float], now: float) -> list[BranchEnvironment]:
    """Those that may sleep for others, the one first that nobody has used for the longest time.

    Args:
        asked: seconds since hosts were asked for; a host that is not there was not for longer than all others.
        now: epoch seconds.
    """
    quiet = {item.id: min(now - item.used, asked.get(item.host, float("inf"))) for item in awake}
    return sorted(
        (item for item in awake if quiet[item.id] >= QUIET_SECONDS), key=lambda item: quiet[item.id], reverse=True
    )


def fitting(environments: Iterable[BranchEnvironment], total: int, needs: Needs) -> list[BranchEnvironment]:
    """Those that a machine has memory for when it starts: the ones that were used last, and one in any case.

    Args:
        total: MiB of the machine; 0 when it does not say.
    """
    chosen: list[BranchEnvironment] = []
    for item in sorted(environments, key=lambda item: item.used, reverse=True):
        if not total or not chosen or free_mib(total, total, chosen, needs) >= needs(item):
            chosen.append(item)
    return chosen


class Memory:
    """The memory of the machines that environments live on.

    Args:
        rest: has an environment sleep unless somebody is at it or it has something to do; whether it sleeps.
        needs: of an environment.
    """

    def __init__(
        self, registry: Registry, members: Members, rest: Callable[[BranchEnvironment], bool], needs: Needs
    ) -> None:
        self._registry = registry
        self._members = members
        self._rest = rest
        self._needs = needs

    def free(self, member: str, needed: int, say: Callable[[str], None], own: str) -> None:
        """Have memory for an environment: as many sleep as it takes, but none that is in use.

        One alone may have a machine that is too small. One that does not say what it has is taken as it is.

        Args:
            needed: MiB.
            own: id of the environment, of which a killed command may have left some.

        Raises:
            InputError: naming those that are in use.
        """
        tried: set[str] = set()
        while awake := [item for item in awake_on(self._registry.list(), member) if item.id != own]:
            total, available = self._members.memory(member)
            left = free_mib(total, available, awake, self._needs)
            if left >= needed or not total:
                return
            idle = idle_first(awake, router.asked_ago(), time.time())
            item = next((item for item in idle if item.id not in tried), None)
            if item is None:
                names = ", ".join(f"{item.project}:{item.branch}" for item in awake)
                raise InputError(
                    f"{self._members.machines.called(member)} has {max(0, left)} MiB of memory left for environments, "
                    f"and this one needs {needed}. Awake and in use are {names}",
                    f"trivet environment sleep {awake[0].project}:{awake[0].branch}",
                )
            tried.add(item.id)
            with suppress(TrivetError):
                if self._rest(item):
                    say(f"{item.branch} sleeps: there is no memory for another one beside it")
