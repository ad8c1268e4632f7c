# SPDX-License-Identifier: GPL-3.0-or-later
"""The preview commands, and what a build gets from its project. Each deploy is stopped just before the build."""

from __future__ import annotations

import json
import subprocess
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner, Result

from tests.push.fake_service import TOKEN, serving
from trivet.branches import lifecycle
from trivet.branches.lifecycle import Integration
from trivet.branches.state import ACTIVE
from trivet.cli.environment import app
from trivet.errors import InputError
from trivet.model.previews import PreviewSettings
from trivet.operations import integration, previews
from trivet.operations.previews import ProjectEnvironments
from trivet.push import settings
from trivet.push.preview_store import Preview, PreviewStore
from trivet.release.build import BuildSettings
from trivet.release.build.cache import locked_cache, workspace_directory


class Stopped(Exception):
    """Carries the settings of the build."""


class Grid(Integration):
    def branch(self, project: str, branch: str, parent: str | None, log: object = None) -> None:
        origin = self.registry.get(project, parent) if parent else None
        environment = self.registry.new(project, branch, "grid.example", origin)
        environment.state, environment.variables = ACTIVE, {} if parent else {"build:FROM": branch}
        self.registry.save(environment)


@pytest.fixture
def environments(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ProjectEnvironments:
    def stop(_opened: object, _target: object, build: BuildSettings, _log: object) -> None:
        raise Stopped(build)

    monkeypatch.setattr(settings, "REPOSITORIES", tmp_path)
    monkeypatch.setattr(integration, "ACTIVITIES", tmp_path / "absent")
    monkeypatch.setattr(lifecycle, "prepare_machine", lambda log: None)
    application = SimpleNamespace(runtime="nodejs")
    monkeypatch.setattr(lifecycle, "open_project", lambda *_: nullcontext(SimpleNamespace(application=application)))
    monkeypatch.setattr(lifecycle, "check_before_build", stop)
    subprocess.run(["git", "init", "--quiet", "--bare", tmp_path / "shop.git"], check=True)
    builds = BuildSettings("shop", {"PLAIN": "1"}, {"env:COMPOSER_AUTH": "secret"}, cache=tmp_path / "cache")
    grid = Grid(tmp_path / "environments", builds=lambda project: builds)
    for name in ("main", "release"):
        grid.branch("shop", name, None)
    return ProjectEnvironments(grid, settings.Project("shop", {}, ()), parent="main")


def build_of(environments: ProjectEnvironments, preview: Preview) -> BuildSettings:
    with pytest.raises(Stopped) as caught:
        environments.deploy(preview, print)
    return caught.value.args[0]


@pytest.mark.parametrize(("target", "parent"), [("release", "release"), ("production", "main"), ("pr-9", "main")])
def test_copies_the_target_or_else_the_parent(environments: ProjectEnvironments, target: str, parent: str) -> None:
    environments.grid.branch("shop", "pr-9", None)
    build = build_of(environments, Preview(1, fork=False, target=target))
    assert (build.project, build.variables) == ("shop", {"PLAIN": "1", "FROM": parent})
    assert build.secrets == {"env:COMPOSER_AUTH": "secret"}


def test_a_fork_gets_no_data_variables_or_shared_cache(environments: ProjectEnvironments) -> None:
    first, second = (build_of(environments, Preview(number, fork=True, target="main")) for number in (1, 2))
    assert first.variables == first.secrets == {} and not environments.exists("pr-1")
    assert len({"shop", first.project, second.project}) == 3
    for build in (first, second):
        with locked_cache(build, "app", print):
            workspace_directory(build.cache, build.project, "app").mkdir(parents=True)
    environments.delete("pr-1", print)
    assert [path.name for path in first.cache.rglob("shop*")] == [second.project] * 2


def test_a_fork_is_not_deployed_to_a_copy(environments: ProjectEnvironments) -> None:
    environments.grid.branch("shop", "pr-1", "main")
    with pytest.raises(InputError, match="has the data and variables of main"):
        environments.deploy(Preview(1, fork=True), print)


def test_an_active_environment_has_room_at_the_limit(environments: ProjectEnvironments) -> None:
    for number in range(1, 7):
        assert environments.has_room_for(f"pr-{number}")
        environments.grid.branch("shop", f"pr-{number}", None)
    assert environments.has_room_for("pr-6") and not environments.has_room_for("pr-7")


def test_commands_connect_update_approve_and_list(
    environments: ProjectEnvironments, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run(*words: str, stdin: str = "") -> Result:
        return CliRunner().invoke(app, ["preview", *words, "--project", "shop"], input=stdin)

    (file := tmp_path / "projects.json").touch()
    with serving("gitlab") as fake:
        replacements = {
            "FILE": file,
            "SECRETS_DIRECTORY": tmp_path,
            "read_settings": lambda: settings.Settings({"shop": environments.project}, 0),
            "read_preview_settings": lambda: {"shop": PreviewSettings("gitlab", fake.api, "me/shop")},
            "local_integration": lambda: environments.grid,
            "PreviewStore": lambda project: PreviewStore(project, tmp_path / "previews"),
        }
        for name, value in replacements.items():
            monkeypatch.setattr(previews, name, value)
        monkeypatch.setattr(integration, "local_integration", lambda: environments.grid)
        fake.open(4, "a" * 40, fork=True)
        assert "has no API token" in str(run("update").exception)
        assert "returned 401" in str(run("connect", stdin="wrong").exception)
        assert "one line" in str(run("connect", stdin="a\nb").exception) and not (tmp_path / "shop.token").exists()
        assert run("connect", stdin=f"{TOKEN}\n").stdout == "connected to me/shop; open requests: 1\n"
        assert (tmp_path / "shop.token").stat().st_mode & 0o777 == 0o600
        assert "unapproved" in run("update").stdout
        assert "is now at" in str(run("approve", "pr-4", "b" * 40).exception)
        assert "not the name of a preview" in str(run("approve", "main", "a" * 40).exception)
        (listed,) = json.loads(run("list", "--json").stdout)["previews"]
        assert (listed["name"], listed["approved"]) == ("pr-4", "") and "key" not in listed
        fake.open(5, "c" * 40, fork=True)
        fake.failures.append(("POST", (403, {}, "")))
        assert run("update").exit_code == 1


def test_update_with_retry_fails_if_a_deploy_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    item = {"name": "pr-1", "target": "main", "commit": "a" * 40, "state": "failed", "message": ""}
    monkeypatch.setattr("trivet.cli.preview.forward_to_grid", lambda *_: None)
    monkeypatch.setattr("trivet.api.Previews.update", lambda *_, **_options: {"previews": [item], "problems": []})
    for state, options, code in (("failed", [], 0), ("failed", ["--retry"], 1), ("live", ["--retry"], 0)):
        item["state"] = state
        result = CliRunner().invoke(app, ["preview", "update", *options])
        assert result.exit_code == code and state in result.stdout
