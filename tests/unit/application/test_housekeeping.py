# SPDX-License-Identifier: GPL-3.0-or-later
"""Old lock files and reports are removed, and an interrupted upload damages no file."""

from __future__ import annotations

import fcntl
import io
import os
import tarfile
import time
from pathlib import Path

import pytest

from trivet.machines.app_access.unpack import unpack
from trivet.node.services.application.housekeeping import expire_daily


def old(path: Path) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()
    os.utime(path, (0, time.time() - 2 * 86400))
    return path


def test_removes_only_old_unlocked_files(tmp_path: Path) -> None:
    locks, outside = tmp_path / "locks", old(tmp_path / "media/image")
    for name in ("old", "deep/er/old", "held", ".htaccess"):
        old(locks / name)
    (locks / "new").touch()
    (locks / "link").symlink_to(outside.parent)
    with (locks / "held").open() as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        assert expire_daily(locks, 1) == 2
    assert {"held", "new", ".htaccess"} < {path.name for path in locks.iterdir()} and outside.exists()
    assert expire_daily(locks, 1) == 0, "once a day"


def test_upload_replaces_a_file_atomically(tmp_path: Path) -> None:
    source, target, archive = tmp_path / "source", tmp_path / "target", io.BytesIO()
    old(source / "a b/image").write_bytes(b"new" * 20000)
    (source / "link").symlink_to("a b")
    (source / "same").hardlink_to(source / "a b/image")
    old(target / "a b/image").write_bytes(b"old")
    with tarfile.open(fileobj=archive, mode="w") as members:
        members.add(source, arcname=".")
    with pytest.raises(tarfile.TarError):
        unpack(io.BytesIO(archive.getvalue()[:30000]), target)
    assert [path.read_bytes() for path in (target / "a b").iterdir()] == [b"old"]
    for _ in range(2):
        unpack(io.BytesIO(archive.getvalue()), target)
    assert sorted(path.name for path in target.iterdir()) == ["a b", "link", "same"]
    assert (target / "link/image").read_bytes() == (target / "same").read_bytes() == b"new" * 20000
