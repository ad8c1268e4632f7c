# SPDX-License-Identifier: GPL-3.0-or-later
"""Send alerts when an incident is detected, when the agent gives up on it, and when it is resolved."""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from trivet.node.agent.receivers import DELIVERY_ERRORS, Alert, Receiver
from trivet.node.agent.repair import IncidentEvent, Notice, Policy
from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_group
from trivet.node.common.symptom import Symptom
from trivet.node.specs.host import HEAL_FILE

RETRY_DELAYS_SECONDS = (5.0, 30.0)
"""Delays between delivery attempts to an item of ``Alerts.receivers``."""


@dataclass(frozen=True)
class Alerts:
    """Alert destinations. There are none by default."""

    command: tuple[str, ...] = ()
    """A command that receives the alert as JSON on standard input. Not retried."""
    webhook: str = ""
    """A URL that receives the alert as a JSON POST. Not retried."""
    receivers: tuple[Receiver, ...] = ()

    def send(self, alert: Alert) -> list[str]:
        """Send an alert to every matching destination, and return the error messages."""
        matching = [item for item in self.receivers if alert["escalated"] or not item.escalated_only]
        return [error for _, error in self.sent(alert, matching, RETRY_DELAYS_SECONDS) if error]

    def sent(self, alert: Alert, receivers: Sequence[Receiver], pauses: Sequence[float]) -> list[tuple[str, str]]:
        """Send to the command, the webhook and ``receivers`` in parallel. Return (name, error) for each."""
        unretried = [Receiver("command", self.command)] if self.command else []
        unretried += [Receiver("webhook", (self.webhook,))] if self.webhook else []
        deliveries = [*((item, ()) for item in unretried), *((item, pauses) for item in receivers)]
        with ThreadPoolExecutor(len(deliveries) or 1) as pool:
            return list(
                pool.map(
                    lambda delivery: (delivery[0].name, _send_with_retries(delivery[0], alert, delivery[1])), deliveries
                )
            )


def _send_with_retries(receiver: Receiver, alert: Alert, pauses: Sequence[float]) -> str:
    """Return the error of the last attempt, or an empty string on success."""
    try:
        receiver.send(alert)
    except DELIVERY_ERRORS as error:
        if not pauses:
            return str(error)
        time.sleep(pauses[0])
        return _send_with_retries(receiver, alert, pauses[1:])
    return ""


def build_alert(environment: str, node: str, notice: Notice) -> dict[str, Any]:
    symptom = notice.symptom
    unrepairable = symptom.remedy is None and not symptom.waits
    scope = "cluster" if symptom.cluster_wide else node
    human_needed = notice.news is IncidentEvent.GAVE_UP or (notice.news is IncidentEvent.NOTICED and unrepairable)
    was_escalated = notice.news is IncidentEvent.RESOLVED and (unrepairable or notice.attempts >= Policy().attempts)
    return {
        "incident": f"{environment}/{scope}/{symptom.key}",
        "state": str(notice.news),
        "environment": environment,
        "node": node,
        "service": symptom.service,
        "subject": symptom.subject,
        "problem": symptom.problem,
        "reason": symptom.reason,
        "attempts": notice.attempts,
        "human_needed": human_needed,
        "escalated": human_needed or was_escalated,
        "next_command": symptom.next_command,
    }


def parse_alerts(settings: Mapping[str, Any]) -> Alerts:
    """Parse the alert destinations in ``heal.json``. Raise ``ValueError`` for an invalid one."""
    command: Sequence[Any] = settings.get("alert_command") or ()
    webhook = str(settings.get("alert_webhook") or "")
    if isinstance(command, str) or not isinstance(command, list | tuple):
        raise ValueError("alert_command must be a list of a program and its arguments")
    if webhook and not webhook.startswith(("http://", "https://")):
        raise ValueError(f"alert_webhook is not a valid HTTP URL: {webhook}")
    receivers = tuple(map(Receiver.from_mapping, settings.get("alert_receivers") or ()))
    return Alerts(tuple(map(str, command)), webhook, receivers)


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "alert", "send alerts")
    add_command(commands, "test", run_test, "send a test alert to every receiver, without retries")
    send = add_command(commands, "send", run_send, "forward an alert from the grid machine, which has no agent")
    send.add_argument("alert", type=json.loads, metavar="JSON")


def run_send(args: argparse.Namespace, _config: Config) -> Response:
    """Forward an escalated alert or its resolution, and return the result for each receiver."""
    return _send_to_all(args.alert, RETRY_DELAYS_SECONDS)


def run_test(_args: argparse.Namespace, config: Config) -> Response:
    """Send a test alert that is not escalated, and return the result for each receiver."""
    reason = "this is a test alert; nothing is wrong"
    symptom = Symptom(service="host", subject="alerts", problem="test", reason=reason, looks=1, waits=True)
    alert = build_alert(
        config["environment"], config["name"], Notice(IncidentEvent.NOTICED, symptom, 0.0, 0, alert=True)
    )
    return _send_to_all(alert, ())


def _send_to_all(alert: Alert, pauses: Sequence[float]) -> dict[str, Any]:
    alerts = parse_alerts(json.loads(HEAL_FILE.default.read_text(encoding="utf-8")))
    results = alerts.sent(alert, alerts.receivers, pauses)
    return {"sent": [{"receiver": name, "error": error} for name, error in results]}
