# SPDX-License-Identifier: GPL-3.0-or-later
"""A build with Node.js from an archive. The test makes the archive and serves it on the loopback address."""

from __future__ import annotations

import io
import tarfile
from dataclasses import replace
from pathlib import Path

import pytest

from tests.builds.conftest import Site
from tests.builds.test_builds import content
from tests.unit.build.applications import read, write_project
from tests.unit.build.test_nodejs_download import pinned, serving
from trivet.release.build import build, tree_of_directory
from trivet.release.build.build import release_name
from trivet.release.project import nodejs

pytestmark = pytest.mark.usefixtures("builders")

PROJECT = """
name: shop
type: php:8.4
dependencies: {nodejs: {grunt-cli: "1"}}
hooks: {build: node --version >version}
"""
PROGRAMS = {"bin/node": "echo v22.1.0", "lib/node_modules/npm/bin/npm-cli.js": 'echo "$@" >/app/npm-arguments'}


def archive() -> bytes:
    """Create an archive with the official layout and shell scripts in place of the programs."""
    stream = io.BytesIO()
    with tarfile.open(fileobj=stream, mode="w:gz") as tar:
        for name, command in PROGRAMS.items():
            script = f"#!/bin/sh\n{command}\n".encode()
            member = tarfile.TarInfo(f"node-v22.1.0-linux/{name}")
            member.size, member.mode, member.uid = len(script), 0o755, 1001
            tar.addfile(member, io.BytesIO(script))
        link = tarfile.TarInfo("node-v22.1.0-linux/bin/npm")
        link.type, link.linkname = tarfile.SYMTYPE, "../lib/node_modules/npm/bin/npm-cli.js"
        tar.addfile(link)
    return stream.getvalue()


def test_dependencies_and_hook_use_the_archive(tmp_path: Path, site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    packed = archive()
    monkeypatch.setattr(nodejs, "ARCHIVES", (pinned(packed),))
    directory = write_project(tmp_path / "project", PROJECT)
    application = replace(read(directory), nodejs="22")
    with serving(packed) as mirror:
        settings = replace(site.settings, nodejs_mirror=mirror.url)
        tree = tree_of_directory(directory)
        release = build(tree, application, store=site.store, settings=settings, output=site.output.append)
    assert content(release, "app/version") == "v22.1.0\n"
    assert "grunt-cli@1" in content(release, "app/npm-arguments")
    assert release.manifest["built_with"]["packages"]["nodejs"] == "22.1.0"
    assert release_name(release.tree, application, settings) == release.name
    monkeypatch.setattr(nodejs, "ARCHIVES", (pinned(packed, "22.2.0"),))
    assert release_name(release.tree, application, settings) != release.name
