# SPDX-License-Identifier: GPL-3.0-or-later
"""A release that does not fit is refused before anything is sent."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from trivet.changes.deploy.disk_space import MIB, no_room
from trivet.release.build import Release

NAME = "shop-0123456789ab"
MANIFEST = {"files": 256, "bytes": 100 * MIB}
COMING = Release(NAME, "shop", "", None, Path(), MANIFEST, Path(), "", 30 * MIB)


def node(code: int, volume: int, *, inodes: int | None = None, has: tuple[str, ...] = ()) -> dict[str, Any]:
    """What a node says, with its room in MiB."""
    room = {
        "code": {"path": "/srv/releases", "bytes": code * MIB, "inodes": inodes},
        "volume": {"path": "/srv/shared", "bytes": volume * MIB, "inodes": None},
    }
    return {"releases": list(has), "archives": list(has), "room": room}


def test_every_node_and_the_volume_are_compared_with_the_size() -> None:
    listed = {"a": node(131, 30), "b": node(130, 30), "c": node(1000, 29), "away": node(0, 0)}
    one, other = no_room([COMING], listed, ["a", "b", "c", "d"])
    assert one.reason == (f"b: /srv/releases takes 130 MiB before its disk is too full, and {NAME} needs 131 MiB")
    assert one.next_command.startswith("du -xh -d2 /srv/releases, on b")
    assert other.reason.startswith("c: /srv/shared takes 29 MiB")


def test_files_are_counted_where_the_file_system_counts_them() -> None:
    assert no_room([COMING], {"a": node(1000, 1000, inodes=256)}, ["a"]) == ()
    (refusal,) = no_room([COMING], {"a": node(1000, 1000, inodes=255)}, ["a"])
    assert "takes 255 files" in refusal.reason


def test_what_is_there_needs_nothing_and_an_earlier_agent_is_not_asked() -> None:
    assert no_room([COMING], {"a": node(0, 0, has=(NAME,))}, ["a"]) == ()
    assert no_room([COMING], {"a": {"releases": [], "archives": []}}, ["a"]) == ()
