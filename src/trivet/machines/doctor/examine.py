# SPDX-License-Identifier: GPL-3.0-or-later
"""Looks at all machines of an environment at once, and has what was seen judged."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.machines.doctor.facts import Machine
from trivet.machines.doctor.gateway import Fit, try_gateway
from trivet.machines.doctor.rules import RULES, Problem, Rule, Site, problems_of
from trivet.machines.remote import Nodes
from trivet.model.environment import Node
from trivet.node.health.external import silent_end
from trivet.node.specs.files import BRICK
from trivet.node.specs.host import NODE_FILE
from trivet.release.runtime.mail import relay_of

LOOK = Path(__file__).with_name("collect.py")
LOOK_SECONDS = 120.0
SHOWN = 5


@dataclass(frozen=True, slots=True)
class Examination:
    """What was found; what stops a converge comes first.

    Attributes:
        gateway: which gateway mode fits; None where that was not asked.
    """

    environment: str
    problems: tuple[Problem, ...]
    gateway: Fit | None = None

    @property
    def stops(self) -> tuple[Problem, ...]:
        """What a converge would stumble over."""
        return tuple(problem for problem in self.problems if problem.stops)

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        names = ("node", "reason", "next_command", "stops")
        found = [{name: getattr(problem, name) for name in names} for problem in self.problems]
        fit = {"mode": self.gateway.mode, "reason": self.gateway.reason} if self.gateway else None
        return {"environment": self.environment, "problems": found, "gateway": fit}


def examine(nodes: Nodes, *, fetch: bool = True, rules: Sequence[Rule] = RULES, gateway: bool = False) -> Examination:
    """Look at every machine, and change nothing. One that does not answer is part of what was found.

    Args:
        fetch: ask the package repositories of each machine too, which takes seconds.
        rules: what to judge.
        gateway: find out which gateway mode fits, too. For that a node may have a free address for two seconds.
    """
    environment = nodes.environment
    looks = nodes.at_once(lambda node: look_at(nodes, node, fetch=fetch), environment.machines)
    seen = dict(zip([node.name for node in environment.machines], looks, strict=True))
    site = Site(
        environment,
        machines={name: found for name, found in seen.items() if isinstance(found, Machine)},
        silent={name: found for name, found in seen.items() if isinstance(found, str)},
    )
    if not gateway:
        return Examination(environment.name, tuple(problems_of(site, rules)))
    fit = try_gateway(nodes, site)
    return Examination(environment.name, tuple(problems_of(site, (*rules, lambda _site: iter(fit.problems)))), fit)


def look_at(nodes: Nodes, node: Node, *, fetch: bool = False) -> Machine | str:
    """What is to be seen of a machine; a text when it cannot be looked at, which says why.

    Args:
        fetch: ask its package repositories too, which takes seconds.
    """
    asked = {
        "free_addresses": nodes.environment.gateways,
        "brick": str(nodes.environment.terms[BRICK]),
        "node_file": str(NODE_FILE.default),
        "fetch": fetch,
        "relay": relay_of(nodes.environment.variables),
    }
    words = ["python3", "-I", "-S", "-", json.dumps(asked)]
    asked_at = time.time()
    answer = nodes.send(node, words, LOOK.read_text(encoding="utf-8"), LOOK_SECONDS)
    if answer.code != 0:
        return (answer.error or answer.output or silent_end(answer.code)).strip()
    return Machine.of(json.loads(answer.output), asked_at, time.time())


def refuse(found: Examination, label: str) -> None:
    """Refuse to go on where something was found that stops it.

    Args:
        label: what an operator types for ENV.

    Raises:
        InputError: names the first problems, and the command that shows all with what to do.
    """
    if not found.stops:
        return
    told = [f"{problem.node}: {problem.reason}" if problem.node else problem.reason for problem in found.stops]
    more = f"; and {len(told) - SHOWN} more" if len(told) > SHOWN else ""
    raise InputError(f"{'; '.join(told[:SHOWN])}{more}; nothing was touched", f"trivet doctor {label}")
