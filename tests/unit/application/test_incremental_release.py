# SPDX-License-Identifier: GPL-3.0-or-later
"""Packing, shipping and unpacking only the changes give the same bytes as doing it all."""

from __future__ import annotations

import io
import os
import shutil
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.unit.build.test_archive import pack_folder
from trivet.node.common.errors import AgentError
from trivet.node.services.application import archive_patch, extract, releases, segments
from trivet.release.build import pack
from trivet.release.build.archive import walk

PATHS = st.lists(st.sampled_from(["a", "b", "a.b", "ü \udcff\n", "n" * 120]), min_size=1, max_size=3).map("/".join)
TREES = st.dictionaries(PATHS, st.sampled_from([b"", b"one", b"two", b"\0" * 1024, "run", "link", "empty"]))
SHOP = {f"vendor/{folder}/{number}": b"%d" % number for folder in "abcd" for number in range(10)}
OLD, NEW, EXPIRED = (f"shop-{digit * 12}" for digit in "012")


@pytest.fixture(autouse=True)
def _small_segments(monkeypatch):
    monkeypatch.setattr(pack, "AVERAGE_MEMBERS", 4)


def write(folder, tree):
    folder.mkdir(parents=True)
    for name, content in tree.items():
        if any(other.startswith(f"{name}/") for other in tree):
            continue
        (path := folder / name).parent.mkdir(parents=True, exist_ok=True)
        if content == "empty":
            path.mkdir()
        elif content == "link":
            path.symlink_to("missing")
        else:
            path.write_bytes(b"#!" if content == "run" else content)
            path.chmod(0o755 if content == "run" else 0o644)
    return folder


def snapshot(folder):
    def content(path):
        return path.readlink() if path.is_symlink() else path.is_file() and path.read_bytes()

    return [(name, state.st_mode, state.st_mtime, content(folder / name)) for name, state in walk(folder)]


class Node:
    """A volume and a release directory."""

    def __init__(self, folder, monkeypatch):
        self.folder = folder
        self.store = releases.Store.__new__(releases.Store)
        self.store.mount = self.store.archives = folder
        monkeypatch.setattr(self.store, "ready", lambda: None)
        monkeypatch.setattr(releases, "RELEASES", type("Place", (), {"default": folder / "releases"}))
        monkeypatch.setattr(releases, "RETAINED_RELEASES", 0)
        monkeypatch.setattr(releases, "run_command", lambda *_: None)

    def ship(self, name, tree):
        """Return the archive, and how many bytes were sent."""
        archive, patch = self.folder / f"{name}.built", io.BytesIO()
        pack_folder(write(self.folder / name, tree), archive, tuple(self.folder.glob("*.built")))
        is_patch = archive_patch.write_patch(archive, archive_patch.index_segments(self.store.related(name)), patch)
        sent = patch.getvalue() if is_patch else archive.read_bytes()
        self.store.receive(name, releases.checksum(archive), io.BytesIO(sent), is_patch=is_patch)
        return archive, len(sent)

    def unpack(self, name):
        releases.unpack(self.store, name, releases.checksum(self.folder / f"{name}.built"))
        return self.folder / "releases" / name / "app"

    def expire(self, tree):
        """Unpack a release and prune it. Return its code, which is now the spare."""
        self.ship(EXPIRED, tree)
        self.unpack(EXPIRED)
        assert releases.prune([OLD]) == [EXPIRED] and releases.list_names() == [OLD]
        return self.folder / "releases/.spare.shop/app"

    def full(self, name):
        archive, folder = self.folder / "full.zst", self.folder / "full"
        pack_folder(self.folder / name, archive)
        folder.mkdir()
        extract.extract_all(archive, folder)
        return archive.read_bytes(), snapshot(folder / "app")


@pytest.fixture
def node(tmp_path, monkeypatch):
    node = Node(tmp_path, monkeypatch)
    node.ship(OLD, SHOP)
    node.unpack(OLD)
    return node


