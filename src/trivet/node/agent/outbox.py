# SPDX-License-Identifier: GPL-3.0-or-later
"""Deliver stored alerts, for commands that do not run long enough to retry."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from trivet.node.agent.alerts import Alerts
from trivet.node.agent.receivers import Alert
from trivet.node.services.guard.baseline import digest

RETRY_SECONDS = 86400.0
MAX_ALERTS = 100
Entry = dict[str, Any]
"""An ``alert``, when it was raised (``at``), and after the first attempt the receivers that have ``failed``."""


def deliver(entries: list[Entry], alerts: Alerts, now: float, on_error: Callable[[Alert, str], None]) -> list[Entry]:
    """Send each alert to the receivers that lack it, and return the entries to retry.

    A receiver that fails gets no later alert in this call, so that its alerts stay in order.
    """
    receivers = {digest(repr(item)): item for item in alerts.receivers}
    down: set[str] = set()
    remaining = []
    for entry in entries:
        is_first = "failed" not in entry
        due = [key for key in entry.get("failed", receivers) if key in receivers]
        tried = [key for key in due if key not in down]
        # The command and the webhook are never retried. Their results come first.
        results = (alerts if is_first else Alerts()).sent(entry["alert"], [receivers[key] for key in tried], ())
        down.update(key for key, (_, error) in zip(reversed(tried), reversed(results), strict=False) if error)
        for name, error in results:
            if error and is_first:
                on_error(entry["alert"], f"{name}: {error}")
        if (failed := [key for key in due if key in down]) and now - entry["at"] < RETRY_SECONDS:
            remaining.append({**entry, "failed": failed})
    return remaining[-MAX_ALERTS:]
