# SPDX-License-Identifier: GPL-3.0-or-later
"""Gathers the facts of all nodes at once and has them judged."""

from __future__ import annotations

import json
import re
import time
from dataclasses import dataclass

from trivet.machines.remote.result import RemoteResult
from trivet.machines.remote.ssh import Nodes
from trivet.model.environment import Environment, Node
from trivet.node.health.desired_state import DesiredState, NodeExpectation
from trivet.node.health.facts import NodeFacts, Unreachable
from trivet.node.status.assess import HealthReport, assess
from trivet.node.status.facts import facts_from_dict

# The collectors bound themselves to five seconds; SSH and a busy node come on top.
COLLECT_SECONDS = 20.0


@dataclass(frozen=True, slots=True)
class Observation:
    """Facts by node name and the verdict on them, of one moment."""

    facts: dict[str, NodeFacts | Unreachable]
    verdict: HealthReport


def expectation_of(environment: Environment) -> DesiredState:
    """What the environment should look like."""
    return DesiredState(
        environment=environment.name,
        nodes=tuple(_expected(environment, node) for node in environment.nodes),
        web_nodes=tuple(_expected(environment, node) for node in environment.web_nodes),
        gateways=environment.gateways,
        terms=environment.terms,
        label=environment.label,
        lacks_backups=environment.lacks_backups,
        served_by_release=environment.application is not None and environment.application.role is None,
        checked_within_seconds=2 * environment.balancer.checks.notice_seconds if environment.balancer else None,
    )


def _expected(environment: Environment, node: Node) -> NodeExpectation:
    # Its private address may be out of the operator's reach, and the login is not always root's.
    shell = f"trivet ssh {environment.label} {node.name} --machine --"
    return NodeExpectation(node.name, node.address, in_service=node.in_service, shell=shell)


def observe(nodes: Nodes, *, pause_seconds: float = 0.0, heal_from: Node | None = None) -> Observation:
    """Ask every node's agent for its facts and judge them. A silent node is part of the verdict, never an error.

    Args:
        pause_seconds: seconds between the questions to one node and to the next. A look costs a node a third of a
            second of a CPU: beside customers' load it is not to do so on all of them in the same moment.
        heal_from: the only node that is asked what GlusterFS has to heal, by far the dearest question; by default all
            are. Whether every other node reaches every brick is not seen then.
    """
    environment = nodes.environment
    places = {node.name: number for number, node in enumerate(environment.machines)}

    def ask(node: Node) -> tuple[str, NodeFacts | Unreachable]:
        time.sleep(pause_seconds * places[node.name])
        asked_at = time.time()
        words = ["--without-heal"] if heal_from is not None and node.name != heal_from.name else []
        result = nodes.asked(node, ["collect", *words], COLLECT_SECONDS)
        return node.name, _facts(result, asked_at, time.time())

    facts = dict(nodes.at_once(ask, environment.machines))
    return Observation(facts, assess(expectation_of(environment), facts))


def _facts(result: RemoteResult, asked_at: float, answered_at: float) -> NodeFacts | Unreachable:
    if not result.reached:
        return Unreachable(f"SSH: {result.error or 'no answer'}")
    try:
        answer = json.loads(result.output)
        if not isinstance(answer, dict):
            raise TypeError("facts are an object")
        return facts_from_dict(answer, asked_at=asked_at, answered_at=answered_at)
    except (ValueError, TypeError, KeyError):
        words = result.reason.splitlines()[-1]
        if re.search(r"trivet-agent: (command )?not found", words):
            return Unreachable("it has no agent, so it is not set up yet", is_set_up=False)
        return Unreachable(f"the agent did not answer: {words}")
