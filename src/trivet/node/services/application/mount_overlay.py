# SPDX-License-Identifier: GPL-3.0-or-later
"""Overlays that hide a deploy hook's writes to the shared mounts until its release is activated.

A hook enables maintenance mode, disables crons and empties directories, and it can fail at any point, all while the
previous release serves traffic. So it sees each shared mount through an overlay: it reads the live files and writes to
this node's disk. :func:`publish` merges its writes into the mounts, and :func:`revert` undoes the merge.

If no release is active, the hook writes directly to the mounts.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import shutil
import stat
import time
from collections.abc import Iterator
from pathlib import Path

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.mounts import is_mounted
from trivet.node.services.application import magento
from trivet.node.services.application.instance import Instance, Mount
from trivet.node.services.application.merge import Merge, Overlay
from trivet.node.services.application.releases import Store
from trivet.node.specs.application import HOME, LOCAL, is_instance_private

OVERLAYS = LOCAL.default / ".views"
CREATED_FILE = "began"
REPLACED, LOCK = "replaced", "replaced.lock"
"""Directory on the shared volume for files that hooks replaced, by instance, until the previous release is retired."""
LOGS = ("log", "logs", "report")
"""Mount subdirectories that bypass the overlay, so that the logs of a failed hook remain readable."""
OPTIONS = "redirect_dir=on,metacopy=on"
"""Allow directory renames, and permission changes without copying data (kernel docs, *Overlay Filesystem*)."""
UID_MAP = Path("/proc/self/uid_map")
TIMEOUT_SECONDS = 60.0


def is_supported() -> bool:
    """Return whether this node can mount overlays. The unprivileged container of a branch environment cannot."""
    return UID_MAP.read_text(encoding="utf-8").split()[:2] == ["0", "0"]


def create_overlays(instance: Instance) -> None:
    """Mount an empty overlay over each of the instance's shared mounts."""
    remove_overlays(instance)
    directory = OVERLAYS / instance.name
    directory.mkdir(mode=0o700, parents=True)
    replace_file(directory / CREATED_FILE, json.dumps(time.time()), PRIVATE)
    for index, mount in _shared_mounts(instance):
        _create_overlay(Path(mount.source), directory / str(index))


def _create_overlay(source: Path, overlay_dir: Path) -> None:
    for name in ("written", "work", "seen"):
        (overlay_dir / name).mkdir(mode=0o700, parents=True)
    status = source.stat()
    os.chown(overlay_dir / "written", status.st_uid, status.st_gid)
    (overlay_dir / "written").chmod(stat.S_IMODE(status.st_mode))
    # Use a symlink: a project's path may contain characters that are special in mount options.
    (overlay_dir / "below").symlink_to(source)
    _mount(overlay_dir)


def _mount(overlay_dir: Path) -> None:
    folders = f"lowerdir={overlay_dir}/below,upperdir={overlay_dir}/written,workdir={overlay_dir}/work"
    run_command(
        ["mount", "-t", "overlay", "trivet", "-o", f"{folders},{OPTIONS}", f"{overlay_dir}/seen"], TIMEOUT_SECONDS
    )


def remove_overlays(instance: Instance) -> None:
    directory = OVERLAYS / instance.name
    for overlay_dir in directory.glob("*/seen"):
        if is_mounted(overlay_dir):
            run_command(["umount", "--lazy", str(overlay_dir)], TIMEOUT_SECONDS)
    shutil.rmtree(directory, ignore_errors=True)


def mount_overrides(instance: Instance) -> dict[str, str]:
    """Return the directories to mount instead of the shared mounts, by target path."""
    overrides = {}
    for index, mount in _shared_mounts(instance):
        overrides[mount.target] = str(OVERLAYS / instance.name / str(index) / "seen")
        logs = [name for name in LOGS if (Path(mount.source) / name).is_dir()]
        overrides |= {f"{mount.target}/{name}": f"{mount.source}/{name}" for name in logs}
    return overrides


def _shared_mounts(instance: Instance) -> list[tuple[int, Mount]]:
    """Return the mounts that the previous release also writes to, with their indexes."""
    return [
        (index, mount)
        for index, mount in enumerate(instance.mounts)
        if mount.shared and not is_instance_private(mount.source)
    ]


def publish(instance: Instance, store: Store) -> int:
    """Merge the hook's writes into the shared mounts. Return the number of changed files and directories.

    Raises:
        AgentError: A write failed. The replaced files are retained for :func:`revert`.
    """
    directory = OVERLAYS / instance.name
    if not (directory / CREATED_FILE).exists():
        return 0
    since = float(json.loads((directory / CREATED_FILE).read_text(encoding="utf-8")))
    changed = 0
    with _locked(store):
        had_failed_deploy = _exists_in_shared_mounts(instance, magento.DEPLOY_FAILED_FLAG)
        for index, mount in _shared_mounts(instance):
            overlay_dir = directory / str(index)
            if not is_mounted(overlay_dir / "seen"):  # The node has rebooted since the hook ran.
                _mount(overlay_dir)
            merge = _merge(instance, store, index, mount, overlay_dir, had_failed_deploy=had_failed_deploy)
            try:
                changed += merge.apply(Overlay(overlay_dir / "written", overlay_dir / "seen", since))
            except OSError as error:
                raise AgentError(f"cannot publish the deploy hook's changes to {mount.target}: {error}") from error
    remove_overlays(instance)
    return changed


def _merge(
    instance: Instance, store: Store, index: int, mount: Mount, overlay_dir: Path, *, had_failed_deploy: bool
) -> Merge:
    root = Path(mount.target).relative_to(HOME)

    def is_excluded(path: str) -> bool:
        if path in LOGS:
            return True
        return magento.is_temporary_change(
            str(root / path),
            is_removal=not os.path.lexists(overlay_dir / "seen" / path),
            had_failed_deploy=had_failed_deploy,
        )

    return Merge(Path(mount.source), _backup_directory(store, instance.name) / str(index), is_excluded)


def _exists_in_shared_mounts(instance: Instance, path: str) -> bool:
    for _, mount in _shared_mounts(instance):
        relative = os.path.relpath(path, Path(mount.target).relative_to(HOME))
        if not relative.startswith("..") and os.path.lexists(Path(mount.source) / relative):
            return True
    return False


def _backup_directory(store: Store, name: str) -> Path:
    return store.directory / REPLACED / name


def revert(instance: Instance, store: Store) -> int:
    """Undo the hook's changes and return the number of changed files and directories. Any node may call this."""
    remove_overlays(instance)
    backups = _backup_directory(store, instance.name)
    if not backups.exists():
        return 0
    with _locked(store):
        changed = sum(
            Merge(Path(mount.source), backups / str(index)).revert() for index, mount in _shared_mounts(instance)
        )
        delete_backups(instance.name, store)
    return changed


def delete_backups(name: str, store: Store) -> None:
    shutil.rmtree(_backup_directory(store, name), ignore_errors=True)


@contextlib.contextmanager
def _locked(store: Store) -> Iterator[None]:
    store.ready()
    with (store.directory / LOCK).open("a") as stream:
        fcntl.flock(stream, fcntl.LOCK_EX)
        yield
