# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the addresses to publish and the node that updates the DNS provider. Pure: the caller supplies the time."""

from __future__ import annotations

import math
from collections.abc import Sequence

from trivet.node.services.dns.facts import DnsFacts

DEAD_SECONDS = 3.5
"""An address is removed when no node has seen it respond for this long. keepalived needs up to 2 s to move an address,
and the watchers up to 1 s to share that. The documented limit is 5 s."""
RECOVERY_SECONDS = 2.0
"""A removed address is restored after it has responded for this long."""
VOTE_TTL_SECONDS = 2.0
"""A watcher loses its vote when it has not reported for this long."""
STALL_SECONDS = 1.5
"""A watcher that was suspended for this long must observe again before it decides."""
NEVER = -math.inf


class AddressSelector:
    """One watcher's view of the addresses. Timestamps are monotonic seconds.

    Args:
        members: the service nodes, in order of preference as the writer.
        moving: the gateway addresses.
        fixed: addresses of other machines that serve the whole shop.
        edges: edge addresses. Unlike the others, these are removed even when all of them are dead.
    """

    def __init__(
        self, name: str, members: Sequence[str], moving: Sequence[str], fixed: Sequence[str], edges: Sequence[str] = ()
    ) -> None:
        self._general, self._edges = (*moving, *fixed), tuple(edges)
        self._name, self._members, self._moving = name, tuple(members), tuple(moving)
        self._seen = dict.fromkeys((*moving, *fixed, *edges), NEVER)
        self._votes: dict[str, tuple[float, str]] = {}
        self._dead: set[str] = set()
        self._back_since: dict[str, float] = {}
        self._uncertain_at = self._decided_at = self._started_at = self._isolated_at = self._not_chosen_at = NEVER
        self._answers: tuple[str, ...] = ()

    def record_response(self, address: str, moment: float) -> None:
        """Record that an address responded. Ignore unknown addresses, which a peer may report during a converge."""
        if address in self._seen:
            self._seen[address] = max(self._seen[address], moment)

    def record_report(self, node: str, report: DnsFacts, requested_at: float) -> None:
        """Record another watcher's report.

        Args:
            requested_at: when the request was sent. Ages count from then, so relaying never makes them newer.
        """
        self._votes[node] = (requested_at, report.follows)
        for address, age in report.seen.items():
            self.record_response(address, requested_at - age)

    def mark_uncertain(self, moment: float) -> None:
        """Keep all gateway addresses for now: a node that serves but has no working watcher may hold any of them."""
        self._uncertain_at = max(self._uncertain_at, moment)

    def decide(self, now: float) -> DnsFacts:
        """Return the current report. Must be called several times per second."""
        if now - self._decided_at > STALL_SECONDS:
            self._started_at = self._isolated_at = now
        self._decided_at = now
        votes = {
            node: choice for node, (timestamp, choice) in self._votes.items() if now - timestamp < VOTE_TTL_SECONDS
        }
        follows = next(node for node in self._members if node == self._name or node in votes)
        majority = len(self._members) // 2 + 1
        has_majority = len(votes) + 1 >= majority
        if not has_majority:
            # To a partitioned node, all other nodes look dead.
            self.mark_uncertain(now)
            self._isolated_at = now
        if follows != self._name or [follows, *votes.values()].count(self._name) < majority:
            self._not_chosen_at = now
        if now - self._started_at >= DEAD_SECONDS:
            self._classify_addresses(now)
        return DnsFacts(
            answers=self._answers,
            dead=tuple(address for address in self._seen if address in self._dead),
            seen={address: max(0.0, now - timestamp) for address, timestamp in self._seen.items() if timestamp > NEVER},
            follows=follows,
            unheard=tuple(node for node in self._members if node != self._name and node not in votes),
            has_majority=has_majority,
            # Wait until the votes for the previous writer have expired and any isolated view has been corrected.
            writes=now - self._not_chosen_at >= VOTE_TTL_SECONDS and now - self._isolated_at >= DEAD_SECONDS,
        )

    def _classify_addresses(self, now: float) -> None:
        for address, seen in self._seen.items():
            last = max(seen, self._uncertain_at) if address in self._moving else seen
            if now - last >= DEAD_SECONDS:
                self._dead.add(address)
                self._back_since.pop(address, None)
            # Uncertainty keeps an address published, but never restores one.
            elif address in self._dead and now - seen >= DEAD_SECONDS:
                self._back_since.pop(address, None)
            elif address in self._dead and seen - self._back_since.setdefault(address, seen) >= RECOVERY_SECONDS:
                self._dead.remove(address)
        general = tuple(address for address in self._general if address not in self._dead) or self._general
        self._answers = (*general, *(address for address in self._edges if address not in self._dead))
