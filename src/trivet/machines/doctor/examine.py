# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect facts from all machines of an environment in parallel, and apply the doctor's rules."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.machines.doctor.facts import Machine
from trivet.machines.doctor.gateway import GatewayRecommendation, recommend_gateway_mode
from trivet.machines.doctor.rules import RULES, Problem, Rule, Site, find_problems
from trivet.machines.remote import Nodes
from trivet.model.environment import Node
from trivet.node.health.external import describe_exit
from trivet.node.specs.files import BRICK
from trivet.node.specs.host import NODE_FILE
from trivet.release.runtime.mail import relay_address
from trivet.text import abbreviate

COLLECT_SCRIPT = Path(__file__).with_name("collect.py")
COLLECT_TIMEOUT_SECONDS = 120.0


@dataclass(frozen=True, slots=True)
class Examination:
    """The problems that the doctor found, blocking ones first.

    Attributes:
        gateway: The recommended gateway mode; None if it was not tested.
    """

    environment: str
    problems: tuple[Problem, ...]
    gateway: GatewayRecommendation | None = None

    @property
    def stops(self) -> tuple[Problem, ...]:
        """The problems that block a converge."""
        return tuple(problem for problem in self.problems if problem.stops)

    def to_dict(self) -> dict[str, Any]:
        names = ("node", "reason", "next_command", "stops")
        problems = [{name: getattr(problem, name) for name in names} for problem in self.problems]
        gateway = {"mode": self.gateway.mode, "reason": self.gateway.reason} if self.gateway else None
        return {"environment": self.environment, "problems": problems, "gateway": gateway}


def examine(nodes: Nodes, *, fetch: bool = True, rules: Sequence[Rule] = RULES, gateway: bool = False) -> Examination:
    """Check every machine without changing it. An unreachable machine is reported as a problem.

    Args:
        fetch: Also check each machine's package repositories, which takes seconds.
        gateway: Also test which gateway mode works. This may assign a free address to a node for two seconds.
    """
    environment = nodes.environment
    results = nodes.in_parallel(lambda node: collect_facts(nodes, node, fetch=fetch), environment.machines)
    results_by_node = dict(zip([node.name for node in environment.machines], results, strict=True))
    site = Site(
        environment,
        machines={name: result for name, result in results_by_node.items() if isinstance(result, Machine)},
        silent={name: result for name, result in results_by_node.items() if isinstance(result, str)},
    )
    recommendation = recommend_gateway_mode(nodes, site) if gateway else None
    if recommendation is not None:
        rules = (*rules, lambda _site: iter(recommendation.problems))
    return Examination(environment.name, tuple(find_problems(site, rules)), recommendation)


def collect_facts(nodes: Nodes, node: Node, *, fetch: bool = False) -> Machine | str:
    """Return a machine's facts, or an error message if they cannot be collected.

    Args:
        fetch: Also check its package repositories, which takes seconds.
    """
    arguments = {
        "free_addresses": nodes.environment.gateways,
        "brick": str(nodes.environment.terms[BRICK]),
        "node_file": str(NODE_FILE.default),
        "fetch": fetch,
        "relay": relay_address(nodes.environment.variables),
    }
    argv = ["python3", "-I", "-S", "-", json.dumps(arguments)]
    requested_at = time.time()
    result = nodes.send(node, argv, COLLECT_SCRIPT.read_text(encoding="utf-8"), COLLECT_TIMEOUT_SECONDS)
    if result.code != 0:
        return (result.error or result.output or describe_exit(result.code)).strip()
    return Machine.of(json.loads(result.output), requested_at, time.time())


def raise_on_blocking_problems(examination: Examination, label: str) -> None:
    """Raise an InputError that lists the first blocking problems, if there are any.

    Args:
        label: The environment's name on the command line.
    """
    if not examination.stops:
        return
    messages = [
        f"{problem.node}: {problem.reason}" if problem.node else problem.reason for problem in examination.stops
    ]
    summary = abbreviate(messages, "; ", conjunction="; and")
    raise InputError(f"{summary}; nothing was changed", f"trivet doctor {label}")
