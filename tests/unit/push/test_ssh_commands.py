# SPDX-License-Identifier: GPL-3.0-or-later
"""Authorization of commands over SSH, by role and by project."""

from __future__ import annotations

from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from trivet.branches.state import Registry
from trivet.console_backend.caller import Caller
from trivet.console_backend.credentials import SESSION, Credential
from trivet.errors import InputError
from trivet.push.settings import Project, Settings
from trivet.push.ssh_commands import SSH_ACTIONS, authorize, format_error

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
        ("environment sleep main", "environment sleep -- shop:main"),
        ("environment pause main", "environment sleep -- shop:main"),
        ("environment wake main --json", "environment wake --json -- shop:main"),
        ("environment resume main --json", "environment wake --json -- shop:main"),
        ("console", "desk link"),
        ("ssh main", "ssh -- shop:main"),
    ],
)
def test_builds_the_command_for_a_contributor(registry: Registry, asked: str, words: str) -> None:
    assert authorize(SETTINGS, registry, "ben", asked) == words.split()


def test_passes_the_text_after_the_branch_to_the_application(registry: Registry) -> None:
    text = "php -r 'echo \"a b\";' | cat; rsync --server . /app"
    for between in (" ", " -- "):
        words = authorize(SETTINGS, registry, "ben", f"ssh main{between}{text}")
        assert words == ["ssh", "--", "shop:main", "sh", "-c", text]
    query = "SELECT 'a;b' FROM x WHERE y = \"--file\""
    words = authorize(SETTINGS, registry, "ben", f"db sql -r database main {query}")
    assert words == ["db", "sql", "-r", "database", "--", "shop:main", query]


def test_accepts_an_environment_id_as_the_branch(registry: Registry) -> None:
    found = registry.new("shop", "feature/x", "shops.example", None)
    other = registry.new("blog", "main", "shops.example", None)
    assert authorize(SETTINGS, registry, "ben", f"ssh {found.id} id")[2] == "shop:feature/x"
    with pytest.raises(InputError, match="ben has no project blog: shop"):
        authorize(SETTINGS, registry, "ben", f"ssh {other.id} id")


def test_an_environment_id_does_not_bypass_project_or_role(registry: Registry) -> None:
    own, other = (registry.new(project, "main", "shops.example", None) for project in ("shop", "blog"))
    with pytest.raises(InputError, match="ben has no project blog"):
        authorize(SETTINGS, registry, "ben", f"ssh shop:{other.id} id")
    with pytest.raises(InputError, match="carl has the role viewer on main"):
        authorize(SETTINGS, registry, "carl", f"ssh shop:{own.id} id")
    decoy = registry.new("shop", other.id, "shops.example", None)
    with pytest.raises(InputError, match="name of another environment"):
        authorize(SETTINGS, registry, "ben", f"ssh {decoy.id} id")


@pytest.mark.parametrize(
    ("person", "asked", "words"),
    [
        ("ben", "environment delete main", "ben has the role contributor on main, but this requires admin"),
        ("ben", "variable set main X 1", "this requires admin"),
        ("vera", "ssh main", "vera has the role viewer on main, but this requires contributor"),
        ("vera", "environment pause main", "but this requires contributor"),
        ("vera", "environment resume main", "but this requires contributor"),
        ("ben", "environment pause main --json", "--json is not allowed over SSH; environment pause accepts no"),
        ("vera", "branch staging main", "vera has the role viewer on main"),
        ("carl", "db dump main", "carl has the role viewer on main"),
        ("ben", "ssh blog:main", "ben has no project blog"),
        ("eve", "environment list", "eve has"),
        ("ben", "db dump main --file /etc/passwd", "--file is not allowed"),
        ("ben", "db dump --file=/etc/passwd main", "--file=/etc/passwd is not allowed"),
        ("ben", "ssh --machine main", "--machine is not allowed"),
        ("ben", "ssh", "missing branch"),
        ("ben", "mount upload main pub/media /etc", "this account accepts only"),
        ("ben", "environment push /etc main", "this account accepts only"),
        ("ben", "deploy production /etc", "this account accepts only"),
        ("ben", "logs main 'error", "No closing quotation"),
        ("ben", "console anna", "takes no arguments"),
        ("anna", "restore production", "this account accepts only"),
        ("ben", "", "this account accepts only"),
    ],
)
def test_rejects_disallowed_commands(registry: Registry, person: str, asked: str, words: str) -> None:
    with pytest.raises(InputError, match=words):
        authorize(SETTINGS, registry, person, asked)


