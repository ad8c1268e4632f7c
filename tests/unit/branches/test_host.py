# SPDX-License-Identifier: GPL-3.0-or-later
"""Unpacking and removing releases on a grid machine."""

from __future__ import annotations

import io
import os
import stat
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from trivet.branches import host
from trivet.containers.locks import fifo_lock
from trivet.errors import GridError


@pytest.fixture
def archive(tmp_path: Path) -> Path:
    """Create a release archive like that of a build."""
    file = tmp_path / "made" / "app" / "pub" / "index.php"
    file.parent.mkdir(parents=True)
    file.write_text("<?php")
    for path in (tmp_path / "made").rglob("*"):
        path.chmod(0o755 if path.is_dir() else 0o644)
    made = tmp_path / "archive.tar.zst"
    subprocess.run(["tar", "-c", "--zstd", "-f", str(made), "-C", str(tmp_path / "made"), "app"], check=True)
    return made


@pytest.fixture
def _narrow() -> Iterator[None]:
    """Apply the restrictive umask that the ``base`` role sets for logins."""
    before = os.umask(0o027)
    yield
    os.umask(before)


def rights(folder: Path) -> set[int]:
    return {stat.S_IMODE(path.stat().st_mode) for path in (folder, *folder.rglob("*"))}


@pytest.mark.usefixtures("_narrow")
def test_release_is_world_readable_regardless_of_umask(archive: Path, tmp_path: Path) -> None:
    place = tmp_path / "code" / "shop-1"
    with archive.open("rb") as stream:
        host.unpack(stream, place, ["app/var/log"])
    assert (place / "app" / "var" / "log").is_dir()
    assert rights(place) == {0o755, 0o644}
    # Simulate the permissions that earlier Trivet versions left.
    subprocess.run(["chmod", "-R", "o=", str(place)], check=True)
    host.unpack(io.BytesIO(), place, [])
    assert rights(place) == {0o755, 0o644}


def test_failed_unpack_leaves_nothing_behind(archive: Path, tmp_path: Path) -> None:
    half = tmp_path / "half"
    half.write_bytes(archive.read_bytes()[:-20])
    with half.open("rb") as stream, pytest.raises(GridError, match="tar"):
        host.unpack(stream, tmp_path / "code" / "shop-1", [])
    assert list((tmp_path / "code").iterdir()) == []


def test_sweep_removes_abandoned_directories_but_not_locked_ones(tmp_path: Path) -> None:
    left = tmp_path / ".shop-1"
    (left / "app").mkdir(parents=True)
    with fifo_lock(left, lambda: None):
        host.sweep(tmp_path)
        assert left.is_dir()
    host.sweep(tmp_path)
    assert list(tmp_path.iterdir()) == []
