# SPDX-License-Identifier: GPL-3.0-or-later
"""Mail that Postfix has not delivered. A slow query returns nothing: these facts only produce notes and alerts."""

from __future__ import annotations

import contextlib
import json
import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from trivet.node.health.cluster import format_utc
from trivet.node.health.external import Deadline, NoAnswer, run
from trivet.node.health.facts import HostFacts

DEFERRED = Path("/var/spool/postfix/deferred")
"""The queue of temporarily failed messages: one file each, in single-letter directories."""
BOUNCE_HOURS = 24
DELAY_SECONDS = 3600
QUERY_SECONDS = 1.0
_LOST = r"status=(?:bounced|expired)"
_NOTICE = r"sender non-delivery notification: "


def count_deferred(queue: Path) -> int:
    return sum(len(files) for _directory, _subdirectories, files in os.walk(queue))


def oldest_deferred(deadline: Deadline) -> float | None:
    """Return the arrival time of the oldest deferred message, in epoch seconds."""
    with contextlib.suppress(NoAnswer, ValueError, KeyError):
        messages = map(json.loads, run(["postqueue", "-j"], _short_deadline(deadline)).stdout.splitlines())
        return min((float(item["arrival_time"]) for item in messages if item["queue_name"] == "deferred"), default=None)
    return None


def count_bounced(deadline: Deadline) -> int:
    """Count the messages that the relay rejected, or that expired, in the last BOUNCE_HOURS."""
    sources = [f"--identifier=postfix/{name}" for name in ("smtp", "error", "qmgr", "bounce")]
    options = ["--quiet", "--output=cat", f"--since=-{BOUNCE_HOURS}h", f"--grep={_LOST}|{_NOTICE}"]
    with contextlib.suppress(NoAnswer):
        return len(lost_messages(run(["journalctl", *options, *sources], _short_deadline(deadline)).stdout))
    return 0


def lost_messages(log: str) -> set[str]:
    """Return the queue ids of lost messages in Postfix's log, except its own non-delivery notifications."""
    lost = re.findall(rf"(?m)^(\w+): .*, {_LOST}", log)
    return set(lost) - set(re.findall(rf"(?m)^\w+: {_NOTICE}(\w+)", log))


def _short_deadline(deadline: Deadline) -> Deadline:
    return Deadline(min(QUERY_SECONDS, deadline.left() / 2))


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
