# SPDX-License-Identifier: GPL-3.0-or-later
"""The hook rejects exactly the ref updates that Git would reject after it."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from pathlib import Path

import pytest

from trivet.errors import InputError
from trivet.push.ref_checks import check_ref_names

HOOK = """
import os, sys
from pathlib import Path
from trivet.errors import InputError
from trivet.push.refs import parse_refs as refs_of
from trivet.push.ref_checks import check_refs as refuse
try:
    refuse(Path.cwd(), refs_of(sys.stdin), os.environ.get("GIT_QUARANTINE_PATH", ""))
except InputError as error:
    sys.exit(f"REFUSED {error.message}; {error.next_command}")
sys.stderr.write("BUILT")
"""


def git(directory: Path, *words: str) -> str:
    identity = ["-c", "user.name=t", "-c", "user.email=t@example.org"]
    done = subprocess.run(["git", *identity, *words], cwd=directory, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


def commit(directory: Path, text: str) -> None:
    (directory / "file").write_text(text)
    git(directory, "add", "file")
    git(directory, "commit", "--quiet", "-m", text)


@pytest.fixture
def work(tmp_path: Path) -> Path:
    """A work tree with three commits. The first two are also in the adjacent `shop.git`."""
    made = tmp_path / "work"
    made.mkdir()
    git(made, "init", "--quiet", "-b", "production")
    for text in ("one", "two"):
        commit(made, text)
    git(tmp_path, "clone", "--quiet", "--bare", "work", "shop.git")
    commit(made, "three")
    hook = tmp_path / "shop.git" / "hooks" / "pre-receive"
    (tmp_path / "program.py").write_text(HOOK)
    source = Path(__file__).parents[3] / "src"
    hook.write_text(f"#!/bin/sh\nPYTHONPATH={source} exec {sys.executable} {tmp_path}/program.py\n")
    hook.chmod(0o755)
    return made


def pushed(place: Path, *words: str) -> str:
    said = git(place, "push", "--force", f"file://{place.parent}/shop.git", *words)
    # Git must accept whatever the hook accepts.
    assert ("BUILT" in said) != ("[remote rejected]" in said), said
    return said


def shallow(work: Path) -> Path:
    git(work.parent, "clone", "--quiet", "--depth", "1", f"file://{work}", "ci")
    return work.parent / "ci"


@pytest.mark.parametrize("branch", ["production", "feature"])
def test_rejects_a_shallow_ci_clone_before_the_build(work: Path, branch: str) -> None:
    said = pushed(shallow(work), f"HEAD:refs/heads/{branch}")
    assert "REFUSED cannot push from a shallow clone" in said and "BUILT" not in said
    for words in ("fetch-depth: 0", "GIT_DEPTH: 0", "git fetch --unshallow"):
        assert words in said


def test_a_first_push_of_a_shallow_clone_is_refused(work: Path) -> None:
    shop = work.parent / "shop.git"
    for name in git(shop, "for-each-ref", "--format=%(refname)").split():
        git(shop, "update-ref", "-d", name)
    git(shop, "gc", "--quiet", "--prune=now")
    assert "REFUSED cannot push from a shallow clone" in pushed(shallow(work), "HEAD:refs/heads/production")


def test_accepts_a_shallow_clone_whose_history_is_present(work: Path) -> None:
    """Git accepts it, because the repository has the clone's boundary commit."""
    git(work, "reset", "--quiet", "--hard", "HEAD~1")
    ci = shallow(work)
    commit(ci, "four")
    assert "BUILT" in pushed(ci, "HEAD:refs/heads/production")


def test_ignores_the_shallow_file_of_a_killed_push(work: Path) -> None:
    left = work.parent / "shop.git" / "shallow_abcdef"
    left.write_text(git(work, "rev-parse", "HEAD"))
    os.utime(left, (time.time() - 60, time.time() - 60))
    assert "BUILT" in pushed(work, "HEAD:refs/heads/production")


def test_an_annotated_tag_is_refused_as_a_branch_before_the_build(work: Path) -> None:
    git(work, "tag", "--annotate", "--message", "one", "v1")
    said = pushed(work, "v1:refs/heads/production")
    assert "REFUSED production would point to a tag" in said and "BUILT" not in said
    assert "BUILT" in pushed(work, "v1^{}:refs/heads/production", "v1")


def test_rejects_a_branch_that_is_a_path_prefix_of_another(work: Path) -> None:
    git(work.parent / "shop.git", "update-ref", "refs/heads/feature/x", "production")
    said = pushed(work, "HEAD:refs/heads/feature")
    assert "REFUSED cannot create feature while feature/x exists" in said
    assert "feature/x/y while feature/x exists" in pushed(work, "HEAD:refs/heads/feature/x/y")
    for taken in ("feature/x", "feature/xy", "featur"):
        assert "BUILT" in pushed(work, f"HEAD:refs/heads/{taken}")


def test_allows_renaming_a_branch_to_a_path_below_it(work: Path) -> None:
    git(work.parent / "shop.git", "update-ref", "refs/heads/feature", "production")
    assert "BUILT" in pushed(work, ":refs/heads/feature", "HEAD:refs/heads/feature/x")
    assert "BUILT" in pushed(work, "HEAD:refs/heads/feature", ":refs/heads/feature/x")


def test_rejects_conflicting_names_within_one_push() -> None:
    with pytest.raises(InputError, match="refs/tags/v1 while refs/tags/v1/x exists"):
        check_ref_names(["refs/tags/v1/x", "refs/tags/v1"], [])
    check_ref_names(["refs/heads/v1", "refs/tags/v1/x"], ["refs/heads/v1"])


RECEIVE = """
import os, sys
from pathlib import Path
from trivet.operations import push
from trivet.push import settings
settings.REPOSITORIES = Path.cwd().parent
shop = settings.Project("shop", {"production": "live"}, ("anna",), True)
push.read_settings = lambda: settings.Settings({"shop": shop}, 1.0)
told = lambda line: print(line, file=sys.stderr)
sys.exit(not push.receive("shop", sys.stdin, by="anna", quarantine=os.environ["GIT_QUARANTINE_PATH"], output=told))
"""


def test_shows_the_client_the_next_command(work: Path) -> None:
    (work.parent / "program.py").write_text(RECEIVE)
    said = git(shallow(work), "push", "--force", f"file://{work.parent}/shop.git", "HEAD:refs/heads/production")
    lines = [line.removeprefix("remote: ").rstrip() for line in said.splitlines()]
    assert lines[0].startswith("E: cannot push from a shallow clone")
    assert lines[1].startswith("  next: git fetch --unshallow")
    assert lines[2] == "Push refused: nothing was changed"
