# SPDX-License-Identifier: GPL-3.0-or-later
"""The environment's certificate, as the shared volume keeps it for all nodes, and when the next one is due. Pure."""

from __future__ import annotations

from dataclasses import dataclass

RETRY_SECONDS = 3600
"""Between two orders for the same names: authorities limit both failures and certificates."""


@dataclass(frozen=True, kw_only=True)
class Record:
    """The last certificate and the last attempt. Moments are epoch seconds.

    Attributes:
        subject: authority and names of the certificate; ``tried_subject`` those of the attempt.
        failure: of the attempt; empty when it went well.
    """

    pem: str = ""
    subject: str = ""
    begins: float = 0.0
    ends: float = 0.0
    tried: float = 0.0
    tried_subject: str = ""
    failure: str = ""

    def is_good(self, subject: str, now: float) -> bool:
        """Whether a node may take it. A restore may bring an old one, or that of another environment."""
        return self.subject == subject and now < self.ends

    def is_due(self, subject: str, now: float) -> bool:
        """Whether a new one is needed: when a third of its time is left, however long that is."""
        return self.subject != subject or now >= self.ends - (self.ends - self.begins) / 3

    def may_try(self, subject: str, now: float) -> bool:
        """Whether the last attempt is long enough ago."""
        return self.tried_subject != subject or abs(now - self.tried) >= RETRY_SECONDS
