# SPDX-License-Identifier: GPL-3.0-or-later
"""Send test alerts, and alerts about the grid machine."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import dataclass

from trivet.errors import InputError, RemoteError
from trivet.machines.ansible import load_environment
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.node.agent.alerts import build_alert
from trivet.node.agent.repair import IncidentEvent, Notice
from trivet.node.common.symptom import Symptom
from trivet.operations.serializable import Serializable
from trivet.paths import machine_inventories_directory

TEST_TIMEOUT_SECONDS = 60.0
SEND_TIMEOUT_SECONDS = 120.0


@dataclass(frozen=True, slots=True)
class SentAlert(Serializable):
    """A test alert from one node.

    Attributes:
        receiver: The receiver's kind and host; empty if the node was unreachable.
        error: Empty if the receiver accepted the alert.
    """

    node: str
    receiver: str
    error: str


def send_test_alert(environment: Environment) -> tuple[SentAlert, ...]:
    """Send a test alert to every receiver from every service node, because any node may send a real one."""

    def send_from(node: Node) -> list[SentAlert]:
        try:
            response = nodes.agent(node, "alert", "test", timeout=TEST_TIMEOUT_SECONDS)
        except RemoteError as error:
            return [SentAlert(node.name, "", error.message)]
        return [SentAlert(node.name, item["receiver"], item["error"]) for item in response["sent"]]

    with Nodes(environment) as nodes:
        alerts = tuple(item for items in nodes.in_parallel(send_from, environment.nodes) for item in items)
    if not alerts:
        raise InputError(
            f"the nodes of {environment.label} have no alert receivers",
            f"set agent_alert_receivers (docs/how-to/monitoring.md), and run trivet converge {environment.label}",
        )
    return alerts


def send_grid_alert(symptom: Symptom, *, resolved: bool) -> bool:
    """Send an alert about this grid machine through a node. Return whether a receiver accepted it.

    Only the nodes have the mail relay and the receiver programs. Environments are tried in name order until one
    delivers the alert.
    """
    notice = Notice(IncidentEvent.RESOLVED if resolved else IncidentEvent.NOTICED, symptom, 0.0, 0, alert=True)
    for directory in sorted(machine_inventories_directory().glob("*")):
        with suppress(InputError):
            environment = load_environment(str(directory))
            if _send_through(environment, json.dumps(build_alert(environment.name, "grid", notice))):
                return True
    return False


def _send_through(environment: Environment, alert: str) -> bool:
    with Nodes(environment) as nodes:
        for node in environment.nodes:
            with suppress(RemoteError):
                response = nodes.agent(node, "alert", "send", alert, timeout=SEND_TIMEOUT_SECONDS)
                return any(not item["error"] for item in response["sent"])
    return False
