# SPDX-License-Identifier: GPL-3.0-or-later
from __future__ import annotations

import re
from pathlib import Path

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from trivet.branches.names import check_branch, environment_id
from trivet.branches.state import Registry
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
def test_every_valid_branch_yields_a_dns_label(branch: str) -> None:
    assume(taken(branch))
    found = environment_id("shop", branch)
    assert LABEL.fullmatch(found)
    # The ID is part of the Incus project name, and the first label of the host name.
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
def test_id_starts_with_a_readable_slug(branch: str, slug: str) -> None:
    assert re.fullmatch(rf"{re.escape(slug)}-[0-9a-f]{{7}}", environment_id("shop", branch))


def test_id_differs_between_projects() -> None:
    assert environment_id("shop", "main") != environment_id("outlet", "main")


@pytest.mark.parametrize(
    "branch",
    ["", "a b", "a..b", "/a", "a/", "a//b", "-a", "a.lock", "a~1", "a^", "a:b", "@", "a@{b", "a\x07", "x" * 201],
)
def test_rejects_invalid_branch_names(branch: str) -> None:
    with pytest.raises(InputError, match="is not a valid branch name"):
        environment_id("shop", branch)


@pytest.mark.parametrize("project", ["", "Shop", "1shop", "a_b", "a" * 40, "../etc"])
def test_rejects_invalid_project_names(project: str) -> None:
    with pytest.raises(InputError, match="is not a valid project name"):
        environment_id(project, "main")


def test_host_is_a_subdomain(tmp_path: Path) -> None:
    environment = Registry(tmp_path).new("shop", "main", "shops.example", None)
    assert environment.host == f"{environment_id('shop', 'main')}.shops.example"
