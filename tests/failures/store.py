# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup repository on this machine, for a lab."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.failures.commands import on, trivet
from trivet.containers.machine import install_packages
from trivet.machines.lab import LabState

PORT = 8103
FIRST_BACKUP_SECONDS = 300
LOGS_SECONDS = 180
"""The documented limit on data loss while nodes are down."""


@contextmanager
def serving_store(address: str, folder: Path, *options: str) -> Iterator[None]:
    """Serve a directory over restic's REST protocol. The options are passed to rclone."""
    install_packages(print, ("rclone",))
    with subprocess.Popen(["rclone", "serve", "restic", "--addr", address, *options, folder]) as store:
        try:
            yield
        finally:
            store.terminate()


@contextmanager
def backed_up_here(lab: LabState, folder: Path) -> Iterator[None]:
    """Enable the lab's backups, with a repository in this directory."""
    address, setting = f"{lab.host_address}:{PORT}", lab.inventory / "group_vars/all/backup.yml"
    with serving_store(address, folder):
        try:
            # Use a unique path: a node may still be uploading to the repository of an earlier run.
            setting.write_text(f"backup_enabled: true\nbackup_repository: rest:http://{address}/{time.time_ns()}/\n")
            trivet("converge", lab.name, timeout=1800)
            if on(lab.nodes[0].name, "mariadb -Ne 'SELECT @@log_bin'").strip() == "0":
                trivet("node", "restart", lab.name, "--all", "--yes", timeout=1800)
            yield
        finally:
            setting.unlink()


def back_up(lab: LabState) -> None:
    """Create a backup, waiting for the automatic first backup of a new repository to end."""
    end = time.monotonic() + FIRST_BACKUP_SECONDS
    command = ["trivet", "backup", "create", lab.name]
    while (result := subprocess.run(command, capture_output=True, text=True, timeout=900)).returncode:
        assert "a backup is already running" in " ".join(result.stderr.split()) and time.monotonic() < end, (
            result.stderr
        )
        time.sleep(5)


def shipped(node: str) -> dict:
    """Return the record of the last uploaded binary log."""
    return json.loads(on(node, "cat /srv/shared/.trivet/backup/shipped.json 2>/dev/null || echo {}"))
