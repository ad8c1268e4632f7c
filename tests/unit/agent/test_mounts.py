# SPDX-License-Identifier: GPL-3.0-or-later
from __future__ import annotations

from pathlib import Path

from trivet.node.common.mounts import is_mounted

LINE = "36 35 98:0 /mnt1 {place} rw,noatime master:1 - ext3 /dev/root rw,errors=continue\n"


def test_root_is_mounted_and_a_plain_directory_is_not(tmp_path: Path) -> None:
    assert is_mounted(Path("/"))
    assert not is_mounted(tmp_path)


def test_detects_a_self_bind_mount_from_mountinfo(tmp_path: Path) -> None:
    mounts = tmp_path / "mountinfo"
    mounts.write_text(LINE.format(place=tmp_path), encoding="utf-8")
    assert is_mounted(tmp_path, mounts)
    mounts.write_text(LINE.format(place=f"{tmp_path}-other"), encoding="utf-8")
    assert not is_mounted(tmp_path, mounts)


def test_inaccessible_path_is_not_mounted(tmp_path: Path) -> None:
    mounts = tmp_path / "mountinfo"
    gone = tmp_path / "gone"
    mounts.write_text(LINE.format(place=gone), encoding="utf-8")
    assert not is_mounted(gone, mounts)
    assert not is_mounted(tmp_path, tmp_path / "no-list")
