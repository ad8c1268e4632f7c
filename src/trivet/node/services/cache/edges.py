# SPDX-License-Identifier: GPL-3.0-or-later
"""The node side of the edge protocol: track the edges, and give secrets only to them."""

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
MAX_EDGES = 100


class Edges:
    def __init__(self) -> None:
        self._last_poll: dict[str, float] = {}

    def record_poll(self, name: str) -> None:
        self._last_poll = {other: self._last_poll[other] for other in self.following[-MAX_EDGES:]}
        self._last_poll[name[:253]] = time.monotonic()

    @property
    def following(self) -> list[str]:
        """The edges that have polled this node within the lifetime of a permit."""
        return [name for name, polled_at in self._last_poll.items() if time.monotonic() < polled_at + PERMIT_SECONDS]


def link_token() -> str:
    """Return a token derived from the edge link's key. The application can reach the relay but cannot read the key."""
    return hashlib.sha256(LINK_FILE.default.read_bytes()).hexdigest()


def require_token(token: str) -> None:
    """Raise ``ValueError`` if the token is wrong, and ``OSError`` if the environment has no edges."""
    if not hmac.compare_digest(token.encode(), link_token().encode()):
        raise ValueError("only edges may send this request")


def certificate(token: str) -> str:
    """Return the shop's certificate and private key."""
    require_token(token)
    return CERTIFICATE_FILE.default.read_text(encoding="utf-8")
