# SPDX-License-Identifier: GPL-3.0-or-later
"""When the certificate for HTTPS is worth a word, and what to do about it. Pure."""

from __future__ import annotations

from typing import NamedTuple

from trivet.node.health.cluster import utc
from trivet.node.services.acme.facts import RETRY
from trivet.node.services.proxy.facts import Certificate

DAY_SECONDS = 86400


class Ending(NamedTuple):
    """A certificate that ends soon, or has ended."""

    over: bool
    reason: str
    command: str
    """With ``{environment}`` for what an operator types."""


def ending(certificate: Certificate | None, now: float, days: int, *, by_acme: bool = False) -> Ending | None:
    """What to tell of a certificate; None while it lasts.

    Args:
        now: epoch seconds.
        days: how long before its end it is told of.
        by_acme: the nodes renew it, and tell when that fails. It may have been made for fewer days than that.
    """
    if certificate is None or certificate.ends - now > (1 if by_acme else days) * DAY_SECONDS:
        return None
    over = certificate.ends <= now
    command = "trivet converge {environment}"
    if by_acme:
        command = f"on each node: {RETRY}"
    elif not certificate.self_signed:
        command = f"put a new one into haproxy_certificate, then: {command}"
    return Ending(over, f"the certificate for HTTPS {'ended' if over else 'ends'} on {utc(certificate.ends)}", command)
