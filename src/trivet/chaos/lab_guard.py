# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify that an environment is a lab, so that faults are never injected anywhere else. Read-only."""

from __future__ import annotations

from trivet.errors import GridError, InputError
from trivet.machines.lab import LabState
from trivet.model import Environment

REQUIRED_NODES = 3


def require_lab(environment: Environment) -> LabState:
    """Return the lab behind an environment.

    Setting ``trivet_lab`` is not enough: the lab must exist on this machine, the inventory must be the lab's own, and
    every node must be one of its containers.

    Raises:
        InputError: the environment is not a lab, does not have three nodes, or is behind a load balancer.
    """
    name = environment.variables.get("trivet_lab")
    if not name:
        raise _not_a_lab_error(environment, "its inventory does not belong to a lab")
    try:
        state = LabState.load(str(name))
    except GridError as error:
        raise _not_a_lab_error(environment, error.message) from error
    if environment.inventory.resolve() != state.inventory.resolve():
        raise _not_a_lab_error(environment, f"it refers to lab {name}, but that lab's inventory is {state.inventory}")
    if environment.provider != "incus":
        raise _not_a_lab_error(environment, f"its provider is {environment.provider}")
    containers = {(node.name, node.address) for node in state.machines}
    for node in environment.machines:
        if (node.name, node.address) not in containers or node.ssh_host != node.address:
            raise _not_a_lab_error(environment, f"{node.name} is not one of the containers of lab {name}")
    if len(environment.nodes) != REQUIRED_NODES:
        raise InputError(
            f"{environment.label} has {len(environment.nodes)} node; chaos tests need three",
            f"trivet lab up {environment.label} --like production",
        )
    if environment.balancer:
        raise InputError(
            f"{environment.label} is behind a load balancer; chaos tests need gateway addresses",
            "trivet lab up NAME, without --balancer",
        )
    return state


def _not_a_lab_error(environment: Environment, reason: str) -> InputError:
    return InputError(
        f"trivet test chaos is destructive and runs only on labs, not on {environment.label}: {reason}",
        "trivet lab up",
    )
