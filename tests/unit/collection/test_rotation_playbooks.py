# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbooks of a rotation name every role that they must."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import yaml

from trivet.changes.rollout.service_hooks import BEHIND
from trivet.node.specs import deprecated
from trivet.node.specs.registry import SETTINGS

ROOT = Path(__file__).resolve().parents[3]


def roles_of(playbook: str, verb: str) -> list[list[str]]:
    """The roles of each task that calls a verb."""
    [play] = yaml.safe_load((ROOT / "playbooks" / "rotation" / playbook).read_text())
    return [
        roles(task) for task in play["tasks"] if task.get("ansible.builtin.include_role", {}).get("tasks_from") == verb
    ]


def roles(task: dict[str, Any]) -> list[str]:
    name = task["ansible.builtin.include_role"]["name"].removeprefix("trivet.commerce.")
    return task.get("loop", [name])


def with_verb(verb: str) -> set[str]:
    """Roles of a node's service that have a verb."""
    return {path.parents[1].name for path in (ROOT / "roles").glob(f"*/tasks/{verb}.yml")} - {*deprecated.ROLES, "edge"}


def test_a_rotation_configures_every_service() -> None:
    verbs = ("configure", "install_and_configure")
    configured = [role for verb in verbs for task in roles_of("start.yml", verb) for role in task]
    assert sorted(configured) == sorted(with_verb("start") & with_verb("configure"))


def test_a_rotation_stops_and_starts_every_service() -> None:
    started = {role for task in roles_of("start.yml", "start") for role in task}
    stopped = {role for task in roles_of("stop.yml", "stop") for role in task}
    assert started == with_verb("start")
    # The agent is what the rotation asks.
    assert stopped == with_verb("stop") - {"agent"}


def test_what_begins_to_start_is_waited_for() -> None:
    begun = [role for task in roles_of("start.yml", "start_async") for role in task]
    assert set(begun) == with_verb("start_async")
    assert set(begun) <= {role for task in roles_of("start.yml", "start") for role in task}


def test_what_begins_to_stop_is_waited_for() -> None:
    [begun] = roles_of("stop.yml", "stop_async")
    assert set(begun) == with_verb("stop_async")
    assert set(begun) <= {role for task in roles_of("stop.yml", "stop") for role in task}


def test_what_starts_behind_the_others_is_waited_for_later() -> None:
    assert roles_of("join.yml", "start") == [[role] for role in BEHIND]


def test_a_role_is_left_out_only_by_a_switch_of_its_own_name() -> None:
    switches = {name.removesuffix("_enabled") for name in SETTINGS if name.endswith("_enabled")}
    assert switches & with_verb("start") == {"acme", "cache", "dns", "metrics", "rabbitmq", "solr"}
