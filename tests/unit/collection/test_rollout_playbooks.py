# SPDX-License-Identifier: GPL-3.0-or-later
"""The rollout playbooks cover every service role."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import yaml

from trivet.changes.rollout.service_hooks import LATE_SERVICES
from trivet.node.specs import deprecated
from trivet.node.specs.registry import SETTINGS

ROOT = Path(__file__).resolve().parents[3]


def roles_of(playbook: str, task_file: str) -> list[list[str]]:
    """Return the roles of each task that includes a task file."""
    [play] = yaml.safe_load((ROOT / "playbooks" / "rotation" / playbook).read_text())
    return [
        roles(task)
        for task in play["tasks"]
        if task.get("ansible.builtin.include_role", {}).get("tasks_from") == task_file
    ]


def roles(task: dict[str, Any]) -> list[str]:
    name = task["ansible.builtin.include_role"]["name"].removeprefix("trivet.commerce.")
    return task.get("loop", [name])


def with_task_file(task_file: str) -> set[str]:
    """Return the node service roles that have a task file."""
    return {path.parents[1].name for path in (ROOT / "roles").glob(f"*/tasks/{task_file}.yml")} - {
        *deprecated.ROLES,
        "edge",
    }


def test_rollout_configures_every_service() -> None:
    task_files = ("configure", "install_and_configure")
    configured = [role for task_file in task_files for task in roles_of("start.yml", task_file) for role in task]
    assert sorted(configured) == sorted(with_task_file("start") & with_task_file("configure"))


def test_rollout_stops_and_starts_every_service() -> None:
    started = {role for task in roles_of("start.yml", "start") for role in task}
    stopped = {role for task in roles_of("stop.yml", "stop") for role in task}
    assert started == with_task_file("start")
    # The rollout needs the agent.
    assert stopped == with_task_file("stop") - {"agent"}


def test_every_async_start_is_awaited() -> None:
    async_roles = [role for task in roles_of("start.yml", "start_async") for role in task]
    assert set(async_roles) == with_task_file("start_async")
    assert set(async_roles) <= {role for task in roles_of("start.yml", "start") for role in task}


def test_every_async_stop_is_awaited() -> None:
    [async_roles] = roles_of("stop.yml", "stop_async")
    assert set(async_roles) == with_task_file("stop_async")
    assert set(async_roles) <= {role for task in roles_of("stop.yml", "stop") for role in task}


def test_deferred_starts_are_awaited_in_join() -> None:
    assert roles_of("join.yml", "start") == [[role] for role in LATE_SERVICES]


def test_optional_roles_have_a_matching_enabled_setting() -> None:
    switches = {name.removesuffix("_enabled") for name in SETTINGS if name.endswith("_enabled")}
    assert switches & with_task_file("start") == {"acme", "cache", "dns", "metrics", "rabbitmq", "solr"}
