# SPDX-License-Identifier: GPL-3.0-or-later
"""What a developer may ask for by SSH: the verbs of their role, in their projects, without a way around."""

from __future__ import annotations

from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from trivet.branches.state import Registry
from trivet.errors import InputError
from trivet.push.settings import Project, Settings
from trivet.push.ssh_commands import VERBS, granted, told

ROLES = {"anna": {"*": "admin"}, "vera": {"*": "viewer", "staging": "contributor"}, "carl": {"main": "viewer"}}
SHOP = Project("shop", {"production": "production"}, ("anna", "ben", "carl", "vera"), True, ROLES)
SETTINGS = Settings({"shop": SHOP, "blog": Project("blog", {"main": "blog"}, ("dora",), True)}, 60.0)


@pytest.fixture
def registry(tmp_path: Path) -> Registry:
    return Registry(tmp_path)


@pytest.mark.parametrize(
    ("asked", "words"),
    [
        ("environment list", "environment list --project shop"),
        ("environment info feature/x --json", "environment info --json -- shop:feature/x"),
        ("branch feature/x staging", "branch -- shop:feature/x staging"),
        ("environment merge shop:feature/x main", "environment merge -- shop:feature/x main"),
        ("logs main error -n 5 --follow", "logs -n 5 --follow -- shop:main error"),
        ("db dump main", "db dump --file - -- shop:main"),
        ("environment sync x code data", "environment sync --yes -- shop:x code data"),
        ("console", "desk link"),
        ("ssh main", "ssh -- shop:main"),
    ],
)
def test_a_contributor_gets_the_command(registry: Registry, asked: str, words: str) -> None:
    assert granted(SETTINGS, registry, "ben", asked) == words.split()


def test_what_follows_the_branch_is_the_applications(registry: Registry) -> None:
    text = "php -r 'echo \"a b\";' | cat; rsync --server . /app"
    for between in (" ", " -- "):
        words = granted(SETTINGS, registry, "ben", f"ssh main{between}{text}")
        assert words == ["ssh", "--", "shop:main", "sh", "-c", text]
    query = "SELECT 'a;b' FROM x WHERE y = \"--file\""
    words = granted(SETTINGS, registry, "ben", f"db sql -r database main {query}")
    assert words == ["db", "sql", "-r", "database", "--", "shop:main", query]


def test_an_environment_is_named_as_its_host(registry: Registry) -> None:
    found = registry.new("shop", "feature/x", "shops.example", None)
    other = registry.new("blog", "main", "shops.example", None)
    assert granted(SETTINGS, registry, "ben", f"ssh {found.id} id")[2] == "shop:feature/x"
    with pytest.raises(InputError, match="ben has no project blog: shop"):
        granted(SETTINGS, registry, "ben", f"ssh {other.id} id")


def test_the_name_of_a_host_is_no_way_around_project_and_role(registry: Registry) -> None:
    own, other = (registry.new(project, "main", "shops.example", None) for project in ("shop", "blog"))
    with pytest.raises(InputError, match="ben has no project blog"):
        granted(SETTINGS, registry, "ben", f"ssh shop:{other.id} id")
    with pytest.raises(InputError, match="carl is viewer of main"):
        granted(SETTINGS, registry, "carl", f"ssh shop:{own.id} id")
    decoy = registry.new("shop", other.id, "shops.example", None)
    with pytest.raises(InputError, match="name of another environment"):
        granted(SETTINGS, registry, "ben", f"ssh {decoy.id} id")


@pytest.mark.parametrize(
    ("person", "asked", "words"),
    [
        ("ben", "environment delete main", "ben is contributor of main, and this takes admin"),
        ("ben", "variable set main X 1", "this takes admin"),
        ("vera", "ssh main", "vera is viewer of main, and this takes contributor"),
        ("vera", "branch staging main", "vera is viewer of main"),
        ("carl", "db dump main", "carl is viewer of main"),
        ("ben", "ssh blog:main", "ben has no project blog"),
        ("eve", "environment list", "eve has"),
        ("ben", "db dump main --file /etc/passwd", "and not --file"),
        ("ben", "db dump --file=/etc/passwd main", "and not --file=/etc/passwd"),
        ("ben", "ssh --machine main", "and not --machine"),
        ("ben", "ssh", "name the branch"),
        ("ben", "mount upload main pub/media /etc", "this account takes"),
        ("ben", "environment push /etc main", "this account takes"),
        ("ben", "deploy production /etc", "this account takes"),
        ("ben", "logs main 'error", "No closing quotation"),
        ("ben", "console anna", "takes nothing more"),
        ("anna", "restore production", "this account takes"),
        ("ben", "", "this account takes"),
    ],
)
def test_what_a_role_does_not_have_is_refused(registry: Registry, person: str, asked: str, words: str) -> None:
    with pytest.raises(InputError, match=words):
        granted(SETTINGS, registry, person, asked)


def test_a_refusal_is_told_with_what_to_do(registry: Registry) -> None:
    with pytest.raises(InputError) as refused:
        granted(SETTINGS, registry, "ben", "environment delete main")
    assert told(refused.value)[1:] == ["  next: ask an admin of the project"]
    assert told(InputError("why")) == ["E: why"]


def test_a_role_may_hold_for_a_branch_alone(registry: Registry) -> None:
    assert granted(SETTINGS, registry, "vera", "ssh staging id")
    assert granted(SETTINGS, registry, "vera", "environment info main")
    assert granted(SETTINGS, registry, "anna", "environment delete main")[-1] == "shop:main"


def test_the_data_of_a_parent_need_the_role_there(registry: Registry) -> None:
    main = registry.new("shop", "main", "shops.example", None)
    registry.new("shop", "staging", "shops.example", main)
    with pytest.raises(InputError, match="vera is viewer of main"):
        granted(SETTINGS, registry, "vera", "environment sync staging data")


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(st.sampled_from(sorted(VERBS)), st.lists(st.text(alphabet="ab-:/'\" \\\n;$", max_size=8), max_size=5))
def test_no_text_becomes_an_option_that_is_not_allowed(registry: Registry, verb: str, parts: list[str]) -> None:
    try:
        words = granted(SETTINGS, registry, "anna", f"{verb} {' '.join(parts)}")
    except InputError:
        return
    found = VERBS[verb]
    if found.branch:
        options = words[len(verb.split()) : words.index("--")]
        assert all(word in found.options or word in found.added for word in options if word.startswith("-"))
        assert words[words.index("--") + 1].startswith("shop:")
