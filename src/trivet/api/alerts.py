# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether alerts reach their receivers."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Any

from trivet.errors import InputError, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node

ANSWER_SECONDS = 60.0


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
