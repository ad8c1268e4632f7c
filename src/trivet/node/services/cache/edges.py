# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node's relay knows of the edges, and gives to them alone."""

from __future__ import annotations

import hashlib
import hmac
import time

from trivet.node.specs.edge import LINK_FILE
from trivet.node.specs.gateway import CERTIFICATE_FILE

PERMIT_SECONDS = 10.0
"""Of an edge. Its HAProxy must find the nodes gone sooner: from then on it shows what it has."""
WAIT_SECONDS = 1.0
"""How long an edge's question waits for a purge."""
MOST_EDGES = 100


class Edges:
    """When each has last asked for purges."""

    def __init__(self) -> None:
        self._heard: dict[str, float] = {}

    def hear(self, name: str) -> None:
        """One asks."""
        self._heard = {other: self._heard[other] for other in self.following[-MOST_EDGES:]}
        self._heard[name[:253]] = time.monotonic()

    @property
    def following(self) -> list[str]:
        """Those that have a permit as far as this node is concerned."""
        return [name for name, moment in self._heard.items() if time.monotonic() < moment + PERMIT_SECONDS]


def proof() -> str:
    """That a machine has the key of the link. The application reaches the relay too, and cannot read that file."""
    return hashlib.sha256(LINK_FILE.default.read_bytes()).hexdigest()


def certificate(given: str) -> str:
    """The shop's, with its key.

    Raises:
        ValueError: the proof is wrong.
        OSError: the environment has no edges.
    """
    if not hmac.compare_digest(given.encode(), proof().encode()):
        raise ValueError("the certificate is for edges alone")
    return CERTIFICATE_FILE.default.read_text(encoding="utf-8")
