# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the logs of the nodes' relays, and knows how long a Varnish may believe that it has missed no purge."""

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
    """How far a relay's log was read.

    Attributes:
        run: names that relay's process; empty before the first answer.
        heard: when the last question that it answered was put, by the monotonic clock.
        cut_off: this machine was without a majority since then.
    """

    member: Member
    run: str = ""
    number: int = 0
    heard: float = -math.inf
    cut_off: bool = False

    @property
    def question(self) -> dict[str, str]:
        """The headers that ask for what follows."""
        return {"Run": self.run, "Number": str(self.number)}


class Following:
    """What one machine has read.

    Args:
        seconds: how long an answer counts.
        is_node: its own log is one of the majority.
    """

    def __init__(self, members: Sequence[Member], seconds: float, *, is_node: bool) -> None:
        self.peers = [Peer(member) for member in members]
        self._seconds, self._is_node = seconds, is_node
        self._had_majority = False

    def is_there(self, peer: Peer) -> bool:
        """Whether it is worth waiting for."""
        return time.monotonic() < peer.heard + self._seconds

    def permit_seconds(self) -> float:
        """How long this machine may still believe that it knows of every purge."""
        now = time.monotonic()
        heard = sorted([*[now] * self._is_node, *(peer.heard for peer in self.peers)], reverse=True)
        return max(0.0, heard[len(heard) // 2] + self._seconds - now)

    def read(self, peer: Peer, said: Mapping[str, Any], asked: float) -> tuple[list[Purge], bool]:
        """Take an answer: its purges, and whether some are lost, so that all pages must go.

        Raises:
            ValueError, KeyError, TypeError: it makes no sense; nothing of it counts then.
        """
        purges = [Purge(name, keys.checked(text), hops + 1) for name, text, hops in said["purges"] or ()]
        run, number = said["run"], said["number"]
        if self._had_majority and not self.permit_seconds():
            for other in self.peers:
                other.cut_off = True
        # Nobody pushes to an edge: what a relay knew last may have ended with it.
        may_have_missed = peer.cut_off or (not self._is_node and bool(peer.run))
        if lost := said["purges"] is None or (may_have_missed and run != peer.run):
            logger.warning("%s no longer knows all that was missed here: all pages are purged", peer.member.name)
        peer.run, peer.number, peer.heard, peer.cut_off = run, number, asked, False
        self._had_majority |= self.permit_seconds() > 0
        return purges, lost

    def state(self) -> dict[str, Any]:
        """Its part of the facts."""
        return {
            "current": self.permit_seconds() > 0,
            "unheard": [peer.member.name for peer in self.peers if not self.is_there(peer)],
        }
