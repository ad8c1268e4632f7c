# SPDX-License-Identifier: GPL-3.0-or-later
"""Tells people of an incident: when it is noticed, when the agent gives up, and when it is over. ``alert test``."""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from trivet.node.agent.receivers import FAILURES, Alert, Receiver
from trivet.node.agent.repair import News, Notice, Policy
from trivet.node.common.symptom import Symptom
from trivet.node.specs.host import HEAL_FILE

PAUSES_SECONDS = (5.0, 30.0)
"""Between the attempts to reach a receiver of the list."""


@dataclass(frozen=True)
class Alerts:
    """Where alerts go; nowhere by default."""

    command: tuple[str, ...] = ()
    """A program and its arguments, which gets the alert as JSON on its standard input, once."""
    webhook: str = ""
    """A URL, which gets the alert as JSON by POST, once."""
    receivers: tuple[Receiver, ...] = ()

    def send(self, alert: Alert) -> list[str]:
        """Send an alert to all who want it; what went wrong, in words."""
        wanting = [item for item in self.receivers if alert["escalated"] or not item.escalated_only]
        return [problem for _, problem in self.sent(alert, wanting, PAUSES_SECONDS) if problem]

    def sent(self, alert: Alert, receivers: Sequence[Receiver], pauses: Sequence[float]) -> list[tuple[str, str]]:
        """Send it to the command, the webhook and some receivers at once; the name of each, and what went wrong."""
        single = [Receiver("command", self.command)] if self.command else []
        single += [Receiver("webhook", (self.webhook,))] if self.webhook else []
        ways = [*((item, ()) for item in single), *((item, pauses) for item in receivers)]
        with ThreadPoolExecutor(len(ways) or 1) as pool:
            return list(pool.map(lambda way: (way[0].name, _tried(way[0], alert, way[1])), ways))


def _tried(receiver: Receiver, alert: Alert, pauses: Sequence[float]) -> str:
    """Why the last attempt failed; empty when one did not."""
    try:
        receiver.send(alert)
    except FAILURES as problem:
        if not pauses:
            return str(problem)
        time.sleep(pauses[0])
        return _tried(receiver, alert, pauses[1:])
    return ""


def alert_of(environment: str, node: str, notice: Notice) -> dict[str, Any]:
    """What people are told of an incident."""
    symptom = notice.symptom
    hopeless = symptom.remedy is None and not symptom.waits
    where = "cluster" if symptom.cluster_wide else node
    human_needed = notice.news is News.GAVE_UP or (notice.news is News.NOTICED and hopeless)
    was_needed = notice.news is News.RESOLVED and (hopeless or notice.attempts >= Policy().attempts)
    return {
        "incident": f"{environment}/{where}/{symptom.key}",
        "state": str(notice.news),
        "environment": environment,
        "node": node,
        "service": symptom.service,
        "subject": symptom.subject,
        "problem": symptom.problem,
        "reason": symptom.reason,
        "attempts": notice.attempts,
        "human_needed": human_needed,
        "escalated": human_needed or was_needed,
        "next_command": symptom.next_command,
    }


def alerts_from(settings: Mapping[str, Any]) -> Alerts:
    """Read the settings.

    Raises:
        ValueError: the webhook is no HTTP address, the command no list, or a receiver does not fit.
    """
    command: Sequence[Any] = settings.get("alert_command") or ()
    webhook = str(settings.get("alert_webhook") or "")
    if isinstance(command, str) or not isinstance(command, list | tuple):
        raise ValueError("alert_command is a list: a program and its arguments")
    if webhook and not webhook.startswith(("http://", "https://")):
        raise ValueError(f"alert_webhook is no HTTP address: {webhook}")
    receivers = tuple(map(Receiver.from_mapping, settings.get("alert_receivers") or ()))
    return Alerts(tuple(map(str, command)), webhook, receivers)


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``alert …`` to the agent's command line."""
    commands = subparsers.add_parser("alert", help="who is told of incidents").add_subparsers(required=True)
    commands.add_parser("test", help="send every receiver an alert, once").set_defaults(run=run_test)
    send = commands.add_parser("send", help="pass on an alert of the grid machine, which has no agent")
    send.add_argument("alert", type=json.loads, metavar="JSON")
    send.set_defaults(run=run_send)


def run_send(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Send one that needs a human, or its end; what became of it for each receiver."""
    return _sent(args.alert, PAUSES_SECONDS)


def run_test(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Send one that needs nobody; what became of it for each receiver."""
    reason = "this is a test of the alerts; nothing is wrong"
    symptom = Symptom(service="host", subject="alerts", problem="test", reason=reason, looks=1, waits=True)
    alert = alert_of(config["environment"], config["name"], Notice(News.NOTICED, symptom, 0.0, 0, alert=True))
    return _sent(alert, ())


def _sent(alert: Alert, pauses: Sequence[float]) -> dict[str, Any]:
    alerts = alerts_from(json.loads(HEAL_FILE.default.read_text(encoding="utf-8")))
    sent = alerts.sent(alert, alerts.receivers, pauses)
    return {"sent": [{"receiver": name, "error": error} for name, error in sent]}
