# SPDX-License-Identifier: GPL-3.0-or-later
"""Plain Ansible can apply the part of one role."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[3]


@pytest.mark.parametrize(("playbook", "hosts"), [("site.yml", "trivet_nodes"), ("web/configure.yml", "trivet_web")])
def test_each_role_s_part_of_a_converge_has_its_tag(playbook: str, hosts: str) -> None:
    plays = yaml.safe_load((ROOT / "playbooks" / playbook).read_text(encoding="utf-8"))
    nodes = [play for play in plays if play.get("hosts") == hosts][-1]
    tasks: list[dict[str, Any]] = [*nodes["tasks"], *nodes.get("post_tasks", ())]
    for task in tasks:
        role = task.get("ansible.builtin.import_role") or task["ansible.builtin.include_role"]
        name = role["name"].rpartition(".")[2]
        wanted = "application" if "{{" in role["name"] else name
        assert task["tags"] == wanted, task["name"]
        if "ansible.builtin.include_role" in task:
            assert role["apply"] == {"tags": wanted}, task["name"]
