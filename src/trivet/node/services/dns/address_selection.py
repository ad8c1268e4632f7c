# SPDX-License-Identifier: GPL-3.0-or-later
"""Which addresses the names should have, and which node tells a provider. Pure: the caller says what time it is."""

from __future__ import annotations

import math
from collections.abc import Sequence

from trivet.node.services.dns.facts import DnsFacts

DEAD_SECONDS = 3.5
"""An address leaves when nobody has found it answering for so long. keepalived needs up to 2 s to move one, and the
news of that up to 1 s. The promise is 5 s."""
BACK_SECONDS = 2.0
"""It returns when it has answered for so long."""
HEARD_SECONDS = 2.0
"""A watcher that was silent for longer has no vote."""
STALL_SECONDS = 1.5
"""A watcher that did not run for so long has missed too much to judge."""
NEVER = -math.inf


class AddressSelector:
    """What one watcher knows. Moments are seconds of a monotonic clock.

    Args:
        members: the service nodes, in the order in which they are preferred as the writer.
        moving: the gateway addresses.
        fixed: those of other machines that stand for the whole shop.
        edges: those of edges. They are left out even when all of them are dead.
    """

    def __init__(
        self, name: str, members: Sequence[str], moving: Sequence[str], fixed: Sequence[str], edges: Sequence[str] = ()
    ) -> None:
        self._general, self._edges = (*moving, *fixed), tuple(edges)
        self._name, self._members, self._moving = name, tuple(members), tuple(moving)
        self._seen = dict.fromkeys((*moving, *fixed, *edges), NEVER)
        self._heard: dict[str, tuple[float, str]] = {}
        self._dead: set[str] = set()
        self._back_since: dict[str, float] = {}
        self._doubted = self._decided = self._began = self._alone = self._not_chosen = NEVER
        self._answers: tuple[str, ...] = ()

    def saw(self, address: str, moment: float) -> None:
        """An address has answered. One that only another node knows of, in the middle of a converge, does not count."""
        if address in self._seen:
            self._seen[address] = max(self._seen[address], moment)

    def heard(self, node: str, report: DnsFacts, asked: float) -> None:
        """Another watcher has reported.

        Args:
            asked: when the question was sent. Counted from then, what goes round among the nodes never gets younger.
        """
        self._heard[node] = (asked, report.follows)
        for address, age in report.seen.items():
            self.saw(address, asked - age)

    def doubt(self, moment: float) -> None:
        """A node serves while its watcher is silent: it may hold any gateway address."""
        self._doubted = max(self._doubted, moment)

    def decide(self, now: float) -> DnsFacts:
        """The report of this moment. To be called several times a second."""
        if now - self._decided > STALL_SECONDS:
            self._began = self._alone = now
        self._decided = now
        votes = {node: choice for node, (moment, choice) in self._heard.items() if now - moment < HEARD_SECONDS}
        follows = next(node for node in self._members if node == self._name or node in votes)
        majority = len(self._members) // 2 + 1
        has_majority = len(votes) + 1 >= majority
        if not has_majority:
            # To a node that is cut off all others look dead.
            self.doubt(now)
            self._alone = now
        if follows != self._name or [follows, *votes.values()].count(self._name) < majority:
            self._not_chosen = now
        if now - self._began >= DEAD_SECONDS:
            self._sort(now)
        return DnsFacts(
            answers=self._answers,
            dead=tuple(address for address in self._seen if address in self._dead),
            seen={address: max(0.0, now - moment) for address, moment in self._seen.items() if moment > NEVER},
            follows=follows,
            unheard=tuple(node for node in self._members if node != self._name and node not in votes),
            has_majority=has_majority,
            # Not at once: the votes for the former writer end first, and what it believed alone is put right.
            writes=now - self._not_chosen >= HEARD_SECONDS and now - self._alone >= DEAD_SECONDS,
        )

    def _sort(self, now: float) -> None:
        for address, seen in self._seen.items():
            last = max(seen, self._doubted) if address in self._moving else seen
            if now - last >= DEAD_SECONDS:
                self._dead.add(address)
                self._back_since.pop(address, None)
            # Doubt keeps an address in, and brings none back.
            elif address in self._dead and now - seen >= DEAD_SECONDS:
                self._back_since.pop(address, None)
            elif address in self._dead and seen - self._back_since.setdefault(address, seen) >= BACK_SECONDS:
                self._dead.remove(address)
        general = tuple(address for address in self._general if address not in self._dead) or self._general
        self._answers = (*general, *(address for address in self._edges if address not in self._dead))
