# SPDX-License-Identifier: GPL-3.0-or-later
"""A playbook runs no further play after a node was unreachable."""

from __future__ import annotations

import pytest
import yaml

from trivet.errors import PlaybookError
from trivet.machines.ansible import run_playbook
from trivet.paths import collection_root

STOP = {"any_errors_fatal": True, "max_fail_percentage": 0}


def read_plays(path):
    for entry in yaml.safe_load(path.read_text()):
        imported = entry.get("ansible.builtin.import_playbook")
        yield from read_plays(path.parent / imported) if imported else [entry]


def test_every_play_that_another_follows_stops_its_playbook():
    plays = [
        (path.name, play)
        for path in (collection_root() / "playbooks").rglob("*.yml")
        for play in list(read_plays(path))[:-1]
        if "any_errors_fatal" in play
    ]
    assert plays and [(name, play["name"]) for name, play in plays if not STOP.items() <= play.items()] == []


def test_these_keywords_stop_a_playbook(tmp_path):
    """With `any_errors_fatal` alone, ansible-core 2.19 counts an unreachable host twice, and runs the next play."""
    local = {"ansible_connection": "local"}
    hosts = {"first": local, "up": local, "down": {"ansible_ssh_executable": str(ssh := tmp_path / "ssh")}}
    ssh.write_text("#!/bin/sh\nexit 255\n")
    ssh.chmod(0o755)
    plays = [
        {"hosts": "up,down", "gather_facts": False, **STOP, "tasks": [{"raw": "true"}]},
        {"hosts": "first", "gather_facts": False, "tasks": [{"raw": f"touch {tmp_path}/ran"}]},
    ]
    (playbook := tmp_path / "steps.yml").write_text(yaml.safe_dump(plays))
    with pytest.raises(PlaybookError, match="unreachable"):
        run_playbook({"all": {"hosts": hosts}}, str(playbook))
    assert not (tmp_path / "ran").exists()
