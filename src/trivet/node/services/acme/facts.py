# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node says of the renewal of its certificate."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts

SILENCE_SECONDS = 6 * 3600
RETRY = "trivet-agent acme renew --retry"


@dataclass(frozen=True, kw_only=True)
class AcmeFacts(ServiceFacts):
    """How its last look at the environment's certificate ended."""

    NAME = "acme"

    looked: float | None = None
    """Epoch seconds."""
    failure: str = ""
    """Of the last order, by whichever node."""

    def complaint(self, now: float) -> str:
        """What keeps the certificate from being renewed; empty when nothing does."""
        if self.looked is not None and now - self.looked > SILENCE_SECONDS:
            return f"has not looked for a new certificate for over {SILENCE_SECONDS // 3600} hours"
        return self.failure and f"no certificate could be ordered: {self.failure}"


FACTS = AcmeFacts
