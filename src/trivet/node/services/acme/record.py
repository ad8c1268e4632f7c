# SPDX-License-Identifier: GPL-3.0-or-later
"""The certificate record that all nodes share on the shared volume, and when to renew it. Pure."""

from __future__ import annotations

from dataclasses import dataclass

RETRY_SECONDS = 3600
"""The minimum time between orders for the same domains. Authorities rate-limit both failures and certificates."""


@dataclass(frozen=True, kw_only=True)
class Record:
    """The latest certificate and the latest order attempt. Times are epoch seconds.

    Attributes:
        subject: The authority and domains of the certificate. ``tried_subject`` has those of the attempt.
        failure: The attempt's error. Empty on success.
    """

    pem: str = ""
    subject: str = ""
    begins: float = 0.0
    ends: float = 0.0
    tried: float = 0.0
    tried_subject: str = ""
    failure: str = ""

    def is_good(self, subject: str, now: float) -> bool:
        """Return whether nodes may install it. A restore can bring back an expired or foreign certificate."""
        return self.subject == subject and now < self.ends

    def is_due(self, subject: str, now: float) -> bool:
        """Return whether the subject has changed or at most a third of the lifetime is left."""
        return self.subject != subject or now >= self.ends - (self.ends - self.begins) / 3

    def may_try(self, subject: str, now: float) -> bool:
        """Return whether the retry delay since the last attempt has passed."""
        return self.tried_subject != subject or abs(now - self.tried) >= RETRY_SECONDS
