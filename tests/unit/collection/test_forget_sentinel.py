# SPDX-License-Identifier: GPL-3.0-or-later
"""The script that removes a replaced machine from the Sentinels works with either engine's client under ``sh``."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from trivet.paths import collection_root


@pytest.mark.parametrize("client", ["redis-cli", "valkey-cli"])
def test_both_instances_are_reset(client: str, tmp_path: Path) -> None:
    (task,) = yaml.safe_load((collection_root() / "roles/redis/tasks/forget.yml").read_text())
    script = task["trivet.commerce.command"]["argv"][4]
    for program in ("head", "paste", "grep"):
        (tmp_path / program).symlink_to(shutil.which(program))
    reply = "printf '%s\\n' num-slaves 2 num-other-sentinels 2 quorum"
    (tmp_path / client).write_text(f'#!/bin/sh\necho "$*" >>{tmp_path}/asked\n{reply}\n')
    (tmp_path / client).chmod(0o755)
    argv = ["/bin/sh", "-c", script, "forget", "192.0.2.1", "26379", "2"]
    subprocess.run(argv, env={"PATH": str(tmp_path)}, check=True, timeout=30)
    resets = [line.split()[-1] for line in (tmp_path / "asked").read_text().splitlines() if "RESET" in line]
    assert resets == ["cache", "session"]
