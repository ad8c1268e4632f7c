# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab that an earlier release has created, with a shop, a backup and a branch environment. Needs the Git history."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.failures.commands import on, trivet
from tests.features.lab import POSTPONE_VERIFICATION
from tests.push.clones import Clone
from tests.push.developer import Desk, changed
from tests.takeover.data import BACKUP, BRANCH, CREATE_TABLE, LAB, MEDIA_FILE, SNAPSHOT
from trivet.machines.lab import LabState
from trivet.paths import collection_root


@dataclass(frozen=True)
class Release:
    checkout: Path

    def trivet(self, *arguments: str) -> str:
        """Run the release with its own locked packages, which are for Debian's Python."""
        command = [self.checkout / "bin/trivet", *arguments]
        variables = os.environ | {"PATH": f"/usr/bin:{os.environ['PATH']}", "TRIVET_VENV": ""}
        result = subprocess.run(command, env=variables, input="", capture_output=True, text=True, timeout=1800)
        assert result.returncode == 0, result.stdout[-3000:] + result.stderr
        return result.stdout


@pytest.fixture(scope="session")
def release(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Release]:
    earlier = Release(tmp_path_factory.mktemp(request.param))
    archive = subprocess.check_output(["git", "archive", request.param], cwd=collection_root())
    subprocess.run(["tar", "--extract", "--directory", earlier.checkout], input=archive, check=True)
    assert "rollout" not in earlier.trivet("--help"), "the current code was imported"
    failures = request.session.testsfailed
    yield earlier
    # The next release needs a new lab. After a failure, bin/test saves the logs first.
    if request.session.testsfailed == failures:
        trivet("lab", "down", LAB, "--yes")


@pytest.fixture(scope="session")
def desk(release: Release) -> Desk:
    """Create everything with the earlier release, and return the developer's clone."""
    release.trivet("lab", "up", LAB, "--like", "production", "--grid")
    lab = LabState.load(LAB)
    on(f"{LAB}-grid", POSTPONE_VERIFICATION)
    projects = lab.inventory / "group_vars/all/projects.yml"
    projects.write_text(projects.read_text().replace("integration: false", "integration: true"))
    projects.with_name("backup.yml").write_text("backup_enabled: true\n")
    release.trivet("converge", LAB)

    clone = Clone(lab, shutil.copytree(release.checkout / "demo/store", release.checkout / "shop"))
    clone.git("init", "--quiet", "-b", "production")
    changed(desk := Desk(clone), "earlier")
    for target, branch in ((LAB, "production"), (BRANCH, "main")):
        code, output = clone.push(f"HEAD:refs/heads/{branch}")
        assert code == 0, output
        release.trivet("db", "sql", target, CREATE_TABLE)
        release.trivet("ssh", target, "--", "sh", "-c", f"echo earlier > {MEDIA_FILE}")
    release.trivet("environment", "snapshot", "create", BRANCH, SNAPSHOT)
    release.trivet("backup", "create", LAB, "--keep", BACKUP)
    return desk
