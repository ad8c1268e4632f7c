# SPDX-License-Identifier: GPL-3.0-or-later
"""Follow the purge logs of the nodes' relays, and compute how long Varnish can assume that it has missed no purge."""

from __future__ import annotations

import logging
import math
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from trivet.node.health.config import Member
from trivet.node.services.cache import keys
from trivet.node.services.cache.log import Purge

logger = logging.getLogger(__name__)


@dataclass
class Peer:
    """The read position in another relay's log.

    Attributes:
        run: ID of that relay's process; empty before the first response.
        heard: When the last successful request was sent, by the monotonic clock.
        cut_off: Whether this machine has lost the majority since then.
    """

    member: Member
    run: str = ""
    number: int = 0
    heard: float = -math.inf
    cut_off: bool = False

    @property
    def request_headers(self) -> dict[str, str]:
        return {"Run": self.run, "Number": str(self.number)}


class PurgeFollower:
    """One machine's position in every peer's purge log.

    Args:
        seconds: How long a response stays valid.
        is_node: This machine's own log counts towards the majority. False on an edge.
    """

    def __init__(self, members: Sequence[Member], seconds: float, *, is_node: bool) -> None:
        self.peers = [Peer(member) for member in members]
        self._seconds, self._is_node = seconds, is_node
        self._had_majority = False

    def is_reachable(self, peer: Peer) -> bool:
        return time.monotonic() < peer.heard + self._seconds

    def permit_seconds(self) -> float:
        """Return how much longer this machine can assume that it knows every purge."""
        now = time.monotonic()
        contact_times = sorted([*[now] * self._is_node, *(peer.heard for peer in self.peers)], reverse=True)
        return max(0.0, contact_times[len(contact_times) // 2] + self._seconds - now)

    def read(self, peer: Peer, response: Mapping[str, Any], requested_at: float) -> tuple[list[Purge], bool]:
        """Process a peer's response. Return its purges, and whether some were missed, which requires a full purge.

        Raises:
            ValueError, KeyError, TypeError: The response is malformed. No state is changed.
        """
        purges = [Purge(name, keys.validate(text), hops + 1) for name, text, hops in response["purges"] or ()]
        run, number = response["run"], response["number"]
        if self._had_majority and not self.permit_seconds():
            for other in self.peers:
                other.cut_off = True
        # Purges are not pushed to edges, so a relay's last purges may have been lost when it restarted.
        may_have_missed = peer.cut_off or (not self._is_node and bool(peer.run))
        if lost := response["purges"] is None or (may_have_missed and run != peer.run):
            logger.warning("missed purges that %s no longer has: purging all pages", peer.member.name)
        peer.run, peer.number, peer.heard, peer.cut_off = run, number, requested_at, False
        self._had_majority |= self.permit_seconds() > 0
        return purges, lost

    def state(self) -> dict[str, Any]:
        return {
            "current": self.permit_seconds() > 0,
            "unheard": [peer.member.name for peer in self.peers if not self.is_reachable(peer)],
        }
