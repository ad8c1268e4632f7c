# SPDX-License-Identifier: GPL-3.0-or-later
"""Administrator is a type: no user name can grant its rights."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from trivet.errors import InputError
from trivet.model.roles import ADMIN, CONTRIBUTOR, USER_VARIABLE, Administrator, decode_user, encode_user
from trivet.operations.integration import acting_person
from trivet.push.merge import Branches
from trivet.push.settings import Project

SHOP = Project("shop", {"main": "production"}, ("anna", "eve@example.com"), True, {"eve@example.com": {"*": "viewer"}})


@pytest.mark.parametrize("name", ["ben@example.com", "root@grid", "@", "administrator", ""])
def test_no_name_makes_a_user_an_administrator(name: str) -> None:
    with pytest.raises(InputError, match="has no project shop"):
        SHOP.require_role(name, CONTRIBUTOR, "main")
    SHOP.require_role(Administrator(name), ADMIN, "main")


def test_roles_apply_to_email_addresses() -> None:
    with pytest.raises(InputError, match=r"eve@example.com has the role viewer on main"):
        SHOP.require_role("eve@example.com", CONTRIBUTOR, "main")


def test_passes_the_type_to_another_process() -> None:
    for who in (Administrator("ben@laptop"), "anna", "eve@example.com", ""):
        heard = decode_user(encode_user(who))
        assert heard == who and type(heard) is type(who)
    with pytest.raises(InputError, match="not a valid user name"):
        encode_user("administrator:eve")
    # Only the name is stored.
    assert type(json.loads(json.dumps(Administrator("ben@laptop")))) is str


def test_a_local_user_is_an_administrator(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("SSH_CONNECTION", raising=False)
    monkeypatch.delenv(USER_VARIABLE, raising=False)
    assert isinstance(acting_person(), Administrator)
    for told in ("anna", "eve@example.com"):
        monkeypatch.setenv(USER_VARIABLE, told)
        assert type(acting_person()) is str
    # The format that an earlier controller sends.
    monkeypatch.setenv("SSH_CONNECTION", "192.0.2.1 1 192.0.2.2 22")
    monkeypatch.setenv(USER_VARIABLE, "ben@laptop")
    assert isinstance(acting_person(), Administrator)


def test_the_hook_recognizes_an_administrators_merge(tmp_path: Path) -> None:
    bare = tmp_path / "shop.git"
    subprocess.run(["git", "init", "--quiet", "--bare", str(bare)], check=True)
    tree = subprocess.run(["git", "-C", str(bare), "mktree"], input="", capture_output=True, text=True, check=True)
    branches = Branches(bare, Administrator("ben@laptop"))
    commit = branches._git_output("commit-tree", tree.stdout.strip(), "-m", "one").strip()
    branches._git_output("update-ref", "refs/heads/main", commit)
    other = branches._git_output("commit-tree", tree.stdout.strip(), "-p", commit, "-m", "two").strip()
    branches._git_output("update-ref", "refs/heads/feature", other)
    source = Path(__file__).parents[3] / "src"
    program = "from trivet.operations.push import pusher; who = pusher(); print(type(who).__name__, who)"
    hook = bare / "hooks" / "pre-receive"
    hook.write_text(f"#!/bin/sh\nPYTHONPATH={source} exec {sys.executable} -c '{program}'\n")
    hook.chmod(0o755)
    told: list[str] = []
    branches.merge("feature", "main", told.append)
    assert told == ["Administrator ben@laptop"]
