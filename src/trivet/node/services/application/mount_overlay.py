# SPDX-License-Identifier: GPL-3.0-or-later
"""The deploy hook's own view of the shared mounts: what it writes is nobody else's until its release goes live.

A hook closes the shop, switches crons off and empties folders, and may fail at any of it, while customers are served by
the release before. So each shared mount is shown to it with an overlay: it reads what is there, customers' latest files
included, and writes to this node. :func:`take` brings that to the mounts; :func:`give_back` undoes it.

Without a release that serves there is nobody to protect: the hook writes to the mounts themselves.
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
"""Folder of the shared volume with what hooks replaced, by instance, until the release before is retired."""
LOGS = ("log", "logs", "report")
"""Folders of a mount that a hook shares with everybody: what a failed one logged must be there to read."""
OPTIONS = "redirect_dir=on,metacopy=on"
"""Of overlayfs: a folder can be renamed, and a change of rights copies no file (kernel, *Overlay Filesystem*)."""
USERS = Path("/proc/self/uid_map")
SECONDS = 60.0


def can_view() -> bool:
    """Whether this node may have one. The container of a branch may not: it has no rights on the machine."""
    return USERS.read_text(encoding="utf-8").split()[:2] == ["0", "0"]


def open_view(found: Instance) -> None:
    """Have an empty view of the shared mounts of an instance.

    Raises:
        AgentError: the kernel refuses.
    """
    close_view(found)
    folder = VIEWS / found.name
    folder.mkdir(mode=0o700, parents=True)
    replace_file(folder / BEGAN, json.dumps(time.time()), PRIVATE)
    for number, mount in _shared(found):
        _lay_over(Path(mount.source), folder / str(number))


def _lay_over(source: Path, place: Path) -> None:
    for name in ("written", "work", "seen"):
        (place / name).mkdir(mode=0o700, parents=True)
    own = source.stat()
    os.chown(place / "written", own.st_uid, own.st_gid)
    (place / "written").chmod(stat.S_IMODE(own.st_mode))
    # A path of the project's own may have characters that mean something in an option.
    (place / "below").symlink_to(source)
    _mount(place)


def _mount(place: Path) -> None:
    folders = f"lowerdir={place}/below,upperdir={place}/written,workdir={place}/work"
    run_command(["mount", "-t", "overlay", "trivet", "-o", f"{folders},{OPTIONS}", f"{place}/seen"], SECONDS)


def has_view(found: Instance) -> bool:
    """Whether there is one on this node, and its hook has not been taken yet."""
    return (VIEWS / found.name / BEGAN).exists()


def close_view(found: Instance) -> None:
    """Have none any more. Harmless when there is none."""
    folder = VIEWS / found.name
    for place in folder.glob("*/seen"):
        if is_mounted(place):
            run_command(["umount", "--lazy", str(place)], SECONDS)
    shutil.rmtree(folder, ignore_errors=True)


def places(found: Instance) -> dict[str, str]:
    """What a unit sees in the place of the shared mounts: folders of this node by the path in the application."""
    seen = {}
    for number, mount in _shared(found):
        seen[mount.target] = str(VIEWS / found.name / str(number) / "seen")
        logs = [name for name in LOGS if (Path(mount.source) / name).is_dir()]
        seen |= {f"{mount.target}/{name}": f"{mount.source}/{name}" for name in logs}
    return seen


def _shared(found: Instance) -> list[tuple[int, Mount]]:
    """Those that the release before writes to as well."""
    return [(number, mount) for number, mount in enumerate(found.mounts) if mount.shared and not is_own(mount.source)]


def take(found: Instance, store: Store) -> int:
    """Bring what the hook wrote to the mounts; how many files and folders changed.

    Raises:
        AgentError: something cannot be written. What was is kept for :func:`give_back`.
    """
    if not has_view(found):
        return 0
    folder = VIEWS / found.name
    since = float(json.loads((folder / BEGAN).read_text(encoding="utf-8")))
    changed = 0
    with _locked(store):
        closed_by_failure = _is_there(found, magento.FAILED)
        for number, mount in _shared(found):
            place = folder / str(number)
            if not is_mounted(place / "seen"):  # The node was started anew since.
                _mount(place)
            try:
                changed += _merge(found, store, number, mount, place, closed_by_failure=closed_by_failure).take(
                    Overlay(place / "written", place / "seen", since)
                )
            except OSError as problem:
                raise AgentError(f"what the deploy hook wrote to {mount.target} cannot be kept: {problem}") from problem
    close_view(found)
    return changed


def _merge(found: Instance, store: Store, number: int, mount: Mount, place: Path, *, closed_by_failure: bool) -> Merge:
    root = Path(mount.target).relative_to(HOME)

    def passed_over(path: str) -> bool:
        if path in LOGS:
            return True
        return magento.ends_with_hook(
            str(root / path),
            is_removal=not os.path.lexists(place / "seen" / path),
            closed_by_failure=closed_by_failure,
        )

    return Merge(Path(mount.source), _kept(store, found.name) / str(number), passed_over)


def _is_there(found: Instance, path: str) -> bool:
    """Whether the release that serves sees a file of the shared mounts."""
    for _, mount in _shared(found):
        inside = os.path.relpath(path, Path(mount.target).relative_to(HOME))
        if not inside.startswith("..") and os.path.lexists(Path(mount.source) / inside):
            return True
    return False


def _kept(store: Store, name: str) -> Path:
    return store.directory / REPLACED / name


def give_back(found: Instance, store: Store) -> int:
    """Have the mounts as they were before the hook; how many files and folders changed. All nodes may ask for it."""
    close_view(found)
    if not _kept(store, found.name).exists():
        return 0
    with _locked(store):
        changed = sum(
            Merge(Path(mount.source), _kept(store, found.name) / str(number)).give_back()
            for number, mount in _shared(found)
        )
        forget(found.name, store)
    return changed


def forget(name: str, store: Store) -> None:
    """Keep nothing any more of what a hook replaced."""
    shutil.rmtree(_kept(store, name), ignore_errors=True)


@contextlib.contextmanager
def _locked(store: Store) -> Iterator[None]:
    """One node at a time."""
    store.ready()
    with (store.directory / LOCK).open("a") as stream:
        fcntl.flock(stream, fcntl.LOCK_EX)
        yield
