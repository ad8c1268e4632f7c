# SPDX-License-Identifier: GPL-3.0-or-later
"""A developer's access to the grid machine: a clone and an SSH key."""

from __future__ import annotations

import http.client
import subprocess
from dataclasses import dataclass
from typing import Any

import yaml

from tests.push.clones import MARK, PUSH_SECONDS, Clone
from trivet.machines.ansible import load_environment, run_playbook
from trivet.machines.lab import LabState

VIEWER = "viewer_ed25519"
FORGET = "cd /srv/trivet/git/shop.git && for name in main feature/x; do git update-ref -d refs/heads/$name; done"
PROJECTS = """\
---
trivet_projects:
  shop:
    branches: {{production: {lab}}}
    integration: true
    roles: {{lab: admin, vera: viewer}}
    keys:
      - {{name: lab, key: {lab_key}}}
      - {{name: vera, key: {viewer_key}}}
"""


@dataclass
class Desk:
    """A developer with a clone and a key, but no shell on the grid machine."""

    clone: Clone

    def asks(self, *words: str, key: str = "push_ed25519", stdin: str = "") -> tuple[int, str]:
        """Send a command to the grid machine over SSH, and return its exit code and output."""
        ssh = [word.replace("push_ed25519", key) for word in self.clone.ssh]
        done = subprocess.run(
            [*ssh, f"git@{self.clone.address}", *words],
            input=stdin,
            capture_output=True,
            text=True,
            timeout=PUSH_SECONDS,
            check=False,
        )
        return done.returncode, done.stdout if done.returncode == 0 else done.stdout + done.stderr

    def page(self, branch: str, path: str = "/assets/push.txt") -> tuple[int, str]:
        """Request a page of a branch environment through the router."""
        code, output = self.asks("environment", "info", branch, "--json")
        assert code == 0, output
        host = output.partition('"host": "')[2].partition('"')[0]
        connection = http.client.HTTPConnection(self.clone.address, timeout=60)
        connection.request("GET", path, headers={"Host": host})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def changed(desk: Desk, text: str) -> str:
    (desk.clone.folder / MARK).write_text(text, encoding="utf-8")
    return desk.clone.commit()


def set_up_branches(lab: LabState, check: bool = False, **variables: Any) -> int:
    """Converge the grid machine alone, with branch environments and a viewer. Return the number of changes."""
    if not (viewer := lab.ssh_key.with_name(VIEWER)).exists():
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(viewer)], check=True)
    own, other = (viewer.with_name(f"{name}.pub").read_text().strip() for name in ("push_ed25519", VIEWER))
    projects = yaml.safe_load(PROJECTS.format(lab=lab.name, lab_key=own, viewer_key=other))
    environment = load_environment(lab.name)
    return run_playbook(environment, "grid/configure.yml", variables={**projects, **variables}, check=check).changed
