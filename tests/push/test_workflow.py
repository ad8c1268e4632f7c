# SPDX-License-Identifier: GPL-3.0-or-later
"""A developer's workflow over SSH (push, branch, merge to production), and the limits of a viewer."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.failures.commands import incus, trivet
from tests.push.clones import cloned, shown
from tests.push.developer import FORGET, Desk, changed
from trivet.machines.lab import LabState

pytestmark = pytest.mark.piece(number=2)


@pytest.fixture(scope="module")
def desk(integrated: LabState, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Desk]:
    """A developer who has pushed the branch ``main``."""
    developer = Desk(clone := cloned(integrated, tmp_path_factory.mktemp("workflow") / "shop"))
    # Start from production's commit: Git does not merge unrelated histories.
    clone.git("fetch", "--quiet", f"git@{clone.address}:shop.git", "production")
    clone.git("checkout", "--quiet", "--force", "-B", "main", "FETCH_HEAD")
    changed(developer, "first")
    code, output = clone.push("main")
    assert code == 0, output
    yield developer
    for branch in ("feature/x", "main"):
        developer.asks("environment", "delete", branch)
    incus("exec", f"{integrated.name}-grid", "--", "su", "-s", "/bin/sh", "git", "-c", FORGET)


def test_change_is_merged_from_a_branch_to_production(desk: Desk) -> None:
    clone = desk.clone
    assert desk.page("main") == (200, "first")
    code, output = desk.asks("branch", "feature/x", "main")
    assert code == 0, output
    assert desk.page("feature/x") == (200, "first")
    clone.git("fetch", f"git@{clone.address}:shop.git", "feature/x:feature/x")
    clone.git("checkout", "--quiet", "feature/x")
    commit = changed(desk, "second")
    code, output = clone.push("feature/x")
    assert code == 0, output
    assert (desk.page("feature/x"), desk.page("main")) == ((200, "second"), (200, "first"))
    code, output = desk.asks("environment", "merge", "feature/x")
    assert code == 0 and f"into main and deployed {commit[:7]}" in output, output
    assert desk.page("main") == (200, "second")
    code, output = desk.asks("environment", "merge", "main", "production")
    assert code == 0, output
    assert shown(clone) == {"second"}
    listed = desk.asks("activity", "list", "feature/x")[1]
    assert "branch" in listed and "push" in listed and "lab" in listed


def test_ssh_into_an_application_needs_no_shell_on_the_grid_machine(desk: Desk, tmp_path: Path) -> None:
    clone = desk.clone
    assert desk.asks("ssh", "main", "printenv MAGENTO_CLOUD_BRANCH; id -un | tr a-z A-Z") == (0, "main\nAPP\n")
    assert desk.asks("ssh", "main", "cat", stdin="through\n") == (0, "through\n")
    assert desk.asks("ssh", "main", "exit 7")[0] == 7
    assert "CREATE TABLE" in desk.asks("db", "dump", "main")[1]
    name = trivet("environment", "info", f"{clone.lab.name}:main", "--json").stdout.partition('"id": "')[2]
    (tmp_path / "media").mkdir()
    (tmp_path / "media" / "a b.txt").write_text("by rsync")
    ssh = " ".join([*clone.ssh, f"git@{clone.address}", "ssh"])
    target = f"{name.partition(chr(34))[0]}:/app/pub/media/"
    subprocess.run(["rsync", "-e", ssh, "--recursive", f"{tmp_path}/media/", target], check=True, timeout=120)
    assert desk.asks("ssh", "main", "cat 'pub/media/a b.txt'") == (0, "by rsync")
    # The controller uses the same command as for nodes.
    assert trivet("ssh", f"{clone.lab.name}:main", "--", "printenv", "MAGENTO_CLOUD_BRANCH").stdout == "main\n"


def test_viewer_can_list_but_not_change(desk: Desk) -> None:
    clone = desk.clone
    viewer = "viewer_ed25519"
    assert "main" in desk.asks("environment", "list", key=viewer)[1]
    for words in (("ssh", "main"), ("environment", "delete", "main"), ("db", "dump", "main"), ("branch", "y", "main")):
        code, output = desk.asks(*words, key=viewer)
        assert code == 1 and "vera has the role viewer on" in output
    there = clone.there()
    ssh = " ".join(word.replace("push_ed25519", viewer) for word in clone.ssh)
    push = subprocess.run(
        ["git", "-c", f"core.sshCommand={ssh}", "push", "--force", f"git@{clone.address}:shop.git", "main:production"],
        cwd=clone.folder,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert (
        push.returncode != 0 and "vera has the role viewer on production, but this requires contributor" in push.stderr
    )
    assert clone.there() == there
