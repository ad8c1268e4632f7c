# SPDX-License-Identifier: GPL-3.0-or-later
"""Clones of the demo shop that are pushed to a lab."""

from __future__ import annotations

import http.client
import os
import shutil
import subprocess
from pathlib import Path

from trivet.machines.lab import LabState
from trivet.paths import collection_root

PUSH_SECONDS = 900
MARK = "pub/assets/push.txt"


class Clone:
    """A working tree of the demo shop."""

    def __init__(self, lab: LabState, folder: Path) -> None:
        self.lab = lab
        self.folder = folder
        assert lab.builder is not None
        self.address = lab.builder.address

    @property
    def ssh(self) -> list[str]:
        """The SSH command of a client that may push."""
        files = self.lab.ssh_key.parent
        known = ["-o", f"UserKnownHostsFile={files / 'known_hosts'}", "-o", "IdentitiesOnly=yes", "-o", "BatchMode=yes"]
        return ["ssh", "-i", str(files / "push_ed25519"), *known]

    def git(self, *words: str) -> str:
        """Run Git, which must succeed, and return its output."""
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
        return subprocess.run(
            ["git", *identity, *words],
            cwd=self.folder,
            check=True,
            capture_output=True,
            text=True,
            env=self._environment,
        ).stdout.strip()

    def commit(self, *more: str) -> str:
        """Commit all changes, and return the commit ID."""
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message", "a change", *more)
        return self.git("rev-parse", "HEAD")

    def push(self, what: str = "production") -> tuple[int, str]:
        """Force-push, and return the exit code and output."""
        process = self.begin(what)
        output = process.communicate(timeout=PUSH_SECONDS)[0]
        return process.returncode, output

    def begin(self, what: str = "production") -> subprocess.Popen[str]:
        """Start a force-push."""
        return subprocess.Popen(
            ["git", "push", "--force", f"git@{self.address}:shop.git", what],
            cwd=self.folder,
            env=self._environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def there(self) -> str:
        """Return the commit of the remote production branch."""
        listed = self.git("ls-remote", f"git@{self.address}:shop.git", "refs/heads/production")
        return listed.split("\t")[0]

    @property
    def _environment(self) -> dict[str, str]:
        return {**os.environ, "GIT_SSH_COMMAND": " ".join(self.ssh)}


def cloned(lab: LabState, folder: Path) -> Clone:
    """Create a working tree with the demo shop."""
    clone = Clone(lab, folder)
    shutil.copytree(collection_root() / "demo" / "store", folder)
    clone.git("init", "--quiet", "-b", "production")
    clone.commit()
    return clone


def shown(clone: Clone) -> set[str]:
    """Return the gateways' distinct responses for the test file. Repeat, since each proxy may use any node."""
    responses = set()
    for address in clone.lab.gateways * 5:
        connection = http.client.HTTPConnection(address, timeout=10)
        connection.request("GET", "/assets/push.txt", headers={"Host": "shop.example"})
        answer = connection.getresponse()
        responses.add(answer.read().decode() if answer.status == 200 else str(answer.status))
        connection.close()
    return responses
