# SPDX-License-Identifier: GPL-3.0-or-later
"""Each role can be applied on its own with ansible-playbook --tags."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[3]


@pytest.mark.parametrize(("playbook", "hosts"), [("site.yml", "trivet_nodes"), ("web/configure.yml", "trivet_web")])
def test_each_role_is_tagged_with_its_name(playbook: str, hosts: str) -> None:
    plays = yaml.safe_load((ROOT / "playbooks" / playbook).read_text(encoding="utf-8"))
    nodes = [play for play in plays if play.get("hosts") == hosts][-1]
    tasks: list[dict[str, Any]] = [*nodes["tasks"], *nodes.get("post_tasks", ())]
    for task in tasks:
        role = task.get("ansible.builtin.import_role") or task["ansible.builtin.include_role"]
        name = role["name"].rpartition(".")[2]
        tag = "application" if "{{" in role["name"] else name
        assert task["tags"] == tag, task["name"]
        if "ansible.builtin.include_role" in task:
            assert role["apply"] == {"tags": tag}, task["name"]
