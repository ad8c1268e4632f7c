# SPDX-License-Identifier: GPL-3.0-or-later
"""Send test alerts, and alerts about the grid machine."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import asdict, dataclass
from typing import Any

from trivet.errors import InputError, RemoteError
from trivet.machines.ansible import load_environment
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.node.agent.alerts import alert_of
from trivet.node.agent.repair import News, Notice
from trivet.node.common.symptom import Symptom
from trivet.paths import machine_inventories_directory

ANSWER_SECONDS = 60.0
REPEATED_SECONDS = 120.0


@dataclass(frozen=True, slots=True)
class SentAlert:
    """A test alert from one node.

    Attributes:
        receiver: The receiver's kind and host; empty if the node was unreachable.
        error: Empty if the receiver accepted the alert.
    """

    node: str
    receiver: str
    error: str

    def to_dict(self) -> dict[str, Any]:
        """Return a JSON-serializable dict."""
        return asdict(self)


def send_test_alert(environment: Environment) -> tuple[SentAlert, ...]:
    """Send a test alert to every receiver from every service node, because any node may send a real one."""

    def send_from(node: Node) -> list[SentAlert]:
        try:
            response = nodes.agent(node, "alert", "test", timeout=ANSWER_SECONDS)
        except RemoteError as error:
            return [SentAlert(node.name, "", error.message)]
        return [SentAlert(node.name, item["receiver"], item["error"]) for item in response["sent"]]

    with Nodes(environment) as nodes:
        alerts = tuple(item for items in nodes.at_once(send_from, environment.nodes) for item in items)
    if not alerts:
        raise InputError(
            f"the nodes of {environment.label} have no alert receivers",
            f"set agent_alert_receivers (docs/how-to/monitoring.md), and run trivet converge {environment.label}",
        )
    return alerts


def alert_of_grid(symptom: Symptom, *, resolved: bool) -> bool:
    """Send an alert about this grid machine through a node. Return whether a receiver accepted it.

    Only the nodes have the mail relay and the receiver programs. Environments are tried in name order until one
    delivers the alert.
    """
    notice = Notice(News.RESOLVED if resolved else News.NOTICED, symptom, 0.0, 0, alert=True)
    for directory in sorted(machine_inventories_directory().glob("*")):
        with suppress(InputError):
            environment = load_environment(str(directory))
            if _passed_on(environment, json.dumps(alert_of(environment.name, "grid", notice))):
                return True
    return False


def _passed_on(environment: Environment, alert: str) -> bool:
    with Nodes(environment) as nodes:
        for node in environment.nodes:
            with suppress(RemoteError):
                response = nodes.agent(node, "alert", "send", alert, timeout=REPEATED_SECONDS)
                return any(not item["error"] for item in response["sent"])
    return False
