# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the activities that the grid machine records for pushes and other actions."""

from __future__ import annotations

import json
from typing import Any

from trivet.branches.names import environment_id
from trivet.errors import InputError
from trivet.machines.ansible import load_environment
from trivet.operations.integration import inventory_of, is_branch, local_integration, resolve_branch, run_on_grid
from trivet.push.activity import activities, read_log, to_dict
from trivet.push.settings import ACTIVITIES

TIMEOUT_SECONDS = 60.0


def list_activities(environment: str, limit: int) -> list[dict[str, Any]]:
    """Return the latest activities, newest first. On a controller, query the grid machine.

    Args:
        environment: ENV or PROJECT:BRANCH. On the grid machine, an empty string selects all environments.
    """
    if ACTIVITIES.is_dir():
        return [to_dict(record) for record in activities(ACTIVITIES, _recorded_name(environment))[:limit]]
    records: list[dict[str, Any]] = json.loads(_query_grid(environment, "list", "--limit", str(limit), "--json"))[
        "activities"
    ]
    return records


def log(environment: str, name: str = "") -> str:
    """Return the log of an activity; by default, of the environment's newest one."""
    if not ACTIVITIES.is_dir():
        return _query_grid(environment, "log", *([name] if name else []))
    known = [record.id for record in activities(ACTIVITIES, _recorded_name(environment))]
    if not name and not known:
        raise InputError(f"{environment} has no activities yet")
    if name and name not in known:
        raise InputError(f"{environment} has no activity {name}", f"trivet activity list {environment}")
    return read_log(ACTIVITIES, name or known[0])


def _recorded_name(name: str) -> str:
    """Return the name under which an environment's activities are recorded, even if its branch was deleted."""
    integration = local_integration()
    if not is_branch(integration, name):
        return name
    project, branch = resolve_branch(integration, name)
    return inventory_of(project, branch) or environment_id(project, branch)


def _query_grid(name: str, subcommand: str, *words: str) -> str:
    if not name:
        raise InputError(
            "specify an environment: activities are stored on its grid machine", "trivet activity list ENV"
        )
    project, colon, branch = name.partition(":")
    environment = load_environment(project)
    return run_on_grid(
        environment, ["activity", subcommand, f"{environment.label}{colon}{branch}", *words], TIMEOUT_SECONDS
    )
