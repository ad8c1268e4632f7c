# SPDX-License-Identifier: GPL-3.0-or-later
"""A replacement machine rejects a brick on its root file system unless that is allowed."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

import pytest

from trivet.machines.ansible.settings import ansible_environment, ansible_executable

PLAY = """
- hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - ansible.builtin.include_role: {name: trivet.commerce.files, tasks_from: place.yml}
"""


@pytest.mark.parametrize(
    ("brick", "allowed", "code"), [("/none/b", "no", 2), ("/none/b", "yes", 0), ("/proc/b", "no", 0)]
)
def test_brick_on_the_root_file_system_is_rejected(brick: str, allowed: str, code: int, tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text(PLAY)
    variables = json.dumps({"files_brick": brick, "files_brick_on_root_filesystem": allowed})
    argv = [ansible_executable("ansible-playbook"), str(tmp_path / "play.yml"), "--extra-vars", variables]
    process = subprocess.run(argv, env={**os.environ, **ansible_environment()}, capture_output=True, text=True)
    assert process.returncode == code, process.stdout + process.stderr
    assert ("is on the root file system: mount a separate" in process.stdout) == (code != 0)
