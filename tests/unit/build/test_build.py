# SPDX-License-Identifier: GPL-3.0-or-later
"""Rebuilding a release, with the container build mocked."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import pytest

from tests.unit.build.applications import read, write_project
from trivet.release.build import BuildSettings, Store, tree_of_directory
from trivet.release.build import build as build_release
from trivet.release.build.archive import sha256_of


@pytest.fixture
def _without_containers(monkeypatch: pytest.MonkeyPatch) -> None:
    def built(order: Any, _cache: Path) -> dict[str, Any]:
        application, name, folder = order.application, order.name, order.folder
        (folder / "archive.tar.zst").write_bytes(b"archive")
        archive = {"sha256": sha256_of(folder / "archive.tar.zst"), "bytes": 7}
        names = {"release": name, "application": application.name}
        return {"format": 1, **names, "tree": "t", "commit": None, "created": "", "archive": archive}

    # The package exports a function with the same name as the module.
    monkeypatch.setattr(sys.modules[build_release.__module__], "_build_in_container", built)


@pytest.mark.usefixtures("_without_containers")
def test_rebuilds_a_damaged_release(tmp_path: Path) -> None:
    project = write_project(tmp_path / "project")
    settings, told = BuildSettings(cache=tmp_path / "cache"), list[str]()

    def build() -> str:
        told.clear()
        release = build_release(
            tree_of_directory(project),
            read(project),
            store=Store(tmp_path / "store"),
            settings=settings,
            output=told.append,
        )
        assert release.archive.read_bytes() == b"archive"
        return "\n".join(told)

    assert "Reusing" not in build()
    assert "Reusing existing build" in build()
    archive = next((tmp_path / "store").glob("shop-*/archive.tar.zst"))
    archive.write_bytes(b"")
    assert "is damaged" in (said := build()) and "rebuilding it" in said and "Reusing" not in said
    assert "Reusing existing build" in build()
