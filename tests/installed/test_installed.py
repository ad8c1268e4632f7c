# SPDX-License-Identifier: GPL-3.0-or-later
"""Nodes and a grid machine, set up without a clone: `bin/test installed`.

The last commit is installed twice: by pip, and as a collection. The lab is the one that TRIVET_INSTALLED_LAB names, by
default ``installed``; it is created if missing.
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
"""Of the nodes. The grid machine has Debian 13."""
CHANGED = re.compile(r"^(\S+) +: ok=\d+ +changed=(\d+) ", re.MULTILINE)


class Operator:
    """Has a virtual environment in a folder, and nothing of this clone on any path."""

    def __init__(self, home: Path) -> None:
        self.home = home
        kept = {name: value for name, value in os.environ.items() if not name.startswith(("PYTHON", "ANSIBLE"))}
        self.environment = {**kept, "PATH": f"{home}/venv/bin:/usr/sbin:/usr/bin:/sbin:/bin"}

    def run(self, *words: str, **variables: str) -> str:
        done = subprocess.run(
            words,
            cwd=self.home,
            env={**self.environment, **variables},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=1800,
        )
        assert done.returncode == 0, f"{' '.join(words)}: {done.stdout[-4000:]}\n{done.stderr[-4000:]}"
        return done.stdout


@pytest.fixture(scope="module")
def operator(tmp_path_factory: pytest.TempPathFactory) -> Operator:
    made = Operator(tmp_path_factory.mktemp("operator"))
    made.run(sys.executable, "-m", "venv", "venv")
    made.run("pip", "install", "--quiet", f"git+{collection_root().as_uri()}")
    return made


@pytest.fixture(scope="module")
def lab(operator: Operator) -> LabState:
    operator.run("trivet", "lab", "up", NAME, "--like", "production", "--release", RELEASE, "--grid")
    operator.run("trivet", "converge", NAME)
    return LabState.load(NAME)


def goes_live(lab: LabState, folder: Path, words: str) -> None:
    clone = Clone(lab, copy_demo_shop(RELEASE, folder / "shop"))
    clone.git("init", "--quiet", "-b", "production")
    (clone.folder / "pub" / "installed.txt").write_text(words)
    clone.commit()
    code, told = clone.push()
    assert code == 0, told
    read = "trivet-agent release run current -- cat pub/installed.txt 2>&1 >/dev/null"
    assert {on(node.name, read).strip() for node in lab.nodes} == {words}


def test_what_pip_installed_sets_all_up(operator: Operator, lab: LabState, tmp_path: Path) -> None:
    goes_live(lab, tmp_path, "by pip")
    operator.run("trivet", "status", NAME)


def test_the_collection_finds_the_nodes_as_it_wants_them(operator: Operator, lab: LabState, tmp_path: Path) -> None:
    """The grid machine gets a Trivet that is built of the collection, and deploys with that."""
    operator.run("git", "clone", "--quiet", collection_root().as_uri(), "source")
    operator.run("ansible-galaxy", "collection", "build", "source")
    archive = next(operator.home.glob("trivet-commerce-*.tar.gz"))
    operator.run("ansible-galaxy", "collection", "install", "--offline", "--no-deps", "-p", "collections", str(archive))
    said = operator.run(
        *("ansible-playbook", "--inventory", str(labs_directory() / NAME / "inventory"), "trivet.commerce.site"),
        ANSIBLE_COLLECTIONS_PATH=str(operator.home / "collections"),
        ANSIBLE_VAULT_PASSWORD_FILE=str(vault_password_file()),
        ANSIBLE_PIPELINING="True",
    )
    changed = {host: int(count) for host, count in CHANGED.findall(said)}
    assert lab.builder is not None and changed.pop(lab.builder.name) > 0
    assert changed == {node.name: 0 for node in lab.nodes}, said[-4000:]
    goes_live(lab, tmp_path, "by the collection")
    operator.run("trivet", "status", NAME)
