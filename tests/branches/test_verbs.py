# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands that access an application on nodes also work for a branch environment."""

from __future__ import annotations

import gzip
import json
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.branches.conftest import PROJECT, Grid, until
from trivet.branches.state import BranchEnvironment
from trivet.errors import InputError

TRIVET = str(Path(sys.executable).with_name("trivet"))


def trivet(*words: str, stdin: str = "", code: int = 0) -> str:
    """Run a command and assert its exit code. Return its standard output, or its standard error if it fails."""
    result = subprocess.run([TRIVET, *words], input=stdin, capture_output=True, text=True, timeout=300, check=False)
    assert result.returncode == code, result.stderr
    return result.stdout if code == 0 else result.stderr


def test_ssh_db_relationships_and_logs_work_for_a_branch(grid: Grid, main: BranchEnvironment, tmp_path: Path) -> None:
    name = f"{PROJECT}:main"
    assert trivet("ssh", name, "--", "printenv", "MAGENTO_CLOUD_BRANCH").strip() == "main"
    assert trivet("ssh", main.id, "--", "id", "--user", "--name").strip() == "app"
    subprocess.run([TRIVET, "ssh", name, "--", "sh", "-c", "exit 7"], check=False, timeout=60)
    assert trivet("db", "sql", name, "SELECT 6 * 7").split() == ["6", "*", "7", "42"]
    file = tmp_path / "main.sql.gz"
    trivet("db", "dump", name, "--file", str(file))
    assert "CREATE TABLE" in gzip.decompress(file.read_bytes()).decode(errors="replace")
    (database,) = (json.loads(trivet("relationships", name, "--json"))["database"],)
    assert database["host"] == "mysql.internal" and "password" not in database
    grid.page("main", "/")
    # nginx writes its log every five seconds.
    until(lambda: '"GET / ' in trivet("logs", name, "access"), 15)


def test_mount_upload_and_download(grid: Grid, main: BranchEnvironment, tmp_path: Path) -> None:
    name = f"{PROJECT}:main"
    assert {item["path"] for item in json.loads(trivet("mount", "list", name, "--json"))} >= {"pub/media"}
    (tmp_path / "up").mkdir()
    (tmp_path / "up" / "Ünö 1.bin").write_bytes(bytes(range(256)) * 300)
    trivet("mount", "upload", name, "pub/media", str(tmp_path / "up"))
    trivet("mount", "download", name, "pub/media", str(tmp_path / "down"))
    assert (tmp_path / "down" / "Ünö 1.bin").read_bytes() == bytes(range(256)) * 300
    assert "has no mount src" in trivet("mount", "upload", name, "src", str(tmp_path / "up"), code=2)


def test_branch_inherits_variables_after_a_deploy(
    grid: Grid, main: BranchEnvironment, feature: BranchEnvironment
) -> None:
    parent, child = f"{PROJECT}:main", f"{PROJECT}:{feature.branch}"
    value = f"it's {time.time()}"
    trivet("variable", "set", parent, "env:FROM_PARENT", value)
    trivet("variable", "set", child, "env:OWN_KEY", "--sensitive", stdin="hidden\n")
    try:
        listed = {item["name"]: item for item in json.loads(trivet("variable", "list", child, "--json"))}
        assert listed["env:FROM_PARENT"]["from"] == "main" and listed["env:FROM_PARENT"]["value"] == value
        assert listed["env:OWN_KEY"]["value"] is None
        trivet("environment", "redeploy", child)
        assert trivet("ssh", child, "--", "printenv", "FROM_PARENT", "OWN_KEY").splitlines() == [value, "hidden"]
        assert "it is inherited from main" in trivet("variable", "delete", child, "env:FROM_PARENT", code=2)
    finally:
        trivet("variable", "delete", parent, "env:FROM_PARENT")


@pytest.mark.long
def test_activation_uses_the_own_release_and_the_parents_data(
    grid: Grid, main: BranchEnvironment, feature: BranchEnvironment, shop: Path
) -> None:
    (shop / "pub" / "assets" / "own.txt").write_text("own", encoding="utf-8")
    try:
        own = grid.push(feature.branch, shop).release
    finally:
        (shop / "pub" / "assets" / "own.txt").unlink()
    mark = f"seen{time.time_ns()}"
    grid.integration.deactivate(PROJECT, feature.branch)
    grid.ask("main", "app", f"echo {mark} >/srv/shared/store/pub/media/{mark}.txt")
    activated = grid.integration.activate(PROJECT, feature.branch, grid.lines.append)
    assert activated.release == own != main.release
    assert activated.parent == "main"
    assert grid.page(feature.branch, "/assets/own.txt") == (200, "own")
    assert grid.ask(feature.branch, "app", f"cat /srv/shared/store/pub/media/{mark}.txt") == mark
    with pytest.raises(InputError, match="is already active"):
        grid.integration.activate(PROJECT, feature.branch, grid.lines.append)
