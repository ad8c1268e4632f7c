# SPDX-License-Identifier: GPL-3.0-or-later
"""Mapping a push to its environment, and rejecting invalid pushes."""

from __future__ import annotations

import pytest

from trivet.branches.names import environment_id
from trivet.errors import InputError
from trivet.push.refs import Push, parse_refs, resolve_push
from trivet.push.settings import Project

NONE, OLD, NEW = "0" * 40, "a" * 40, "b" * 40
SHOP = Project("shop", {"production": "production", "staging": "qa"}, ("anna",))


def push(*lines: str) -> Push | None:
    return resolve_push(parse_refs(f"{line}\n" for line in lines), SHOP)


def test_maps_a_branch_to_its_environment() -> None:
    assert push(f"{OLD} {NEW} refs/heads/staging") == Push("staging", "qa", OLD, NEW)


def test_a_new_branch_has_no_previous_commit() -> None:
    assert push(f"{NONE} {NEW} refs/heads/production") == Push("production", "production", "", NEW)


def test_tags_deploy_nothing() -> None:
    assert push(f"{NONE} {NEW} refs/tags/v1", f"{OLD} {NONE} refs/tags/v0") is None


def test_accepts_tags_with_a_branch() -> None:
    assert push(f"{NONE} {NEW} refs/tags/v1", f"{OLD} {NEW} refs/heads/staging") == Push("staging", "qa", OLD, NEW)


def test_an_unknown_branch_error_lists_the_mapping() -> None:
    with pytest.raises(
        InputError, match=r"feature is not mapped to an environment; production deploys to production, staging deploys"
    ):
        push(f"{NONE} {NEW} refs/heads/feature")


def test_allows_deleting_an_unmapped_branch() -> None:
    assert push(f"{OLD} {NONE} refs/heads/feature") is None


def test_rejects_deleting_a_mapped_branch() -> None:
    with pytest.raises(InputError, match="cannot delete production: it is the branch of the environment"):
        push(f"{OLD} {NONE} refs/heads/production")


def test_other_refs_are_refused() -> None:
    with pytest.raises(InputError, match="refs/notes/commits is not mapped to an environment"):
        push(f"{NONE} {NEW} refs/notes/commits")


def test_rejects_a_push_to_two_environments() -> None:
    with pytest.raises(InputError, match="production and staging deploy to different environments"):
        push(f"{OLD} {NEW} refs/heads/production", f"{OLD} {NEW} refs/heads/staging")


@pytest.mark.parametrize(
    "line",
    [
        "",
        "x",
        f"{OLD} {NEW}",
        f"{OLD} {NEW} heads/production",
        f"{OLD[:-1]} {NEW} refs/heads/production",
        f"--upload-pack=id {NEW} refs/heads/production",
        f"{OLD} {NEW} refs/heads/pro duction",
        f"{OLD} {NEW} refs/heads/a*",
        f"{OLD} {NEW.upper()} refs/heads/production",
    ],
)
def test_rejects_an_invalid_hook_line(line: str) -> None:
    with pytest.raises(InputError, match="not a valid pre-receive line"):
        push(line)


def test_integration_gives_each_other_branch_an_environment() -> None:
    project = Project("shop", {"production": "production"}, ("anna",), integration=True)
    push = resolve_push(parse_refs([f"{NONE} {NEW} refs/heads/feature/x"]), project)
    assert push is not None
    assert (push.branch, push.environment) == ("feature/x", environment_id("shop", "feature/x"))
    mapped = resolve_push(parse_refs([f"{NONE} {NEW} refs/heads/production"]), project)
    assert mapped is not None and mapped.environment == "production"
    with pytest.raises(InputError, match="refs/notes/commits is not mapped to an environment"):
        resolve_push(parse_refs([f"{NONE} {NEW} refs/notes/commits"]), project)
