# SPDX-License-Identifier: GPL-3.0-or-later
"""Real pushes to a grid machine, which builds and deploys to three nodes before it updates the branch."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

import pytest

from tests.failures.commands import incus, trivet
from tests.push.clones import MARK, Clone, shown


def changed(clone: Clone, text: str) -> str:
    (clone.folder / MARK).write_text(text, encoding="utf-8")
    return clone.commit()


def read_until(push: subprocess.Popen[str], words: str) -> str:
    """Return the next line of a running push that contains these words."""
    assert push.stdout is not None
    output = ""
    for line in push.stdout:
        if words in line:
            return line
        output += line
    raise AssertionError(f"the push ended without {words!r}:\n{output}")


def test_empty_commit_redeploys_without_a_build(clone: Clone) -> None:
    commit = clone.commit("--allow-empty")
    code, output = clone.push()
    assert code == 0, output
    assert "Reusing existing build for this tree ID" in output
    assert "Executing deploy hook" in output
    assert clone.there() == commit


def test_push_is_live_on_every_node_and_the_controller_redeploys_it(
    clone: Clone, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = f"live {time.time()}"
    commit = changed(clone, text)
    code, output = clone.push()
    assert code == 0, output
    assert shown(clone) == {text}
    assert clone.there() == commit
    order = [
        "Validating submodules",
        "Validating configuration files",
        "Processing activity: lab pushed to Production",
        "Building application 'store'",
        "Redeploying environment",
        "Executing deploy hook for application store",
        "Opening application store",
        "Environment configuration",
        "Environment routes",
        f"now runs {commit[:7]}",
    ]
    places = [output.index(words) for words in order]
    assert places == sorted(places), output
    monkeypatch.setenv("TRIVET_RELEASES", str(tmp_path / "releases"))
    assert "Fetching store-" in trivet("redeploy", clone.lab.name, "--yes").stderr
    assert shown(clone) == {text}


def refused(clone: Clone, *words: str) -> str:
    """Assert that a push is refused with these phrases and changes nothing. Return its output."""
    before, page = clone.there(), shown(clone)
    code, output = clone.push()
    assert code == 1, output
    for word in words:
        assert word in output, output
    assert "Push refused: nothing was changed" in output
    assert clone.there() == before
    assert shown(clone) == page
    return output


def test_failed_build_fails_the_push(clone: Clone) -> None:
    (clone.folder / "src" / "Broken.php").write_text("<?php broken(\n", encoding="utf-8")
    clone.commit()
    refused(clone, "E: Error building project: The build hook failed with status code", "PHP Parse error")


def test_invalid_configuration_is_reported_before_the_build(clone: Clone) -> None:
    file = clone.folder / ".magento.app.yaml"
    file.write_text(file.read_text(encoding="utf-8").replace("type: php:", "type: php:8.1\ntype: php:"), "utf-8")
    clone.commit()
    output = refused(clone, "E: Error parsing configuration files:", ".magento.app.yaml:")
    assert "Building application" not in output


def test_rejects_a_link_outside_the_repository(clone: Clone) -> None:
    (clone.folder / "php.ini").symlink_to("/etc/trivet/vault-password")
    clone.commit()
    refused(clone, "php.ini is a link to a path outside the repository")


def test_unmapped_branch_error_lists_the_mapping(clone: Clone) -> None:
    code, output = clone.push("production:feature")
    assert code == 1
    assert f"feature is not mapped to an environment; production deploys to {clone.lab.name}" in output


def test_mapped_branch_cannot_be_deleted(clone: Clone) -> None:
    before = clone.there()
    code, output = clone.push(":production")
    assert code == 1
    assert "cannot delete production" in output
    assert clone.there() == before


def test_concurrent_pushes_are_serialized(clone: Clone) -> None:
    other = Clone(clone.lab, clone.folder.parent / "other")
    shutil.copytree(clone.folder, other.folder)
    first = changed(clone, "first")
    changed(other, "second")
    begun = clone.begin()
    read_until(begun, "Building application")
    code, output = other.push()
    begun.communicate(timeout=900)
    assert begun.returncode == 0
    assert code == 1
    assert "Waiting for push" in output and "started at" in output and "by lab" in output
    assert f"lab pushed {first[:7]} to production in the meantime" in output
    assert clone.there() == first
    assert shown(clone) == {"first"}


def test_push_waits_for_another_change(clone: Clone) -> None:
    commit = changed(clone, "waited")
    # The program holds the lease until its input is closed, at the end of the block.
    command = ["trivet", "lock", "run", clone.lab.name, "--", "sh", "-c", "echo started; cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as change:
        assert change.stdout is not None and change.stdout.readline() == "started\n"
        push = clone.begin()
        assert "(running sh)" in read_until(push, "Waiting for ")
    assert change.returncode == 0
    output = push.communicate(timeout=900)[0]
    assert push.returncode == 0, output
    assert clone.there() == commit


def test_push_is_cancelled_during_the_build(clone: Clone) -> None:
    before, page = clone.there(), shown(clone)
    (clone.folder / ".magento.app.yaml").write_text(
        (clone.folder / ".magento.app.yaml")
        .read_text(encoding="utf-8")
        .replace("php bin/store build", "for i in 1 2 3 4 5 6 7 8 9; do echo $i; sleep 2; done"),
        encoding="utf-8",
    )
    clone.commit()
    push = clone.begin()
    read_until(push, "Executing build hook")
    os.killpg(push.pid, signal.SIGKILL)
    push.wait()
    deadline = time.monotonic() + 60
    grid = f"{clone.lab.name}-grid"
    while '"state": "running"' in incus("exec", grid, "--", "trivet", "activity", "list", "--json"):
        assert time.monotonic() < deadline
        time.sleep(1)
    assert clone.there() == before
    assert shown(clone) == page
    left = incus("exec", grid, "--", "incus", "list", "--format", "csv", "--columns", "n").split()
    # The templates of branch environments are kept.
    assert [name for name in left if not name.startswith("trivet-template-")] == []


def test_git_account_rejects_other_commands(clone: Clone) -> None:
    for asked in ([], ["id"], ["git-receive-pack '../../../etc'"], ["git-upload-pack 'shop.git'; id"]):
        done = subprocess.run(
            [*clone.ssh, f"git@{clone.address}", *asked],
            capture_output=True,
            text=True,
            timeout=30,
            stdin=subprocess.DEVNULL,
        )
        assert done.returncode == 1
        assert done.stdout == ""
        assert "this account accepts only `git push`, `git fetch`" in done.stderr
    forwarded = subprocess.run(
        [*clone.ssh, "-N", "-o", "ExitOnForwardFailure=yes", "-R", "0:127.0.0.1:22", f"git@{clone.address}"],
        capture_output=True,
        timeout=30,
        stdin=subprocess.DEVNULL,
    )
    assert forwarded.returncode != 0


def test_git_account_cannot_read_secrets(clone: Clone) -> None:
    grid = f"{clone.lab.name}-grid"
    for path in ("vault-password", f"inventories/{clone.lab.name}/hosts.json", "ssh/id_ed25519"):
        script = f"su -s /bin/sh git -c 'cat /etc/trivet/{path}' 2>&1 || :"
        assert "Permission denied" in incus("exec", grid, "--", "sh", "-c", script)
    assert "password is required" in incus(
        "exec", grid, "--", "sh", "-c", "su -s /bin/sh git -c 'sudo -n id' 2>&1 || :"
    )


def test_oversized_push_fails_with_a_clear_error(clone: Clone) -> None:
    before = clone.there()
    clone.git("config", "core.compression", "0")
    with (clone.folder / "large").open("wb") as stream:
        for _ in range(530):
            stream.write(os.urandom(2**20))
    clone.commit()
    code, output = clone.push()
    assert code == 1
    assert "pack exceeds maximum allowed size" in output
    assert clone.there() == before


def test_controller_reads_activities_from_the_grid_machine(clone: Clone) -> None:
    listed = subprocess.run(
        ["trivet", "activity", "list", clone.lab.name, "--json"], check=True, capture_output=True, text=True
    ).stdout
    newest = json.loads(listed)["activities"][0]
    output = subprocess.run(
        ["trivet", "activity", "log", clone.lab.name, newest["id"]], check=True, capture_output=True, text=True
    ).stdout
    assert newest["verdict"].startswith(output.splitlines()[-1])
    newest_output = subprocess.run(
        ["trivet", "activity", "log", clone.lab.name], check=True, capture_output=True, text=True
    ).stdout
    assert newest_output == output
