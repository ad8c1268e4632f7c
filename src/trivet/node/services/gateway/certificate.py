# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide when to report the expiry of the HTTPS certificate, and what to advise. Pure."""

from __future__ import annotations

from typing import NamedTuple

from trivet.node.health.cluster import format_utc
from trivet.node.services.acme.facts import RETRY
from trivet.node.services.proxy.facts import Certificate

DAY_SECONDS = 86400


class ExpiryWarning(NamedTuple):
    over: bool
    reason: str
    command: str
    """The command to run, with the placeholder ``{environment}``."""


def check_expiry(
    certificate: Certificate | None, now: float, days: int, *, by_acme: bool = False
) -> ExpiryWarning | None:
    """Return a warning if the certificate has expired or expires within ``days``.

    Args:
        now: Epoch seconds.
        by_acme: Warn only on the last day. ACME reports its own failures, and may issue short-lived certificates.
    """
    if certificate is None or certificate.ends - now > (1 if by_acme else days) * DAY_SECONDS:
        return None
    expired = certificate.ends <= now
    command = "trivet converge {environment}"
    if by_acme:
        command = f"on each node: {RETRY}"
    elif not certificate.self_signed:
        command = f"set haproxy_certificate to a new certificate, then: {command}"
    return ExpiryWarning(
        expired,
        f"the HTTPS certificate {'expired' if expired else 'expires'} on {format_utc(certificate.ends)}",
        command,
    )
