# SPDX-License-Identifier: GPL-3.0-or-later
"""The node side of the edge protocol: track the edges, and give the TLS certificate only to them."""

from __future__ import annotations

import hashlib
import hmac
import time

from trivet.node.specs.edge import LINK_FILE
from trivet.node.specs.gateway import CERTIFICATE_FILE

PERMIT_SECONDS = 10.0
"""Lifetime of an edge's permit. Its HAProxy must detect a node outage sooner; it then serves the cached pages."""
WAIT_SECONDS = 1.0
"""Long-poll timeout of an edge's request for purges."""
MOST_EDGES = 100


class Edges:
    def __init__(self) -> None:
        self._heard: dict[str, float] = {}

    def hear(self, name: str) -> None:
        self._heard = {other: self._heard[other] for other in self.following[-MOST_EDGES:]}
        self._heard[name[:253]] = time.monotonic()

    @property
    def following(self) -> list[str]:
        """The edges that have polled this node within the lifetime of a permit."""
        return [name for name, polled_at in self._heard.items() if time.monotonic() < polled_at + PERMIT_SECONDS]


def proof() -> str:
    """Return a token derived from the edge link's key. The application can reach the relay but cannot read the key."""
    return hashlib.sha256(LINK_FILE.default.read_bytes()).hexdigest()


def certificate(given: str) -> str:
    """Return the shop's certificate and private key.

    Raises:
        ValueError: The token is wrong.
        OSError: The environment has no edges.
    """
    if not hmac.compare_digest(given.encode(), proof().encode()):
        raise ValueError("only edges may request the certificate")
    return CERTIFICATE_FILE.default.read_text(encoding="utf-8")
