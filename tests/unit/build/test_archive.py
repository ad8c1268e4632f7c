# SPDX-License-Identifier: GPL-3.0-or-later
"""Validation and reproducibility of release archives."""

from __future__ import annotations

import io
import os
import subprocess
import tarfile
from collections.abc import Callable
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.errors import BuildError
from trivet.release.build.archive import ArchiveRules, _stays_inside, list_members, read_file, sha256_of
from trivet.release.build.pack import pack
from trivet.release.build.secrets import Secrets

MIB = 2**20
Entry = tuple[str, Callable[[Path], object]]
Pack = Callable[..., list[tarfile.TarInfo]]


def rules(secrets: dict[str, str] | None = None, mounts: list[str] | None = None) -> ArchiveRules:
    return ArchiveRules(Secrets(secrets or {}), mounts or [], 64 * MIB, 40 * MIB)


def pack_folder(folder: Path, archive: Path, earlier: tuple[Path, ...] = (), **limits: object) -> list:
    members = list_members(folder, rules(**limits), {})
    pack(members, lambda member: read_file(f"{folder}{member.name.removeprefix('app')}"), archive, earlier)
    return members


def entry(name: str, mode: int = 0o644, content: bytes = b"") -> Entry:
    return name, lambda path: (path.write_bytes(content), path.chmod(mode))


def link(name: str, target: str) -> Entry:
    return name, lambda path: path.symlink_to(target)


@pytest.fixture
def packed(tmp_path_factory: pytest.TempPathFactory) -> Pack:
    def do(*entries: Entry, **limits: object) -> list[tarfile.TarInfo]:
        folder = tmp_path_factory.mktemp("packed")
        for name, create in entries:
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            create(folder / name)
        pack_folder(folder / "app", folder / "archive", **limits)
        plain = subprocess.run(["zstd", "-dcq", folder / "archive"], check=True, capture_output=True).stdout
        with tarfile.open(fileobj=io.BytesIO(plain)) as written:
            return written.getmembers()

    return do


def test_normalizes_owner_and_mode(packed: Pack) -> None:
    long = "app/" + "d" * 160 + "ünï.php"
    members = packed(
        entry("app/a", mode=0o600, content=b"abc"), entry("app/run", mode=0o700), entry(long), link("app/l", "a")
    )
    assert [(m.name, m.mode) for m in members] == [
        ("app", 0o755), ("app/a", 0o644), (long, 0o644), ("app/l", 0o777), ("app/run", 0o755)
    ]  # fmt: skip
    assert {(m.uid, m.gid, m.uname, m.gname) for m in members} == {(0, 0, "root", "root")}


def test_omits_git_and_platform_directories(packed: Pack) -> None:
    names = ("app/.git/a", "app/.magento/a", "app/.platform/a", "app/deep/.git", "app/deep/.magento")
    assert [member.name for member in packed(*map(entry, names))] == ["app", "app/deep", "app/deep/.magento"]


def test_derives_mtime_from_content(packed: Pack) -> None:
    first = packed(entry("app/a", content=b"one"), entry("app/b", content=b"two"))
    again = packed(entry("app/a", content=b"one"), entry("app/b", content=b"owt"))
    assert first[1].mtime == again[1].mtime and first[2].mtime != again[2].mtime
    assert first[1].mtime != first[2].mtime


def test_identical_files_give_an_identical_archive(tmp_path: Path) -> None:
    for name, mode in (("one", 0o600), ("two", 0o664)):
        (tmp_path / name).mkdir()
        entry("a", mode, b"x" * 3 * MIB)[1](tmp_path / name / "a")
        pack_folder(tmp_path / name, tmp_path / f"{name}.tar.zst")
    assert sha256_of(tmp_path / "one.tar.zst") == sha256_of(tmp_path / "two.tar.zst")


