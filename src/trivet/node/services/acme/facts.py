# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about the renewal of a node's certificate."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts

STALE_SECONDS = 6 * 3600
RETRY = "trivet-agent acme renew --retry"


@dataclass(frozen=True, kw_only=True)
class AcmeFacts(ServiceFacts):
    """The result of the node's last renewal check."""

    NAME = "acme"

    looked: float | None = None
    """The time of the check, in epoch seconds."""
    failure: str = ""
    """The error of the last order, by any node."""

    def complaint(self, now: float) -> str:
        """Describe what prevents renewal. Return an empty string if nothing does."""
        if self.looked is not None and now - self.looked > STALE_SECONDS:
            return f"the certificate renewal check has not completed for over {STALE_SECONDS // 3600} hours"
        return self.failure and f"cannot order a certificate: {self.failure}"


FACTS = AcmeFacts
