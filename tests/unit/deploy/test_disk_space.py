# SPDX-License-Identifier: GPL-3.0-or-later
"""A release that does not fit on disk is refused before it is uploaded."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from trivet.changes.deploy.disk_space import MIB, disk_space_refusals
from trivet.release.build import Release

NAME = "shop-0123456789ab"
MANIFEST = {"files": 256, "bytes": 100 * MIB}
COMING = Release(NAME, "shop", "", None, Path(), MANIFEST, Path(), "", 30 * MIB)


def node(code: int, volume: int, *, inodes: int | None = None, has: tuple[str, ...] = ()) -> dict[str, Any]:
    """Return a node's release listing, with free space given in MiB."""
    room = {
        "code": {"path": "/srv/releases", "bytes": code * MIB, "inodes": inodes},
        "volume": {"path": "/srv/shared", "bytes": volume * MIB, "inodes": None},
    }
    return {"releases": list(has), "archives": list(has), "room": room}


def test_checks_free_space_on_every_node_and_the_volume() -> None:
    listed = {"a": node(131, 30), "b": node(130, 30), "c": node(1000, 29), "away": node(0, 0)}
    one, other = disk_space_refusals([COMING], listed, ["a", "b", "c", "d"])
    assert one.reason == (f"b: not enough disk space: /srv/releases has 130 MiB available, but {NAME} needs 131 MiB")
    assert one.next_command.startswith("du -xh -d2 /srv/releases, on b")
    assert other.reason.startswith("c: not enough disk space: /srv/shared has 29 MiB")


def test_checks_inodes_where_the_file_system_limits_them() -> None:
    assert disk_space_refusals([COMING], {"a": node(1000, 1000, inodes=256)}, ["a"]) == ()
    (refusal,) = disk_space_refusals([COMING], {"a": node(1000, 1000, inodes=255)}, ["a"])
    assert "has 255 available" in refusal.reason


def test_skips_existing_releases_and_older_agents() -> None:
    assert disk_space_refusals([COMING], {"a": node(0, 0, has=(NAME,))}, ["a"]) == ()
    assert disk_space_refusals([COMING], {"a": {"releases": [], "archives": []}}, ["a"]) == ()
