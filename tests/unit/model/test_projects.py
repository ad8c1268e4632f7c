# SPDX-License-Identifier: GPL-3.0-or-later
"""Validation of `trivet_projects`."""

from __future__ import annotations

from typing import Any

import pytest

from trivet.errors import InputError
from trivet.model.projects import projects_of

KEY = "ssh-ed25519 " + "A" * 68
OTHER = "ssh-ed25519 " + "B" * 68


def shop(**changed: Any) -> dict[str, Any]:
    return {"branches": {"production": "production"}, "keys": [{"name": "anna", "key": KEY}], **changed}


def test_an_empty_value_means_no_projects() -> None:
    assert projects_of(None, "here") == {} == projects_of({}, "here")


def test_a_project_has_branches_and_pushers() -> None:
    keys = [{"name": "anna", "key": f"{KEY} anna@home"}, {"name": "anna", "key": OTHER}]
    (project,) = projects_of({"shop": shop(keys=keys)}, "here").values()
    assert project.branches == {"production": "production"}
    assert project.pushers == ("anna",)
    assert project.keys == (("anna", KEY), ("anna", OTHER))


@pytest.mark.parametrize(
    ("value", "words"),
    [
        ([], "must be a dictionary"),
        ({"Shop": shop()}, "lower-case"),
        ({"../x": shop()}, "lower-case"),
        ({"shop": []}, "no keys other than"),
        ({"shop": shop(other=1)}, "no keys other than"),
        ({"shop": shop(integration="yes")}, r"shop\.integration is 'yes'; it must be true or false"),
        ({"shop": shop(branches={})}, "must map branches to environments"),
        ({"shop": shop(branches={"a..b": "x"})}, "not a valid branch name"),
        ({"shop": shop(branches={"-x": "x"})}, "not a valid branch name"),
        ({"shop": shop(branches={"x y": "x"})}, "not a valid branch name"),
        ({"shop": shop(branches={"x": "../y"})}, "not a valid environment name"),
        ({"shop": shop(branches={"a": "x", "b": "x"})}, "two branches deploy to x"),
        ({"shop": shop(keys={})}, "must be a list"),
        ({"shop": shop(keys=[{"name": "anna"}])}, "must be a list"),
        ({"shop": shop(keys=[{"name": 'a"b', "key": KEY}])}, "not a valid user name"),
        ({"shop": shop(keys=[{"name": "a b", "key": KEY}])}, "not a valid user name"),
        ({"shop": shop(keys=[{"name": "anna", "key": "secret"}])}, "not a public SSH key"),
        ({"shop": shop(keys=[{"name": "anna", "key": f"{KEY}\n{OTHER}"}])}, "not a public SSH key"),
        ({"shop": shop(keys=[{"name": "anna", "key": f'command="id" {KEY}'}])}, "options before its type"),
        ({"shop": shop(keys=[{"name": "anna", "key": "{{ lookup('file', 'anna.pub') }}"}])}, "is a template"),
        ({"shop": shop(keys=[{"name": "anna", "key": "---- BEGIN SSH2 PUBLIC KEY ----"}])}, "PuTTY's format"),
        ({"shop": shop(keys=[{"name": "anna", "key": KEY}, {"name": "ben", "key": KEY}])}, "have the same key"),
        ({"shop": shop(), "blog": shop()}, "both deploy to production"),
    ],
)
def test_reports_invalid_settings(value: Any, words: str) -> None:
    with pytest.raises(InputError, match=words):
        projects_of(value, "here")


@pytest.mark.parametrize("key", [f"{KEY}\n", f" {KEY}", KEY.replace(" ", "\t"), KEY.replace(" ", "  ")])
def test_normalizes_whitespace_in_a_key(key: str) -> None:
    (project,) = projects_of({"shop": shop(keys=[{"name": "anna", "key": key}])}, "here").values()
    assert project.keys == (("anna", KEY),)