@pytest.mark.parametrize(
    ("bad", "said"),
    [
        (entry("app/su", mode=0o4755), "/app/su has the setuid or setgid bit (mode 4755)"),
        (entry("app/sg", mode=0o2755), "mode 2755"),
        (("app/d", lambda path: (path.mkdir(), path.chmod(0o2755))), "/app/d has the setuid or setgid bit"),
        (("app/pipe", os.mkfifo), "/app/pipe is not allowed in a release: it is not a file"),
        (link("app/a", "/etc/passwd"), "/app/a is a link to /etc/passwd, which is not part of the release"),
        (link("app/a", "/application/x"), "not part of the release"),
        (link("app/d/a", "../../etc"), "/app/d/a is a link to ../../etc, which is outside the application"),
        (link("app/a", ".."), "is outside"),
        (entry("app/big", content=b"x" * (41 * MIB)), "/app/big is 42991616 bytes; the limit for one file is"),
    ],
)  # fmt: skip
def test_rejects_a_forbidden_member_by_name(packed: Pack, bad: Entry, said: str) -> None:
    with pytest.raises(BuildError) as error:
        packed(bad)
    assert said in error.value.message


def test_enforces_the_total_size_limit(packed: Pack) -> None:
    with pytest.raises(BuildError, match="the application is at least 73400320 bytes"):
        packed(entry("app/a", content=b"x" * (35 * MIB)), entry("app/b", content=b"x" * (35 * MIB)))


def test_rejects_a_link_that_escapes_through_another_link(packed: Pack) -> None:
    # Without following links, `x/y/up/../secret` is inside the application.
    with pytest.raises(BuildError, match=r"/app/a is a link to x/y/up/../secret, which is outside"):
        packed(link("app/x/y/up", "../.."), link("app/a", "x/y/up/../secret"))


def test_a_link_into_app_becomes_relative(packed: Pack) -> None:
    members = packed(link("app/pub/a", "/app/src/b"), link("app/c", "/app"), link("app/loop", "loop"))
    assert [m.linkname for m in members if m.issym()] == [".", "loop", "../src/b"]


@pytest.mark.parametrize("mount", ["pub/media", "pub"])
def test_rejects_a_link_in_a_mount_path(packed: Pack, mount: str) -> None:
    with pytest.raises(BuildError, match=f"the mount `{mount}` passes through /app/pub, a link to src"):
        packed(link("app/pub", "src"), mounts=[mount])


@pytest.mark.parametrize("before", [0, MIB - 3, 20 * MIB])
def test_rejects_a_file_that_contains_a_secret(packed: Pack, before: int) -> None:
    """Includes a secret that spans two chunks."""
    content = b"x" * before + b"s3cret-value" + b"x" * 100
    with pytest.raises(BuildError, match=r"/app/config.php contains the value of a secret") as error:
        packed(entry("app/config.php", content=content), secrets={"KEY": "s3cret-value"})
    assert "s3cret" not in error.value.message


def test_rejects_a_file_that_changes_while_it_is_packed(tmp_path: Path) -> None:
    (tmp_path / "a").write_text("listed")
    with pytest.raises(BuildError, match="/app/a changed while it was being packed"):
        pack(list_members(tmp_path, rules(), {}), lambda _: [b"edited"], tmp_path / "archive")


NAMES = st.lists(st.sampled_from(["a", "b", "c"]), min_size=1, max_size=3)
TARGETS = st.lists(st.sampled_from(["a", "b", "..", "."]), min_size=1, max_size=5)


@given(st.dictionaries(NAMES.map("/".join), TARGETS.map("/".join), max_size=5), NAMES.map("/".join))
def test_link_resolution_agrees_with_the_kernel(
    tmp_path_factory: pytest.TempPathFactory, links: dict[str, str], name: str
) -> None:
    """A link that the kernel can resolve is accepted exactly if its target is inside the application."""
    base = tmp_path_factory.mktemp("links")
    app = base / "app"
    app.mkdir()
    made = {}
    for place, target in links.items():
        path = app / place
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            if any(parent.is_symlink() for parent in path.parents):
                continue
            path.symlink_to(target)
        except OSError:
            continue
        made[f"app/{place}"] = target
    try:
        found = (app / name).resolve(strict=True)
    except (OSError, RuntimeError):
        return
    assert _stays_inside(f"app/{name}", made) == found.is_relative_to(app.resolve())


@pytest.mark.parametrize("size", [0, 8 * MIB])
def test_reports_why_the_archive_cannot_be_written(tmp_path: Path, size: int) -> None:
    """Includes zstd exiting before it has read all input."""
    (tmp_path / "x").write_bytes(os.urandom(size))
    with pytest.raises(BuildError, match=r"No space left on device"):
        pack_folder(tmp_path, Path("/dev/full"))
