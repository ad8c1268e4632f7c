# SPDX-License-Identifier: GPL-3.0-or-later
"""Directories that a deploy hook generates for one release and that are distributed to the nodes like code.

Static content is thousands of small files. Writing them to the shared volume takes minutes, and the old release would
serve the new files. So each instance has its own copy on every node's disk, archived once by the hook's node.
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
"""Directory on the shared volume with one archive per instance."""
ARCHIVE = ".tar.zst"
COMPLETE = ".complete"
"""Marker file: this node has everything that the instance's hook generated."""
MERGED = f"{HOME}/pub/static", "_cache"
"""Static content subdirectory that Magento writes at runtime (merged files). All nodes share it."""
SECONDS = 900.0


def folder_of(found: Instance) -> Path:
    return GENERATED.default / found.name


def mounts_of(found: Instance) -> list[Mount]:
    """Return the instance's mounts that hold generated content."""
    prefix = f"{folder_of(found)}/"
    return [mount for mount in found.mounts if mount.source.startswith(prefix)]


def begin(found: Instance, serving: Instance | None, *, anew: bool = False) -> None:
    """Copy the active instance's generated directories, because a hook may regenerate only part of them, or nothing.

    Args:
        reset: Empty the directories first.
    """
    directory = folder_of(found)
    (directory / COMPLETE).unlink(missing_ok=True)
    if anew:
        _empty(found)
    for mount in mounts_of(found):
        previous = next((item.source for item in serving.mounts if item.target == mount.target), "") if serving else ""
        source = Path(previous or mount.begins_as or "/nowhere")
        if source.is_dir() and not any(Path(mount.source).iterdir()):
            argv = ["cp", "--archive", "--reflink=auto", "--no-target-directory", str(source), mount.source]
            run_command(["nice", "-n", "10", *argv], SECONDS)


def pack(found: Instance, store: Store) -> bool:
    """Archive the generated content on the shared volume for the other nodes. Return whether an archive was written."""
    directory = folder_of(found)
    if not mounts_of(found) or (directory / COMPLETE).exists():
        return False
    _share_merged(found, store)
    archive = _archive(found.name, store)
    archive.parent.mkdir(mode=0o700, exist_ok=True)
    staged = archive.with_name(f".{archive.name}.{os.getpid()}")
    argv = ["tar", "--create", "--use-compress-program=zstd -T0 -1", "--file", str(staged)]
    try:
        run_command(
            ["nice", "-n", "5", *argv, f"--exclude={magento.GOING}*", "--directory", str(directory), "."], SECONDS
        )
        staged.replace(archive)
    finally:
        staged.unlink(missing_ok=True)
    (directory / COMPLETE).touch()
    return True


def _share_merged(found: Instance, store: Store) -> None:
    """Replace the merged-files directory with a symlink to the shared volume."""
    mount = next((item for item in mounts_of(found) if item.target == MERGED[0]), None)
    if mount is None:
        return
    link, directory = Path(mount.source) / MERGED[1], store.mount / OWN / found.name / "merged"
    owner = Path(mount.source).stat()
    directory.mkdir(mode=0o775, parents=True, exist_ok=True)
    os.chown(directory, owner.st_uid, owner.st_gid)
    if link.is_dir() and not link.is_symlink():
        shutil.rmtree(link)
    link.unlink(missing_ok=True)
    link.symlink_to(directory)
    # nginx follows a symlink only if the link and its target have the same owner.
    os.chown(link, owner.st_uid, owner.st_gid, follow_symlinks=False)


def fetch(found: Instance, store: Store) -> bool:
    """Unpack the generated content from the shared volume. Return whether this node did not have it yet."""
    directory, archive = folder_of(found), _archive(found.name, store)
    if not mounts_of(found) or (directory / COMPLETE).exists() or not archive.is_file():
        return False
    _empty(found)
    argv = ["tar", "--extract", "--zstd", "--file", str(archive), "--directory", str(directory)]
    run_command(["nice", "-n", "5", *argv, "--same-owner", "--preserve-permissions"], SECONDS)
    (directory / COMPLETE).touch()
    return True


def _empty(found: Instance) -> None:
    for mount in mounts_of(found):
        # Keep the directory itself: it is already mounted.
        for item in Path(mount.source).iterdir():
            shutil.rmtree(item) if item.is_dir() and not item.is_symlink() else item.unlink()


def remove(name: str) -> None:
    shutil.rmtree(GENERATED.default / name, ignore_errors=True)


def forget(name: str, store: Store) -> None:
    _archive(name, store).unlink(missing_ok=True)


def kept(store: Store) -> list[str]:
    return [path.name.removesuffix(ARCHIVE) for path in (store.directory / FOLDER).glob(f"*{ARCHIVE}")]


def _archive(name: str, store: Store) -> Path:
    return store.directory / FOLDER / f"{name}{ARCHIVE}"
