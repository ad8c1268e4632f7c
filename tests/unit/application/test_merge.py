# SPDX-License-Identifier: GPL-3.0-or-later
"""Merging a hook's overlay into a directory and reverting it, using real overlayfs mounts."""

from __future__ import annotations

import os
import random
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from trivet.node.services.application.merge import Merge, Overlay
from trivet.node.services.application.mount_overlay import OPTIONS

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounts overlays")

Tree = dict[str, tuple[str, object]]


def tree(folder: Path) -> Tree:
    """Return the type, content and permissions of every entry in a directory."""
    found: Tree = {}
    for at, folders, files in os.walk(folder):
        for name in (*folders, *files):
            path = Path(at, name)
            key = str(path.relative_to(folder))
            rights = path.lstat().st_mode & 0o7777
            if path.is_symlink():
                found[key] = ("link", path.readlink())
            elif path.is_dir():
                found[key] = ("folder", rights)
            else:
                found[key] = ("file", (rights, path.read_bytes()))
    return found


class Place:
    """A directory with an overlay."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.folder = root / "folder"
        self.seen = root / "seen"
        self.merge = Merge(self.folder, root / "kept")
        for name in ("folder", "seen", "written", "work"):
            (root / name).mkdir(parents=True)

    @contextmanager
    def written_over(self) -> Iterator[Overlay]:
        """Mount the overlay for the duration of a simulated hook."""
        names = f"lowerdir={self.folder},upperdir={self.root}/written,workdir={self.root}/work,{OPTIONS}"
        subprocess.run(["mount", "-t", "overlay", "trivet", "-o", names, str(self.seen)], check=True)
        try:
            yield Overlay(self.root / "written", self.seen, time.time())
        finally:
            subprocess.run(["umount", "--lazy", str(self.seen)], check=True)


@pytest.fixture
def place(tmp_path: Path) -> Place:
    made = Place(tmp_path)
    for name, text in {"a": "a", "b": "b", "old/x": "x", "old/y/z": "z", "stays/1": "1"}.items():
        (made.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (made.folder / name).write_text(text)
    (made.folder / "link").symlink_to("a")
    # The existing files must be older than the hook.
    time.sleep(0.02)
    return made


def test_applies_and_reverts_a_hooks_changes(place: Place) -> None:
    before = tree(place.folder)
    with place.written_over() as overlay:
        seen = place.seen
        (seen / "a").write_text("changed")
        (seen / "b").unlink()
        (seen / "old").rename(seen / "new")
        (seen / "new" / "more").write_text("more")
        shutil.rmtree(seen / "stays")
        (seen / "stays").mkdir(mode=0o700)
        (seen / "stays" / "2").write_text("2")
        (seen / "link").unlink()
        (seen / "link").symlink_to("stays")
        (seen / "\u00fcber \u0085 name\n").write_bytes(b"\0\xff")
        assert tree(place.folder) == before, "the release that serves saw what the hook wrote"
        wanted = tree(seen)
        assert place.merge.apply(overlay)
        assert tree(place.folder) == wanted
        assert place.merge.apply(overlay) == 0, "done again, it has nothing to do"
    place.merge.revert()
    assert tree(place.folder) == before


def test_keeps_files_written_concurrently_by_customers(place: Place) -> None:
    with place.written_over() as overlay:
        shutil.rmtree(place.seen / "old")
        (place.seen / "old").mkdir()
        time.sleep(0.02)
        (place.folder / "old" / "upload.jpg").write_text("a customer's")
        (place.folder / "session").write_text("another's")
        place.merge.apply(overlay)
    assert sorted(tree(place.folder)) == ["a", "b", "link", "old", "old/upload.jpg", "session", "stays", "stays/1"]
    place.merge.revert()
    assert (place.folder / "old" / "upload.jpg").read_text() == "a customer's"
    assert (place.folder / "old" / "x").read_text() == "x"


def test_permission_change_copies_no_data(place: Place) -> None:
    large = place.folder / "film.mp4"
    large.write_bytes(os.urandom(1 << 20))
    inode = large.stat().st_ino
    with place.written_over() as overlay:
        subprocess.run(["chmod", "-R", "g+w", str(place.seen)], check=True)
        taken = place.root / "written" / "film.mp4"
        assert taken.stat().st_blocks * 512 < 65536, "the kernel copied a film for its rights"
        place.merge.apply(overlay)
    assert large.stat().st_ino == inode
    assert large.stat().st_mode & 0o020
    place.merge.revert()
    assert not large.stat().st_mode & 0o020


def test_skips_temporary_deploy_files(place: Place) -> None:
    merge = Merge(place.folder, place.root / "kept", lambda path: path == "flag")
    with place.written_over() as overlay:
        (place.seen / "flag").touch()
        merge.apply(overlay)
    assert not (place.folder / "flag").exists()


@pytest.mark.parametrize("seed", range(12))
def test_reverts_random_changes(place: Place, seed: int) -> None:
    chance = random.Random(seed)
    before = tree(place.folder)
    with place.written_over() as overlay:
        for number in range(40):
            _do_anything(chance, place.seen, number)
        wanted = tree(place.seen)
        place.merge.apply(overlay)
        assert tree(place.folder) == wanted
    place.merge.revert()
    assert tree(place.folder) == before


def _do_anything(chance: random.Random, root: Path, number: int) -> None:
    """Perform one random file operation, as a shell script might."""
    entries = sorted(path for path in root.rglob("*"))
    folders = [root, *(path for path in entries if path.is_dir() and not path.is_symlink())]
    new = chance.choice(folders) / f"n{chance.randrange(6)}"
    some = chance.choice(entries) if entries else None
    match chance.randrange(6):
        case 0 if not os.path.lexists(new):
            new.mkdir()
        case 1 if not os.path.lexists(new) or new.is_file():
            new.write_text(str(number))
        case 2 if some is not None:
            shutil.rmtree(some) if some.is_dir() and not some.is_symlink() else some.unlink()
        case 3 if some is not None and not os.path.lexists(new) and some not in (new, *new.parents):
            some.rename(new)
        case 4 if some is not None and not some.is_symlink():
            some.chmod(0o755 if some.is_dir() else 0o640)
        case 5 if not os.path.lexists(new):
            new.symlink_to("anywhere")
