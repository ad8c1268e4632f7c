# SPDX-License-Identifier: GPL-3.0-or-later
from __future__ import annotations

import re

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from trivet.branches.names import check_branch, environment_id, host_name
from trivet.errors import InputError

LABEL = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")
BRANCHES = st.text(min_size=1, max_size=200)


def taken(branch: str) -> bool:
    try:
        check_branch(branch)
    except InputError:
        return False
    return True


@given(BRANCHES)
def test_every_branch_that_git_takes_has_a_label_of_a_host_name(branch: str) -> None:
    assume(taken(branch))
    found = environment_id("shop", branch)
    assert LABEL.fullmatch(found)
    # The name of Incus' project, and the host's first label.
    assert len(f"trivet-{found}") <= 63


@given(BRANCHES, BRANCHES)
def test_no_two_branches_share_an_environment(one: str, other: str) -> None:
    assume(one != other and taken(one) and taken(other))
    assert environment_id("shop", one) != environment_id("shop", other)


@pytest.mark.parametrize(
    ("branch", "slug"),
    [
        ("main", "main"),
        ("feature/Ünö", "feature-uno"),
        ("UPPER", "upper"),
        ("production-2", "production-2"),
        ("a" * 200, "a" * 20),
        ("日本", "branch"),
        ("feature/-x", "feature-x"),
    ],
)
def test_the_name_is_legible(branch: str, slug: str) -> None:
    assert re.fullmatch(rf"{re.escape(slug)}-[0-9a-f]{{7}}", environment_id("shop", branch))


def test_projects_have_environments_of_their_own() -> None:
    assert environment_id("shop", "main") != environment_id("outlet", "main")


@pytest.mark.parametrize(
    "branch",
    ["", "a b", "a..b", "/a", "a/", "a//b", "-a", "a.lock", "a~1", "a^", "a:b", "@", "a@{b", "a\x07", "x" * 201],
)
def test_what_git_refuses_is_refused(branch: str) -> None:
    with pytest.raises(InputError, match="cannot name a branch"):
        environment_id("shop", branch)


@pytest.mark.parametrize("project", ["", "Shop", "1shop", "a_b", "a" * 40, "../etc"])
def test_a_project_is_part_of_names(project: str) -> None:
    with pytest.raises(InputError, match="cannot name a project"):
        environment_id(project, "main")


def test_the_host_is_below_the_domain() -> None:
    assert host_name("main-1234567", "shops.example") == "main-1234567.shops.example"
