# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect undelivered mail that needs attention. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from trivet.node.health.cluster import format_utc
from trivet.node.health.facts import HostFacts
from trivet.node.services.host.mail_queue import BOUNCE_HOURS

DELAY_SECONDS = 3600


class MailProblem(NamedTuple):
    """A note in the health report.

    Attributes:
        command: The diagnostic command to run on the node.
        alerts: Whether it also raises an alert.
    """

    kind: str
    reason: str
    command: str
    alerts: bool


def mail_problems(host: HostFacts) -> Iterator[MailProblem]:
    if host.mail_bounced:
        reason = f"messages that bounced in the last {BOUNCE_HOURS} hours: {host.mail_bounced}"
        yield MailProblem("bounced", reason, "journalctl -t postfix/smtp -t postfix/qmgr -n 50 --no-pager", alerts=True)
    if host.mail_waiting:
        reason = f"messages queued for the mail relay: {host.mail_waiting}"
        since = host.mail_waiting_since
        if since is not None and host.clock - since > DELAY_SECONDS:
            yield MailProblem("delayed", f"{reason}, the oldest since {format_utc(since)}", "postqueue -p", alerts=True)
        else:
            yield MailProblem("delayed", reason, "postqueue -p", alerts=False)