@settings(max_examples=25, suppress_health_check=[HealthCheck.function_scoped_fixture], deadline=None)
@given(TREES, TREES, TREES, st.none() | TREES)
def test_an_incremental_release_equals_a_full_one(tmp_path_factory, monkeypatch, common, old, new, expired):
    node = Node(tmp_path_factory.mktemp("node"), monkeypatch)
    node.ship(OLD, common | old)
    before = snapshot(earlier := node.unpack(OLD))
    if expired is not None:
        node.expire(common | expired)
    node.ship(NEW, common | new)
    assert (node.store.archive(NEW).read_bytes(), snapshot(node.unpack(NEW))) == node.full(NEW)
    assert snapshot(earlier) == before


def test_only_the_changed_segment_is_compressed_sent_and_written(node, monkeypatch):
    compressed, compress = [], pack._compress
    monkeypatch.setattr(pack, "_compress", lambda group, *rest: compressed.append(group) or compress(group, *rest))
    archive, sent = node.ship(NEW, SHOP | {"vendor/b/5": b"changed"})
    (group,) = compressed
    table = segments.read_table(archive)
    (changed,) = (segment for segment in table if segment.key == segments.key_of(group))
    assert len(table) > 5 and sent < changed.size_bytes + len(segments.encode_table(table)) + 50
    code = node.unpack(NEW)
    written = {f"app/{name}" for name in SHOP if (code / name).stat().st_nlink == 1}
    assert "app/vendor/b/5" in written and written <= {member.name for member in group}


@pytest.mark.parametrize(
    "damage",
    [
        lambda path: path.write_text("x"),
        lambda path: path.chmod(0o600),
        Path.unlink,
        lambda path: path.with_name("added").mkdir(),
        lambda path: path.parent.chmod(0o700),
        lambda path: shutil.rmtree(path.parent),
    ],
)
@pytest.mark.parametrize("in_spare", [False, True])
def test_an_edit_of_an_earlier_release_does_not_reach_the_next(node, damage, in_spare):
    damage((node.expire(SHOP) if in_spare else node.unpack(OLD)) / "vendor/c/3")
    node.ship(NEW, SHOP | {"new": b""})
    assert snapshot(node.unpack(NEW)) == node.full(NEW)[1]


def test_an_expired_release_becomes_the_next_one(node):
    directory = (node.expire(SHOP | {"gone/file": b""}) / "vendor/d").stat()
    node.ship(NEW, SHOP | {"new": b""})
    assert snapshot(code := node.unpack(NEW)) == node.full(NEW)[1]
    assert (code / "vendor/d").stat()[:2] == directory[:2] and not (node.folder / "releases/.spare.shop").exists()


def corrupt(archive, segment):
    with archive.open("r+b") as stream:
        os.pwrite(stream.fileno(), b"rot", segment.offset + segment.frame_bytes // 2)


def test_a_damaged_archive_on_the_controller_is_not_copied(node):
    corrupt(built := node.folder / f"{OLD}.built", segments.read_table(built)[2])
    assert node.ship(NEW, SHOP | {"new": b""})[0].read_bytes() == node.full(NEW)[0]


def test_a_damaged_archive_on_the_volume_is_not_copied(node):
    corrupt(stored := node.store.archive(OLD), segments.read_table(stored)[2])
    with pytest.raises(AgentError, match="cannot assemble"):
        node.ship(NEW, SHOP | {"new": b""})
    assert not node.store.archive(NEW).exists() and not list(node.folder.glob("*.part"))


def test_a_damaged_segment_is_not_unpacked(node):
    node.ship(NEW, SHOP | {"a": b"new"})
    corrupt(stored := node.store.archive(NEW), segments.read_table(stored)[0])
    with pytest.raises(AgentError, match="does not match the build's checksum"):
        node.unpack(NEW)
    assert releases.list_names() == [OLD]
