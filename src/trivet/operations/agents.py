# SPDX-License-Identifier: GPL-3.0-or-later
"""Pause and resume the agents' automatic repairs."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.errors import RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.operations.serializable import Serializable


@dataclass(frozen=True, slots=True)
class AgentsResult(Serializable):
    """The result of pausing or resuming the agents.

    Attributes:
        done: The nodes that succeeded. For a pause, the value is its end in epoch seconds, by the node's clock.
        problems: The error of each node that failed. Its agent is unchanged.
    """

    done: dict[str, float | None]
    problems: dict[str, str]


def pause(environment: Environment, owner: str, seconds: float) -> AgentsResult:
    """Pause repairs on all service nodes. The agents continue to check health and record events."""
    return _run_on_agents(environment, "pause", "--owner", owner, "--expires", str(seconds))


def resume(environment: Environment, owner: str) -> AgentsResult:
    """Resume repairs on all service nodes."""
    return _run_on_agents(environment, "resume", "--owner", owner)


def _run_on_agents(environment: Environment, *words: str) -> AgentsResult:
    result = AgentsResult({}, {})
    with Nodes(environment) as nodes:
        for node in environment.nodes:
            try:
                response = nodes.agent(node, *words)
            except RemoteError as error:
                result.problems[node.name] = error.message
            else:
                result.done[node.name] = (response.get("paused") or {}).get("expires")
    return result
