# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect facts from all nodes in parallel, and assess the environment's health."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from trivet.machines.remote.result import RemoteResult
from trivet.machines.remote.ssh import Nodes
from trivet.model.environment import Environment, Node
from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.health.external import EXTENDED_SECONDS
from trivet.node.health.facts import NodeFacts, Unreachable
from trivet.node.health.findings import State
from trivet.node.status.assess import HealthReport, assess
from trivet.node.status.facts import facts_from_dict

# The collectors time out after five seconds. The rest allows for SSH and a busy node.
COLLECT_SECONDS = 20.0


@dataclass(frozen=True, slots=True)
class Observation:
    """A snapshot of the facts by node name, and the health report derived from them."""

    facts: dict[str, NodeFacts | Unreachable]
    verdict: HealthReport


class _Response(NamedTuple):
    node: str
    result: RemoteResult
    facts: NodeFacts | Unreachable


def desired_state(environment: Environment) -> DesiredState:
    def expected(node: Node) -> ExpectedNode:
        # Use `trivet ssh`: the operator may not reach the private address, and the login user is not always root.
        shell = f"trivet ssh {environment.label} {node.name} --machine --"
        return ExpectedNode(node.name, node.address, in_service=node.in_service, shell=shell)

    return DesiredState(
        environment=environment.name,
        nodes=tuple(map(expected, environment.nodes)),
        web_nodes=tuple(map(expected, environment.web_nodes)),
        gateways=environment.gateways,
        terms=environment.terms,
        label=environment.label,
        lacks_backups=environment.lacks_backups,
        lacks_redundancy=environment.lacks_redundancy,
        served_by_release=environment.application is not None and environment.application.role is None,
        checked_within_seconds=2 * environment.balancer.checks.notice_seconds if environment.balancer else None,
    )


def observe(
    nodes: Nodes, *, pause_seconds: float = 0.0, heal_from: Node | None = None, extended_timeout: bool = False
) -> Observation:
    """Collect and assess the facts of every node. An unreachable node is reported in the result, not raised.

    Args:
        pause_seconds: The delay between nodes. Collecting costs a node a third of a CPU second, which should not
            hit all nodes at once under load.
        heal_from: Query the GlusterFS heal status, by far the most expensive fact, on this node only. The other
            nodes' connections to the bricks are then not checked.
        extended_timeout: Give the services more time to respond, in case the nodes are overloaded.
    """
    environment = nodes.environment
    return _assess(environment, _collect(nodes, environment.machines, pause_seconds, heal_from, extended_timeout))


def observe_cached(nodes: Nodes, *, heal_from: Node | None = None) -> Observation:
    """Assess the healers' cached facts. Unless they show a healthy environment, collect all facts as ``observe`` does.

    A problem is therefore never reported from old facts, nor from facts of different ages.
    """
    environment = nodes.environment

    def read(node: Node) -> _Response:
        # A web node has no healer.
        return _request(nodes, node, ["--cached"] if node in environment.nodes else [])

    responses = nodes.in_parallel(read, environment.machines)
    cached = _assess(environment, responses)
    if cached.verdict.state is State.HEALTHY:
        return cached
    # Do not wait for an unreachable node a second time.
    lost = [response for response in responses if not response.result.reached]
    reached = [node for node, response in zip(environment.machines, responses, strict=True) if response.result.reached]
    return _assess(environment, [*lost, *_collect(nodes, reached, 0.0, heal_from)])


def _collect(
    nodes: Nodes, targets: Sequence[Node], pause_seconds: float, heal_from: Node | None, extended_timeout: bool = False
) -> list[_Response]:
    positions = {node.name: number for number, node in enumerate(targets)}

    def collect(node: Node) -> _Response:
        time.sleep(pause_seconds * positions[node.name])
        skips_heal = heal_from is not None and node.name != heal_from.name
        options = ["--without-heal"] if skips_heal else []
        if extended_timeout:
            response = _request(nodes, node, [*options, "--extended-timeout"], COLLECT_SECONDS + EXTENDED_SECONDS)
            # An older agent, or the observer's sudo rule, rejects the option.
            if response.result.code == 0 or not response.result.reached:
                return response
        return _request(nodes, node, options)

    return nodes.in_parallel(collect, targets)


def _request(nodes: Nodes, node: Node, options: Sequence[str], seconds: float = COLLECT_SECONDS) -> _Response:
    requested_at = time.time()
    result = nodes.run_agent(node, ["collect", *options], seconds)
    return _Response(node.name, result, _parse_facts(result, requested_at, time.time()))


def _assess(environment: Environment, responses: Sequence[_Response]) -> Observation:
    facts = {response.node: response.facts for response in responses}
    return Observation(facts, assess(desired_state(environment), facts))


def _parse_facts(result: RemoteResult, requested_at: float, received_at: float) -> NodeFacts | Unreachable:
    if not result.reached:
        return Unreachable(f"SSH: {result.error or 'no response'}")
    try:
        response = json.loads(result.output)
        if not isinstance(response, dict):
            raise TypeError("facts must be a JSON object")
        return facts_from_dict(response, asked_at=requested_at, answered_at=received_at)
    except (ValueError, TypeError, KeyError):
        reason = result.reason.splitlines()[-1]
        if re.search(r"trivet-agent: (command )?not found", reason):
            return Unreachable("it is not set up yet: the agent is not installed", is_set_up=False)
        return Unreachable(f"the agent did not respond: {reason}")
