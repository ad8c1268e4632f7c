# SPDX-License-Identifier: GPL-3.0-or-later
"""Set up nodes and a grid machine without a checkout: `bin/test installed`.

The last commit is installed twice: with pip, and as a collection. TRIVET_INSTALLED_LAB names the lab (default
``installed``), which is created if missing.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.failures.commands import on
from tests.push.clones import Clone
from trivet.machines.ansible.settings import vault_password_file
from trivet.machines.lab import LabState
from trivet.operations.demo_project import copy_demo_shop
from trivet.paths import collection_root, labs_directory

NAME = os.environ.get("TRIVET_INSTALLED_LAB", "installed")
RELEASE = "bookworm"
"""The nodes' Debian release. The grid machine has Debian 13."""
CHANGED = re.compile(r"^(\S+) +: ok=\d+ +changed=(\d+) ", re.MULTILINE)


class Operator:
    """Runs commands in its own virtual environment, with nothing of this checkout on any search path."""

    def __init__(self, home: Path) -> None:
        self.home = home
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("PYTHON", "ANSIBLE"))}
        self.environment = {**inherited, "PATH": f"{home}/venv/bin:/usr/sbin:/usr/bin:/sbin:/bin"}

    def run(self, *words: str, **variables: str) -> str:
        result = subprocess.run(
            words,
            cwd=self.home,
            env={**self.environment, **variables},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=1800,
        )
        assert result.returncode == 0, f"{' '.join(words)}: {result.stdout[-4000:]}\n{result.stderr[-4000:]}"
        return result.stdout


@pytest.fixture(scope="module")
def operator(tmp_path_factory: pytest.TempPathFactory) -> Operator:
    operator = Operator(tmp_path_factory.mktemp("operator"))
    operator.run(sys.executable, "-m", "venv", "venv")
    # Both installations use this clone, so that a commit during the test cannot make them differ.
    operator.run("git", "clone", "--quiet", collection_root().as_uri(), "source")
    # Compile on import instead: few of Ansible's modules are used.
    operator.run("pip", "install", "--quiet", "--no-compile", f"git+{(operator.home / 'source').as_uri()}")
    return operator


@pytest.fixture(scope="module")
def lab(operator: Operator) -> LabState:
    operator.run("trivet", "lab", "up", NAME, "--like", "production", "--release", RELEASE, "--grid")
    operator.run("trivet", "converge", NAME)
    return LabState.load(NAME)


def assert_push_deploys(lab: LabState, folder: Path, words: str) -> None:
    clone = Clone(lab, copy_demo_shop(RELEASE, folder / "shop"))
    clone.git("init", "--quiet", "-b", "production")
    (clone.folder / "pub" / "installed.txt").write_text(words)
    clone.commit()
    code, output = clone.push()
    assert code == 0, output
    read = "trivet-agent release run current -- cat pub/installed.txt 2>&1 >/dev/null"
    assert {on(node.name, read).strip() for node in lab.nodes} == {words}


def changed_tasks(output: str) -> str:
    """Return the tasks in the output of ansible-playbook that changed a host."""
    return "\n".join(task for task in output.split("\n\n") if "\nchanged: " in task)


def test_pip_installation_sets_up_the_lab(operator: Operator, lab: LabState, tmp_path: Path) -> None:
    assert_push_deploys(lab, tmp_path, "by pip")
    operator.run("trivet", "status", NAME, "--fresh")


def test_collection_changes_nothing_on_converged_nodes(operator: Operator, lab: LabState, tmp_path: Path) -> None:
    """The grid machine gets a Trivet that is built from the collection, and deploys with it."""
    operator.run("ansible-galaxy", "collection", "build", "source")
    archive = next(operator.home.glob("trivet-commerce-*.tar.gz"))
    operator.run("ansible-galaxy", "collection", "install", "--offline", "--no-deps", "-p", "collections", str(archive))
    output = operator.run(
        *("ansible-playbook", "--inventory", str(labs_directory() / NAME / "inventory"), "trivet.commerce.site"),
        ANSIBLE_COLLECTIONS_PATH=str(operator.home / "collections"),
        ANSIBLE_VAULT_PASSWORD_FILE=str(vault_password_file()),
        ANSIBLE_PIPELINING="True",
    )
    changed = {host: int(count) for host, count in CHANGED.findall(output)}
    assert lab.builder is not None and changed.pop(lab.builder.name) > 0
    assert changed == {node.name: 0 for node in lab.nodes}, changed_tasks(output)
    assert_push_deploys(lab, tmp_path, "by the collection")
    operator.run("trivet", "status", NAME, "--fresh")
