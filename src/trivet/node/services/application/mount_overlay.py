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
from trivet.node.specs.application import HOME, LOCAL, is_own

VIEWS = LOCAL.default / ".views"
BEGAN = "began"
REPLACED, LOCK = "replaced", "replaced.lock"
"""Directory on the shared volume for files that hooks replaced, by instance, until the previous release is retired."""
LOGS = ("log", "logs", "report")
"""Mount subdirectories that bypass the overlay, so that the logs of a failed hook remain readable."""
OPTIONS = "redirect_dir=on,metacopy=on"
"""Allow directory renames, and permission changes without copying data (kernel docs, *Overlay Filesystem*)."""
USERS = Path("/proc/self/uid_map")
SECONDS = 60.0


def can_view() -> bool:
    """Return whether this node can mount overlays. The unprivileged container of a branch environment cannot."""
    return USERS.read_text(encoding="utf-8").split()[:2] == ["0", "0"]


def open_view(found: Instance) -> None:
    """Mount an empty overlay over each of the instance's shared mounts."""
    close_view(found)
    directory = VIEWS / found.name
    directory.mkdir(mode=0o700, parents=True)
    replace_file(directory / BEGAN, json.dumps(time.time()), PRIVATE)
    for index, mount in _shared(found):
        _lay_over(Path(mount.source), directory / str(index))


def _lay_over(source: Path, place: Path) -> None:
    for name in ("written", "work", "seen"):
        (place / name).mkdir(mode=0o700, parents=True)
    status = source.stat()
    os.chown(place / "written", status.st_uid, status.st_gid)
    (place / "written").chmod(stat.S_IMODE(status.st_mode))
    # Use a symlink: a project's path may contain characters that are special in mount options.
    (place / "below").symlink_to(source)
    _mount(place)


def _mount(place: Path) -> None:
    folders = f"lowerdir={place}/below,upperdir={place}/written,workdir={place}/work"
    run_command(["mount", "-t", "overlay", "trivet", "-o", f"{folders},{OPTIONS}", f"{place}/seen"], SECONDS)


def has_view(found: Instance) -> bool:
    return (VIEWS / found.name / BEGAN).exists()


def close_view(found: Instance) -> None:
    directory = VIEWS / found.name
    for overlay_dir in directory.glob("*/seen"):
        if is_mounted(overlay_dir):
            run_command(["umount", "--lazy", str(overlay_dir)], SECONDS)
    shutil.rmtree(directory, ignore_errors=True)


def places(found: Instance) -> dict[str, str]:
    """Return the directories to mount instead of the shared mounts, by target path."""
    overrides = {}
    for index, mount in _shared(found):
        overrides[mount.target] = str(VIEWS / found.name / str(index) / "seen")
        logs = [name for name in LOGS if (Path(mount.source) / name).is_dir()]
        overrides |= {f"{mount.target}/{name}": f"{mount.source}/{name}" for name in logs}
    return overrides


def _shared(found: Instance) -> list[tuple[int, Mount]]:
    """Return the mounts that the previous release also writes to, with their indexes."""
    return [(index, mount) for index, mount in enumerate(found.mounts) if mount.shared and not is_own(mount.source)]


def take(found: Instance, store: Store) -> int:
    """Merge the hook's writes into the shared mounts. Return the number of changed files and directories.

    Raises:
        AgentError: A write failed. The replaced files are retained for :func:`revert`.
    """
    if not has_view(found):
        return 0
    directory = VIEWS / found.name
    since = float(json.loads((directory / BEGAN).read_text(encoding="utf-8")))
    changed = 0
    with _locked(store):
        had_failed_deploy = _is_there(found, magento.FAILED)
        for index, mount in _shared(found):
            overlay_dir = directory / str(index)
            if not is_mounted(overlay_dir / "seen"):  # The node has rebooted since the hook ran.
                _mount(overlay_dir)
            try:
                changed += _merge(found, store, index, mount, overlay_dir, closed_by_failure=had_failed_deploy).take(
                    Overlay(overlay_dir / "written", overlay_dir / "seen", since)
                )
            except OSError as error:
                raise AgentError(f"cannot publish the deploy hook's changes to {mount.target}: {error}") from error
    close_view(found)
    return changed


def _merge(found: Instance, store: Store, number: int, mount: Mount, place: Path, *, closed_by_failure: bool) -> Merge:
    root = Path(mount.target).relative_to(HOME)

    def is_excluded(path: str) -> bool:
        if path in LOGS:
            return True
        return magento.ends_with_hook(
            str(root / path),
            is_removal=not os.path.lexists(place / "seen" / path),
            closed_by_failure=closed_by_failure,
        )

    return Merge(Path(mount.source), _kept(store, found.name) / str(number), is_excluded)


def _is_there(found: Instance, path: str) -> bool:
    for _, mount in _shared(found):
        relative = os.path.relpath(path, Path(mount.target).relative_to(HOME))
        if not relative.startswith("..") and os.path.lexists(Path(mount.source) / relative):
            return True
    return False


def _kept(store: Store, name: str) -> Path:
    return store.directory / REPLACED / name


def give_back(found: Instance, store: Store) -> int:
    """Undo the hook's changes and return the number of changed files and directories. Any node may call this."""
    close_view(found)
    if not _kept(store, found.name).exists():
        return 0
    with _locked(store):
        changed = sum(
            Merge(Path(mount.source), _kept(store, found.name) / str(index)).give_back()
            for index, mount in _shared(found)
        )
        forget(found.name, store)
    return changed


def forget(name: str, store: Store) -> None:
    shutil.rmtree(_kept(store, name), ignore_errors=True)


@contextlib.contextmanager
def _locked(store: Store) -> Iterator[None]:
    store.ready()
    with (store.directory / LOCK).open("a") as stream:
        fcntl.flock(stream, fcntl.LOCK_EX)
        yield
