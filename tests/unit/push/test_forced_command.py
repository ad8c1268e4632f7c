# SPDX-License-Identifier: GPL-3.0-or-later
"""The forced command allows Git only to push to and fetch from the user's own projects."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.errors import InputError
from trivet.push.command import accessible_project, git_environment, parse_git_command
from trivet.push.settings import Project, Settings

SETTINGS = Settings(
    {"shop": Project("shop", {"main": "production"}, ("anna",)), "blog": Project("blog", {"main": "blog"}, ("ben",))},
    60.0,
)


@pytest.mark.parametrize(
    ("command", "verb"),
    [
        ("git-receive-pack 'shop.git'", "receive-pack"),
        ("git-receive-pack '/shop.git'", "receive-pack"),
        ("git-upload-pack 'shop'", "upload-pack"),
        ("git upload-pack '/shop.git/'", "upload-pack"),
        ("git-receive-pack shop.git", "receive-pack"),
    ],
)
def test_parses_git_commands(command: str, verb: str) -> None:
    assert parse_git_command(command) == (verb, "shop")


@pytest.mark.parametrize(
    "command",
    [
        "",
        "id",
        "sh",
        "git-shell",
        "git-upload-archive 'shop.git'",
        "git-receive-pack",
        "git-receive-pack ''",
        "git-receive-pack '../../etc'",
        "git-receive-pack '/srv/trivet/git/shop.git'",
        "git-receive-pack 'shop.git/../blog.git'",
        "git-receive-pack 'shop.git'; id",
        "git-receive-pack 'shop.git' && id",
        "git-receive-pack 'shop.git'\nid",
        "git-receive-pack 'shop.git'\n",
        "git-receive-pack $(id)",
        "git-receive-pack `id`",
        "git-receive-pack 'shop.git",
        "git-receive-pack 'shop.git' --advertise-refs",
        "git-receive-pack --help",
        "git-receive-pack '-oProxyCommand=id'",
        "git-receive-pack 'shop\\.git'",
        "git-receive-pack 'Shop.git'",
        "git-receive-pack 'shöp.git'",
        "git  receive-pack 'shop.git'",
        "git -c core.sshCommand=id receive-pack 'shop.git'",
        "GIT_DIR=/ git-receive-pack 'shop.git'",
        "/usr/bin/git-receive-pack 'shop.git'",
    ],
)
def test_everything_else_is_refused(command: str) -> None:
    with pytest.raises(InputError, match="git push"):
        parse_git_command(command)


@given(st.text())
def test_no_input_yields_an_invalid_project_name(text: str) -> None:
    for command in (text, f"git-receive-pack '{text}'", f"git-receive-pack {text}"):
        try:
            verb, project = parse_git_command(command)
        except InputError:
            continue
        assert verb in ("receive-pack", "upload-pack")
        assert project.isascii() and project.replace("-", "").isalnum() and project[0].isalpha()


def test_hides_other_users_projects() -> None:
    assert accessible_project(SETTINGS, "anna", "shop").name == "shop"
    told = []
    for name in ("blog", "nothing"):
        with pytest.raises(InputError) as refused:
            accessible_project(SETTINGS, "anna", name)
        told.append(refused.value.message.replace(name, "X"))
    assert told[0] == told[1] == "anna has no project X; available: shop"


def test_passes_only_the_protocol_version_to_git() -> None:
    given_by_client = {"GIT_PROTOCOL": "version=2", "GIT_DIR": "/", "LD_PRELOAD": "/x", "PATH": "/evil", "HOME": "/h"}
    made = git_environment(given_by_client, "anna")
    assert made["GIT_PROTOCOL"] == "version=2"
    assert made["TRIVET_PUSHER"] == "anna"
    assert set(made) == {"GIT_PROTOCOL", "TRIVET_PUSHER", "PATH", "HOME", "LANG"}
    assert "evil" not in made["PATH"]
    assert "GIT_PROTOCOL" not in git_environment({"GIT_PROTOCOL": "version=2; id"}, "anna")
