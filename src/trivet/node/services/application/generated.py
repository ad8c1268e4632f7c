# SPDX-License-Identifier: GPL-3.0-or-later
"""Folders whose content a deploy hook generates for one release, and that go to the nodes like code.

Static content is thousands of small files. On the shared volume they take minutes, and an old release would be given
new files. So each instance has such folders of its own on every node's disk; the node of the hook packs them once.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from trivet.node.common.command import run_command
from trivet.node.services.application import magento
from trivet.node.services.application.instance import Instance, Mount
from trivet.node.services.application.releases import Store
from trivet.node.specs.application import GENERATED, HOME, OWN

FOLDER = "generated"
"""Of the shared volume: an archive for each instance."""
ARCHIVE = ".tar.zst"
COMPLETE = ".complete"
"""In the folder of an instance once it has all that the hook made."""
MERGED = f"{HOME}/pub/static", "_cache"
"""Folder in static content that Magento writes while it serves (merged files): one for all nodes."""
SECONDS = 900.0


def folder_of(found: Instance) -> Path:
    """Where this node has the generated folders of an instance."""
    return GENERATED.default / found.name


def mounts_of(found: Instance) -> list[Mount]:
    """Those of its mounts that are generated."""
    inside = f"{folder_of(found)}/"
    return [mount for mount in found.mounts if mount.source.startswith(inside)]


def begin(found: Instance, serving: Instance | None, *, anew: bool = False) -> None:
    """Have the folders as the release that serves has them: a hook may make a part of them anew, or nothing.

    Args:
        anew: whatever is in them goes first.

    Raises:
        AgentError: they do not fit on the disk.
    """
    folder = folder_of(found)
    (folder / COMPLETE).unlink(missing_ok=True)
    if anew:
        _empty(found)
    for mount in mounts_of(found):
        former = next((item.source for item in serving.mounts if item.target == mount.target), "") if serving else ""
        source = Path(former or mount.begins_as or "/nowhere")
        if source.is_dir() and not any(Path(mount.source).iterdir()):
            words = ["cp", "--archive", "--reflink=auto", "--no-target-directory", str(source), mount.source]
            run_command(["nice", "-n", "10", *words], SECONDS)


def pack(found: Instance, store: Store) -> bool:
    """Have the volume keep what the hook made, for the other nodes; whether there is anything new of the kind.

    Raises:
        AgentError: it does not fit on the volume.
    """
    folder = folder_of(found)
    if not mounts_of(found) or (folder / COMPLETE).exists():
        return False
    _share_merged(found, store)
    archive = _archive(found.name, store)
    archive.parent.mkdir(mode=0o700, exist_ok=True)
    staged = archive.with_name(f".{archive.name}.{os.getpid()}")
    words = ["tar", "--create", "--use-compress-program=zstd -T0 -1", "--file", str(staged)]
    try:
        run_command(
            ["nice", "-n", "5", *words, f"--exclude={magento.GOING}*", "--directory", str(folder), "."], SECONDS
        )
        staged.replace(archive)
    finally:
        staged.unlink(missing_ok=True)
    (folder / COMPLETE).touch()
    return True


def _share_merged(found: Instance, store: Store) -> None:
    """Have what the application writes there while it serves on the volume, for all nodes."""
    mount = next((item for item in mounts_of(found) if item.target == MERGED[0]), None)
    if mount is None:
        return
    link, folder = Path(mount.source) / MERGED[1], store.mount / OWN / found.name / "merged"
    owner = Path(mount.source).stat()
    folder.mkdir(mode=0o775, parents=True, exist_ok=True)
    os.chown(folder, owner.st_uid, owner.st_gid)
    if link.is_dir() and not link.is_symlink():
        shutil.rmtree(link)
    link.unlink(missing_ok=True)
    link.symlink_to(folder)
    # nginx follows a link to what the link's own owner has.
    os.chown(link, owner.st_uid, owner.st_gid, follow_symlinks=False)


def fetch(found: Instance, store: Store) -> bool:
    """Have what the hook made on this node; whether it was not there yet.

    Raises:
        AgentError: the volume cannot be read, or it does not unpack.
    """
    folder, archive = folder_of(found), _archive(found.name, store)
    if not mounts_of(found) or (folder / COMPLETE).exists() or not archive.is_file():
        return False
    _empty(found)
    words = ["tar", "--extract", "--zstd", "--file", str(archive), "--directory", str(folder)]
    run_command(["nice", "-n", "5", *words, "--same-owner", "--preserve-permissions"], SECONDS)
    (folder / COMPLETE).touch()
    return True


def _empty(found: Instance) -> None:
    for mount in mounts_of(found):
        # The folder itself is mounted already.
        for item in Path(mount.source).iterdir():
            shutil.rmtree(item) if item.is_dir() and not item.is_symlink() else item.unlink()


def remove(name: str) -> None:
    """Have nothing of an instance on this node."""
    shutil.rmtree(GENERATED.default / name, ignore_errors=True)


def forget(name: str, store: Store) -> None:
    """Have nothing of an instance on the volume."""
    _archive(name, store).unlink(missing_ok=True)


def kept(store: Store) -> list[str]:
    """Names of the instances of which the volume keeps what they generated."""
    return [path.name.removesuffix(ARCHIVE) for path in (store.directory / FOLDER).glob(f"*{ARCHIVE}")]


def _archive(name: str, store: Store) -> Path:
    return store.directory / FOLDER / f"{name}{ARCHIVE}"
