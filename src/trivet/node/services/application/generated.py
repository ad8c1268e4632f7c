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
from trivet.node.specs.application import GENERATED, HOME, PRIVATE_MOUNTS

ARCHIVE_DIRECTORY = "generated"
"""Directory on the shared volume with one archive per instance."""
ARCHIVE = ".tar.zst"
COMPLETE = ".complete"
"""Marker file: this node has everything that the instance's hook generated."""
MERGED = f"{HOME}/pub/static", "_cache"
"""Static content subdirectory that Magento writes at runtime (merged files). All nodes share it."""
TIMEOUT_SECONDS = 900.0


def directory_of(instance: Instance) -> Path:
    return GENERATED.default / instance.name


def mounts_of(instance: Instance) -> list[Mount]:
    prefix = f"{directory_of(instance)}/"
    return [mount for mount in instance.mounts if mount.source.startswith(prefix)]


def seed(instance: Instance, active: Instance | None, *, reset: bool = False) -> None:
    """Copy the active instance's generated directories, because a hook may regenerate only part of them, or nothing.

    Args:
        reset: Empty the directories first.
    """
    directory = directory_of(instance)
    (directory / COMPLETE).unlink(missing_ok=True)
    if reset:
        _empty(instance)
    for mount in mounts_of(instance):
        previous = next((item.source for item in active.mounts if item.target == mount.target), "") if active else ""
        source = Path(previous or mount.begins_as or "/nowhere")
        if source.is_dir() and not any(Path(mount.source).iterdir()):
            argv = ["cp", "--archive", "--reflink=auto", "--no-target-directory", str(source), mount.source]
            run_command(["nice", "-n", "10", *argv], TIMEOUT_SECONDS)


def pack(instance: Instance, store: Store) -> bool:
    """Archive the generated content on the shared volume for the other nodes. Return whether an archive was written."""
    directory = directory_of(instance)
    if not mounts_of(instance) or (directory / COMPLETE).exists():
        return False
    _share_merged(instance, store)
    archive = _archive_path(instance.name, store)
    archive.parent.mkdir(mode=0o700, exist_ok=True)
    staged = archive.with_name(f".{archive.name}.{os.getpid()}")
    argv = ["tar", "--create", "--use-compress-program=zstd -T0 -1", "--file", str(staged)]
    try:
        run_command(
            ["nice", "-n", "5", *argv, f"--exclude={magento.DELETING_PREFIX}*", "--directory", str(directory), "."],
            TIMEOUT_SECONDS,
        )
        staged.replace(archive)
    finally:
        staged.unlink(missing_ok=True)
    (directory / COMPLETE).touch()
    return True


def _share_merged(instance: Instance, store: Store) -> None:
    """Replace the merged-files directory with a symlink to the shared volume."""
    mount = next((item for item in mounts_of(instance) if item.target == MERGED[0]), None)
    if mount is None:
        return
    link, directory = Path(mount.source) / MERGED[1], store.mount / PRIVATE_MOUNTS / instance.name / "merged"
    owner = Path(mount.source).stat()
    directory.mkdir(mode=0o775, parents=True, exist_ok=True)
    os.chown(directory, owner.st_uid, owner.st_gid)
    if link.is_dir() and not link.is_symlink():
        shutil.rmtree(link)
    link.unlink(missing_ok=True)
    link.symlink_to(directory)
    # nginx follows a symlink only if the link and its target have the same owner.
    os.chown(link, owner.st_uid, owner.st_gid, follow_symlinks=False)


def fetch(instance: Instance, store: Store) -> bool:
    """Unpack the generated content from the shared volume. Return whether this node did not have it yet."""
    directory, archive = directory_of(instance), _archive_path(instance.name, store)
    if not mounts_of(instance) or (directory / COMPLETE).exists() or not archive.is_file():
        return False
    _empty(instance)
    argv = ["tar", "--extract", "--zstd", "--file", str(archive), "--directory", str(directory)]
    run_command(["nice", "-n", "5", *argv, "--same-owner", "--preserve-permissions"], TIMEOUT_SECONDS)
    (directory / COMPLETE).touch()
    return True


def _empty(instance: Instance) -> None:
    for mount in mounts_of(instance):
        # Keep the directory itself: it is already mounted.
        for item in Path(mount.source).iterdir():
            shutil.rmtree(item) if item.is_dir() and not item.is_symlink() else item.unlink()


def remove(name: str) -> None:
    shutil.rmtree(GENERATED.default / name, ignore_errors=True)


def remove_archive(name: str, store: Store) -> None:
    _archive_path(name, store).unlink(missing_ok=True)


def archived_instances(store: Store) -> list[str]:
    return [path.name.removesuffix(ARCHIVE) for path in (store.directory / ARCHIVE_DIRECTORY).glob(f"*{ARCHIVE}")]


def _archive_path(name: str, store: Store) -> Path:
    return store.directory / ARCHIVE_DIRECTORY / f"{name}{ARCHIVE}"
