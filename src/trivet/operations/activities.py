# SPDX-License-Identifier: GPL-3.0-or-later
"""The activities of an environment: what pushes and people did to it, as its grid machine keeps them."""

from __future__ import annotations

import json
from typing import Any

from trivet.branches.names import environment_id
from trivet.errors import InputError, RemoteError
from trivet.machines.ansible import load_environment
from trivet.machines.remote import Nodes
from trivet.operations.integration import here, inventory_of, is_branch, named
from trivet.push.activity import activities, log_of, to_dict
from trivet.push.settings import ACTIVITIES

__all__ = ["listed", "log"]

SECONDS = 60.0


def listed(environment: str, limit: int) -> list[dict[str, Any]]:
    """The last activities, the newest first. Asks the grid machine, unless this is it.

    Args:
        environment: what an operator types for it, or PROJECT:BRANCH; on the grid machine it may be empty, for all.

    Raises:
        InputError: none is named, or it has no grid machine.
        RemoteError: the grid machine does not answer.
    """
    if ACTIVITIES.is_dir():
        return [to_dict(record) for record in activities(ACTIVITIES, _kept_as(environment))[:limit]]
    found: list[dict[str, Any]] = json.loads(_asked(environment, "list", "--limit", str(limit), "--json"))["activities"]
    return found


def log(environment: str, name: str = "") -> str:
    """What an activity told.

    Args:
        name: of the activity; empty for the newest of the environment.

    Raises:
        InputError: there is none, or the environment has no grid machine.
        RemoteError: the grid machine does not answer.
    """
    if not ACTIVITIES.is_dir():
        return _asked(environment, "log", *([name] if name else []))
    known = [record.id for record in activities(ACTIVITIES, _kept_as(environment))]
    if not name and not known:
        raise InputError(f"there is no activity of {environment} yet")
    if name and name not in known:
        raise InputError(f"{environment} has no activity {name}", f"trivet activity list {environment}")
    return log_of(ACTIVITIES, name or known[0])


def _kept_as(name: str) -> str:
    """The name by which activities have an environment: that of a branch outlives it."""
    integration = here()
    if not is_branch(integration, name):
        return name
    project, branch = named(integration, name)
    return inventory_of(project, branch) or environment_id(project, branch)


def _asked(name: str, verb: str, *words: str) -> str:
    if not name:
        raise InputError("name the environment: its grid machine keeps what pushes did", "trivet activity list ENV")
    before, colon, branch = name.partition(":")
    environment = load_environment(before)
    if environment.grid is None:
        raise InputError(f"{environment.name} has no grid machine (group trivet_grid of {environment.inventory})")
    with Nodes(environment) as nodes:
        result = nodes.run(
            environment.grid, ["trivet", "activity", verb, f"{environment.label}{colon}{branch}", *words], SECONDS
        )
    if result.code != 0:
        raise RemoteError(f"{environment.grid.name}: {result.error or result.output.strip()}")
    return result.output
