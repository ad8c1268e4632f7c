# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether alerts reach their receivers, and those of the grid machine."""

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
        receiver: its kind and host; empty where the node was not reached.
        error: empty when the receiver took it.
    """

    node: str
    receiver: str
    error: str

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        return asdict(self)


def send_test_alert(environment: Environment) -> tuple[SentAlert, ...]:
    """Have every service node send one to every receiver, since any of them may be the one that tells.

    Raises:
        InputError: the nodes know no receiver.
    """

    def sent(node: Node) -> list[SentAlert]:
        try:
            answer = nodes.agent(node, "alert", "test", timeout=ANSWER_SECONDS)
        except RemoteError as error:
            return [SentAlert(node.name, "", error.message)]
        return [SentAlert(node.name, item["receiver"], item["error"]) for item in answer["sent"]]

    with Nodes(environment) as nodes:
        found = tuple(item for items in nodes.at_once(sent, environment.nodes) for item in items)
    if not found:
        raise InputError(
            f"the nodes of {environment.label} know no receiver of alerts",
            f"set agent_alert_receivers (docs/how-to/monitoring.md), and run trivet converge {environment.label}",
        )
    return found


def alert_of_grid(symptom: Symptom, *, resolved: bool) -> bool:
    """Have a node tell of trouble of this grid machine; whether a receiver took it.

    The nodes have the mail relay and the programs of receivers. Of several environments, the first by name tells that
    reaches anybody.
    """
    notice = Notice(News.RESOLVED if resolved else News.NOTICED, symptom, 0.0, 0, alert=True)
    for folder in sorted(machine_inventories_directory().glob("*")):
        with suppress(InputError):
            environment = load_environment(str(folder))
            if _passed_on(environment, json.dumps(alert_of(environment.name, "grid", notice))):
                return True
    return False


def _passed_on(environment: Environment, alert: str) -> bool:
    with Nodes(environment) as nodes:
        for node in environment.nodes:
            with suppress(RemoteError):
                answer = nodes.agent(node, "alert", "send", alert, timeout=REPEATED_SECONDS)
                return any(not item["error"] for item in answer["sent"])
    return False
