# SPDX-License-Identifier: GPL-3.0-or-later
"""Merging branches in a real repository, with a hook that accepts or rejects pushes."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from trivet.errors import ChangeHalted, InputError
from trivet.push.merge import Branches


def git(directory: Path, *words: str) -> str:
    identity = ["-c", "user.name=t", "-c", "user.email=t@example.org"]
    done = subprocess.run(["git", *identity, *words], cwd=directory, capture_output=True, text=True, check=True)
    return done.stdout.strip()


class Work:
    """A work tree, and the bare repository that it pushes to."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.bare = folder / "work", folder / "shop.git"
        self.folder.mkdir()
        git(folder, "init", "--quiet", "--bare", "-b", "main", "shop.git")
        git(self.folder, "init", "--quiet", "-b", "main")
        self.have("main", "file", "one\ntwo\nthree\nfour\nfive\n")

    def have(self, branch: str, name: str, text: str, at: str = "") -> str:
        """Commit a file to a branch, push it, and return the commit."""
        if at:
            git(self.folder, "checkout", "--quiet", "-B", branch, at)
        elif git(self.folder, "branch", "--list", branch):
            git(self.folder, "checkout", "--quiet", branch)
        (self.folder / name).write_text(text)
        git(self.folder, "add", name)
        git(self.folder, "commit", "--quiet", "-m", f"{name} of {branch}")
        git(self.folder, "push", "--quiet", str(self.bare), branch)
        return git(self.folder, "rev-parse", "HEAD")

    def hook(self, text: str) -> None:
        """Install the pre-receive hook."""
        file = self.bare / "hooks" / "pre-receive"
        file.write_text(f"#!/bin/sh\n{text}\n")
        file.chmod(0o755)

    @property
    def branches(self) -> Branches:
        return Branches(self.bare, "anna")


@pytest.fixture
def work(tmp_path: Path) -> Work:
    return Work(tmp_path)


def test_fast_forwards_if_possible(work: Work) -> None:
    new = work.have("feature/x", "more", "x", at="main")
    told: list[str] = []
    work.hook('read old new name; echo "$TRIVET_PUSHER deploys $name"')
    assert work.branches.merge("feature/x", "main", told.append) == new
    assert git(work.bare, "rev-parse", "main") == new
    assert told == ["anna deploys refs/heads/main"]


def test_creates_a_merge_commit_as_the_user(work: Work) -> None:
    theirs = work.have("feature/x", "more", "x", at="main")
    ours = work.have("main", "other", "y")
    commit = work.branches.merge("feature/x", "main", lambda line: None)
    assert git(work.bare, "show", "--no-patch", "--format=%P %an", "main") == f"{ours} {theirs} anna"
    assert git(work.bare, "rev-parse", "main") == commit
    assert git(work.bare, "ls-tree", "--name-only", "main").split() == ["file", "more", "other"]


def test_a_conflict_names_the_files_and_updates_no_branch(work: Work) -> None:
    work.have("feature/x", "file", "one\n2\nthree\nfour\nfive\n", at="main")
    ours = work.have("main", "file", "one\nzwei\nthree\nfour\nfive\n")
    with pytest.raises(InputError, match="both changed file"):
        work.branches.merge("feature/x", "main", lambda line: None)
    assert git(work.bare, "rev-parse", "main") == ours


def test_a_rejected_push_updates_no_branch(work: Work) -> None:
    before = git(work.bare, "rev-parse", "main")
    work.have("feature/x", "more", "x", at="main")
    work.hook("echo 'E: Error: no way'; exit 1")
    told: list[str] = []
    with pytest.raises(ChangeHalted, match="feature/x was not merged into main"):
        work.branches.merge("feature/x", "main", told.append)
    assert "E: Error: no way" in told
    assert git(work.bare, "rev-parse", "main") == before


def test_reports_nothing_to_merge_and_a_missing_branch(work: Work) -> None:
    work.have("feature/x", "more", "x", at="main")
    with pytest.raises(InputError, match="feature/x already contains main"):
        work.branches.merge("main", "feature/x", lambda line: None)
    with pytest.raises(InputError, match="has no branch nowhere"):
        work.branches.merge("nowhere", "main", lambda line: None)
    with pytest.raises(InputError, match="no repository"):
        Branches(work.bare.with_name("other.git"), "anna")


def test_creates_a_branch_from_its_parent_once(work: Work) -> None:
    assert work.branches.begin("feature/Ünö", "main")
    assert work.branches.commit("feature/Ünö") == git(work.bare, "rev-parse", "main")
    work.have("main", "more", "x")
    assert not work.branches.begin("feature/Ünö", "main")
    assert work.branches.commit("feature/Ünö") != git(work.bare, "rev-parse", "main")
    assert not work.branches.begin("other", "nowhere")
