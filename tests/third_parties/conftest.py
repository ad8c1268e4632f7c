# SPDX-License-Identifier: GPL-3.0-or-later
"""Third-party integrations on one node and a grid machine: `bin/test third-parties`. Tests depend on their order.

The lab is the one that TRIVET_THIRD_PARTIES_LAB names, by default ``third-parties``. It is created if missing.
"""

from __future__ import annotations

import os
from typing import Any

import pytest

from tests.failures.commands import trivet
from trivet.machines.ansible import load_environment, run_playbook
from trivet.machines.ansible.secrets import write_vault
from trivet.paths import labs_directory

LAB = os.environ.get("TRIVET_THIRD_PARTIES_LAB", "third-parties")
NODE, GRID = f"{LAB}-1", f"{LAB}-grid"
ALERTS = "/var/lib/trivet/alerts.jsonl"
written: list[dict[str, Any]] = []


def settle(variables: dict[str, Any]) -> None:
    """Write variables to a vault file, if they changed. Re-encrypting would make a converge copy the file again."""
    if written[-1:] == [variables]:
        return
    written.append(variables)
    receivers = [{"kind": "command", "command": ["flock", ALERTS, "sh", "-c", f"(cat; echo) >>{ALERTS}"]}]
    path = labs_directory() / LAB / "inventory/group_vars/all/third-parties.yml"
    write_vault(path, {"agent_alert_receivers": receivers, **variables})


def played(playbook: str, variables: dict[str, Any], *, check: bool = False) -> list[str]:
    """Run one part of a converge with some settings, and return the tasks that changed something."""
    settle(variables)
    result = run_playbook(load_environment(LAB), playbook, check=check)
    changed = [event.task for event in result.tasks if event.state == "changed"]
    assert bool(changed) == bool(result.changed)
    return changed


@pytest.fixture(scope="session", autouse=True)
def lab() -> None:
    if not (labs_directory() / LAB).is_dir():
        trivet("lab", "up", LAB, "--like", "integration", "--grid", timeout=1800)
    settle({})
    trivet("converge", LAB, timeout=1800)
