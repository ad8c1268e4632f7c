# SPDX-License-Identifier: GPL-3.0-or-later
"""Capture groups and syntax checks for PCRE patterns."""

from __future__ import annotations

import pytest

from trivet.release.project.patterns import (
    convert_pattern,
    find_syntax_error,
    group_references,
    substitute_groups,
    undefined_groups,
)


@pytest.mark.parametrize(
    ("written", "numbered", "wanted"),
    [
        (r"^/static/version\d+/(?<resource>.*)$", False, r"^/static/version\d+/(?<t_resource>.*)$"),
        (r"(a)(?:b)(?=c)(?<!d)\(e", True, r"(?<t_1>a)(?:b)(?=c)(?<!d)\(e"),
        (r"(?P<x>a)(?'y'b)(c)", True, r"(?<t_x>a)(?<t_y>b)(?<t_3>c)"),
        (r"[(](?<x>[^)(]*)\k<x>(?P=x)\1", False, r"[(](?<t_x>[^)(]*)\k<t_x>(?P=t_x)\1"),
        (r"[]()]\Q(\E(x)", True, r"[]()]\Q(\E(?<t_1>x)"),
    ],
)
def test_groups_are_renamed_for_nginx(written: str, numbered: bool, wanted: str) -> None:
    assert convert_pattern(written, numbered=numbered).text == wanted


def test_substitutes_groups_by_name_and_number() -> None:
    variables = convert_pattern("^/(?<a>.)/(.)", numbered=True).variables
    assert substitute_groups("/$a-$1/${a}x$2z", variables) == "/${t_a}-${t_a}/${t_a}x${t_2}z"
    assert group_references("$1a$b_c") == ("1", "b_c")
    assert undefined_groups("/$a$3$", "(?<a>x)") == ("3", "$") and undefined_groups("/$a", None) == ("a",)


@pytest.mark.parametrize(
    "written",
    [
        r"\.(css|js)$",
        r"[(|*]",
        r"[]]\(",
        r"[^]]+",
        r"[[:^alpha:](]",
        r"\Q(*[\E",
        r"a(?#[)b",
        r"(*UTF)a",
        r"\|*",
        r"a\\",
    ],
)
def test_accepts_a_valid_pattern(written: str) -> None:
    assert find_syntax_error(written) is None


@pytest.mark.parametrize("written", ["*.css", "a|+b", "(a", "a)(", "[a-z", "a\\"])
def test_detects_common_syntax_errors(written: str) -> None:
    assert "is not a valid regular expression" in str(find_syntax_error(written))
