# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``previews`` setting of a project."""

from __future__ import annotations

from dataclasses import astuple
from typing import Any

import pytest

from trivet.errors import InputError
from trivet.model.previews import PreviewSettings
from trivet.model.projects import projects_of

GITHUB = "git@github.com:me/shop.git"


def parsed(**settings: Any) -> PreviewSettings | None:
    return projects_of({"shop": {"branches": {"live": "shop"}, "keys": [], **settings}}, "hosts")["shop"].previews


def test_previews_are_off_by_default() -> None:
    assert parsed(origin=GITHUB) is None
    assert parsed(origin=GITHUB, previews=False) is None


@pytest.mark.parametrize(
    ("origin", "previews", "expected"),
    [
        (GITHUB, True, "github https://api.github.com me/shop "),
        ("https://me:pw@GitLab.com/a/b/c.d/", {"parent": "main"}, "gitlab https://gitlab.com/api/v4 a/b/c.d main"),
        ("ssh://git@git.example:2222/a/b.git", {"service": "github"}, "github https://git.example/api/v3 a/b "),
        ("git@g:a/b", {"service": "gitlab", "api": "https://g:8443/v4/"}, "gitlab https://g:8443/v4 a/b "),
    ],
)
def test_derives_the_api_from_the_origin(origin: str, previews: Any, expected: str) -> None:
    settings = parsed(origin=origin, previews=previews)
    assert settings is not None and " ".join(astuple(settings)) == expected


@pytest.mark.parametrize(
    ("origin", "previews", "error"),
    [
        ("", True, "needs the project's origin"),
        ("git@git.example:a/b.git", True, "must specify what git.example runs"),
        (GITHUB, "yes", "must be true, false"),
        (GITHUB, {"token": "x"}, "no keys other than"),
        (GITHUB, {"api": "http://git.example"}, "must be an HTTPS URL"),
        (GITHUB, {"parent": "live"}, "must name a branch environment"),
    ],
)
def test_rejects_invalid_settings(origin: str, previews: Any, error: str) -> None:
    with pytest.raises(InputError, match=error):
        parsed(origin=origin, previews=previews)
