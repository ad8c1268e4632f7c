# SPDX-License-Identifier: GPL-3.0-or-later
"""Merge the agents' events and the rollout journals of all nodes into one timeline."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from trivet.errors import RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.node.agent.journal import merge
from trivet.operations.serializable import Serializable

Event = dict[str, Any]
NO_NODE = "run"
"""The node name of a journal entry that does not refer to a node."""


@dataclass(frozen=True, slots=True)
class Timeline(Serializable):
    """Events, oldest first.

    Attributes:
        events: Each has ``at`` (epoch seconds, by the writer's clock), ``node``, ``kind`` and ``text``.
        silent: The error of each node whose events are missing.
    """

    events: tuple[Event, ...]
    silent: dict[str, str]


def events(environment: Environment, since: float) -> Timeline:
    """Return the events of all service nodes since an epoch time. Unreachable nodes are listed in the result."""
    with Nodes(environment) as nodes:
        responses = nodes.in_parallel(lambda node: _read_agent_events(nodes, node, since), environment.nodes)
        merged = [event for response in responses if isinstance(response, list) for event in response]
        unreachable = {
            node.name: response
            for node, response in zip(environment.nodes, responses, strict=True)
            if isinstance(response, str)
        }
        merged += _read_journal_events(
            nodes, [node for node in environment.nodes if node.name not in unreachable], since
        )
    return Timeline(tuple(sorted(merged, key=lambda event: float(event["at"]))), unreachable)


def _read_agent_events(nodes: Nodes, node: Node, since: float) -> list[Event] | str:
    try:
        response = nodes.agent(node, "events", "--since", str(since))
    except RemoteError as error:
        return error.message
    return [{**event, "text": format_event(event)} for event in response["events"]]


def format_event(event: Mapping[str, Any]) -> str:
    reason = str(event.get("text") or event.get("reason") or event.get("incident") or "")
    by = f"by {event['by']}" if event.get("by") else ""
    remedy = event.get("remedy") or {}
    repair = " ".join([str(remedy.get("kind", "")), *map(str, remedy.get("arguments") or ())]).strip()
    attempt = f"attempt {event['attempt']}" if event.get("attempt") else ""
    return "; ".join(part for part in (repair, reason, attempt, by) if part)


def _read_journal_events(nodes: Nodes, reachable: Iterable[Node], since: float) -> list[Event]:
    """Return the journal entries since an epoch time, merged from all nodes because each copy may have gaps."""
    copies: dict[str, list[list[Mapping[str, Any]]]] = {}
    for node in reachable:
        try:
            recent = [item for item in nodes.agent(node, "journal", "list")["journals"] if (item["last"] or 0) > since]
            for item in recent:
                copies.setdefault(item["id"], []).append(nodes.agent(node, "journal", "read", item["id"])["lines"])
        except RemoteError:
            continue  # The other nodes have copies.
    lines = ((name, line) for name, versions in copies.items() for line in merge(versions))
    return [_journal_event(name, line) for name, line in lines if float(line.get("at", 0)) > since]


def _journal_event(journal: str, line: Mapping[str, Any]) -> Event:
    parts = (line.get("step"), line.get("text") or line.get("reason") or line.get("message"))
    return {
        "at": float(line["at"]),
        "node": str(line.get("node") or NO_NODE),
        "kind": f"change {line.get('kind')}",
        "text": ": ".join(str(part) for part in parts if part) or journal,
        "journal": journal,
    }
