# SPDX-License-Identifier: GPL-3.0-or-later
"""A built release is redeployed from the project files saved with it."""

from __future__ import annotations

import json
import shutil
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.environments import environment
from trivet.changes.deploy.source import PROJECT_DIRECTORY, Source, release_store, save_project_files
from trivet.errors import InputError
from trivet.paths import shop_directory
from trivet.release.build import Release, Tree
from trivet.release.build.archive import sha256_of
from trivet.release.project import check


@pytest.fixture
def release(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Release:
    monkeypatch.setenv("TRIVET_RELEASES", str(tmp_path / "releases"))
    store = release_store()
    with store.staged("store-000000000001") as folder:
        (folder / "archive.tar.zst").write_bytes(b"archive")
        archive = {"sha256": sha256_of(folder / "archive.tar.zst"), "bytes": 7}
        manifest = {"format": 1, "application": "store", "tree": "t", "commit": None, "created": "", "archive": archive}
        return store.publish(folder, "store-000000000001", manifest)


def test_release_uses_the_files_of_its_last_build(release: Release, tmp_path: Path) -> None:
    shop = Path(shutil.copytree(shop_directory(), tmp_path / "shop"))
    (shop / "php.ini").write_text("memory_limit = 1G\n")
    save_project_files(Tree(shop, None), check(shop), release)
    kept = {
        str(path.relative_to(release.directory / PROJECT_DIRECTORY))
        for path in (release.directory / PROJECT_DIRECTORY).rglob("*.*")
    }
    assert {".magento.app.yaml", ".magento/services.yaml", ".trivet.yaml", "php.ini"} <= kept
    assert "README.md" not in kept
    shutil.rmtree(shop)
    source = Source.built(release.name)
    given = replace(environment(), domains=("shop.example",))
    with source.opened(given, print) as opened:
        assert opened.application.name == "store" and opened.built == {"store": release}
        before = json.dumps(opened.project.to_dict())
        opened.keep(release)
    save_project_files(Tree(release.directory / PROJECT_DIRECTORY, None), opened.project, release)
    with Source.built(release.name).opened(given, print) as again:
        assert json.dumps(again.project.to_dict()) == before


def test_refuses_a_release_without_project_files(release: Release) -> None:
    with pytest.raises(InputError, match="has no project files"):
        Source.built(release.name)


def test_unreadable_repository_is_not_reported_as_a_missing_commit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    with pytest.raises(InputError, match="v1 is neither a directory nor a commit"):
        Source.named("v1")
    subprocess.run(["git", "init", "--quiet"], check=True)
    (tmp_path / ".git" / "config").write_text("[core")
    with pytest.raises(InputError, match="bad config"):
        Source.named("v1")