def test_formats_an_error_with_its_next_command(registry: Registry) -> None:
    with pytest.raises(InputError) as refused:
        authorize(SETTINGS, registry, "ben", "environment delete main")
    assert format_error(refused.value)[1:] == ["  next: ask an admin of the project"]
    assert format_error(InputError("why")) == ["E: why"]


def test_a_role_can_apply_to_one_branch(registry: Registry) -> None:
    assert authorize(SETTINGS, registry, "vera", "ssh staging id")
    assert authorize(SETTINGS, registry, "vera", "environment info main")
    assert authorize(SETTINGS, registry, "anna", "environment delete main")[-1] == "shop:main"


def test_copying_a_parents_data_requires_the_role_on_the_parent(registry: Registry) -> None:
    main = registry.new("shop", "main", "shops.example", None)
    registry.new("shop", "staging", "shops.example", main)
    with pytest.raises(InputError, match="vera has the role viewer on main"):
        authorize(SETTINGS, registry, "vera", "environment sync staging data")


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(st.sampled_from(sorted(SSH_ACTIONS)), st.lists(st.text(alphabet="ab-:/'\" \\\n;$", max_size=8), max_size=5))
def test_no_input_produces_a_disallowed_option(registry: Registry, verb: str, parts: list[str]) -> None:
    try:
        words = authorize(SETTINGS, registry, "anna", f"{verb} {' '.join(parts)}")
    except InputError:
        return
    found = SSH_ACTIONS[verb]
    if found.branch:
        options = words[len(verb.split()) : words.index("--")]
        assert all(word in found.options or word in found.added for word in options if word.startswith("-"))
        assert words[words.index("--") + 1].startswith("shop:")


@pytest.mark.parametrize(
    ("person", "asked", "words"),
    [
        ("ben", "export db production", "export db --file - -- shop:production"),
        ("ben", "export media production --mount a", "export media --file - --mount a -- shop:production"),
        ("ben", "export refresh production", "export refresh -- shop:production"),
        ("ben", "tunnel production database", "tunnel --stdio -- shop:production database"),
        ("ben", "tunnel feature --write", "tunnel --stdio --write -- shop:feature"),
        ("anna", "tunnel production redis --write", "tunnel --stdio --write -- shop:production redis"),
        ("ben", "logs main error php --since 1h --grep -x", "logs --since 1h --grep -x -- shop:main error php"),
        ("ben", "logs main --grep a error --grep b php", "logs --grep a --grep b -- shop:main error php"),
        ("vera", "environment preview list", "environment preview list --project shop"),
        ("vera", "environment preview list shop --json", "environment preview list --json --project shop"),
        ("anna", "environment preview approve pr-12 abc", "environment preview approve -- shop:pr-12 abc"),
    ],
)
def test_allows_exports_tunnels_logs_and_previews(registry: Registry, person: str, asked: str, words: str) -> None:
    assert authorize(SETTINGS, registry, person, asked) == words.split()


@pytest.mark.parametrize(
    ("person", "asked", "words"),
    [
        *(("vera", f"{verb} production", "role viewer") for verb in ("export db", "export media", "tunnel")),
        ("ben", "tunnel production database --write", "this requires admin"),
        ("anna", "tunnel production --grid other", "--grid is not allowed"),
        ("anna", "export db production --file a", "--file is not allowed"),
        ("ben", "logs main error --grep", "--grep needs a value"),
        ("ben", "environment preview approve pr-12 abc", "this requires admin"),
        ("anna", "environment preview connect", "accepts only"),
    ],
)
def test_refuses_exports_tunnels_logs_and_previews(registry: Registry, person: str, asked: str, words: str) -> None:
    with pytest.raises(InputError, match=words):
        authorize(SETTINGS, registry, person, asked)


def test_a_preview_also_needs_the_role_on_its_parent(registry: Registry) -> None:
    main = registry.new("shop", "main", "shops.example", None)
    preview = registry.new("shop", "pr-12", "shops.example", main)
    registry.new("shop", "pr-13", "shops.example", None)
    for command in ("db dump pr-12", f"ssh {preview.id} id", "tunnel pr-12", "branch copy pr-12"):
        assert authorize(SETTINGS, registry, "ben", command)
        with pytest.raises(InputError, match="carl has the role viewer on main"):
            authorize(SETTINGS, registry, "carl", command)
    for command in ("environment info pr-12", "db dump pr-13"):
        assert authorize(SETTINGS, registry, "carl", command)
    caller = Caller(Credential(SESSION, "carl", ()), SETTINGS, registry)
    assert [caller.role("shop", name) for name in ("pr-12", "pr-13")] == ["viewer", "contributor"]
