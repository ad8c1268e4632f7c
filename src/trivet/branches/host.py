# SPDX-License-Identifier: GPL-3.0-or-later
"""Host-level tasks that a grid machine performs for its environments, outside Incus.

The first machine calls these functions directly. On the others it runs this module as a program over SSH.
"""

from __future__ import annotations

import shutil
import sys
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from pathlib import Path
from typing import IO

from trivet.branches import isolation
from trivet.branches.disks import ensure_quota_accounting
from trivet.containers import forwarding, machine
from trivet.containers.locks import fifo_lock
from trivet.containers.shell import run
from trivet.errors import GridError

UNUSED_PREFIX = ".gone-"
DIRECTORY_MODE = 0o755
"""Mode of a release's directories, which the application user in the container does not own."""


def prepare_machine(log: machine.Progress = lambda line: None) -> None:
    """Install and start what branch environments need on this machine. Idempotent."""
    machine.prepare(log, isolation.PACKAGES)


def _prepare(bridge: str, router: str, *others: str) -> None:
    prepare_machine(print)
    isolation.isolate_network(bridge, router, others)


def unpack(archive: IO[bytes], destination: Path, mount_points: Collection[str]) -> None:
    """Unpack a release, owned by root and world-readable, unless it is already unpacked.

    Args:
        mount_points: Directories to create inside the release.
    """
    staged = destination.with_name(f".{destination.name}")
    with fifo_lock(staged, lambda: None):
        if not destination.is_dir():
            _extract(archive, staged, destination)
        elif destination.stat().st_mode & DIRECTORY_MODE != DIRECTORY_MODE:
            # Earlier Trivet versions applied root's umask, which may be restrictive.
            run(["chmod", "--recursive", "u=rwX,go=rX", str(destination / "app")], timeout=900)
            destination.chmod(DIRECTORY_MODE)
        for name in mount_points:
            _ensure_directory(destination, name)


def _extract(archive: IO[bytes], staged: Path, destination: Path) -> None:
    run(["rm", "-rf", str(staged)])
    try:
        staged.mkdir(parents=True)
        tar = ["tar", "--extract", "--zstd", "--file", "-", "--directory", str(staged)]
        run([*tar, "--no-same-owner", "--same-permissions"], stdin=archive, timeout=900)
        staged.chmod(DIRECTORY_MODE)
        # Without a sync, a power failure could leave a directory of empty files that counts as unpacked.
        run(["sync", "--file-system", str(staged)], timeout=900)
        staged.rename(destination)
    finally:
        shutil.rmtree(staged, ignore_errors=True)


def _ensure_directory(root: Path, name: str) -> None:
    """Create a directory and its parents, world-readable regardless of the umask."""
    path = root
    for part in Path(name).parts:
        path /= part
        if not path.is_dir():
            path.mkdir()
            path.chmod(DIRECTORY_MODE)


def mark_unused(directory: Path, used: Collection[str]) -> None:
    """Rename every release directory except ``used``, so that :func:`sweep` deletes it."""
    for path in directory.glob("[!.]*"):
        if path.name not in used:
            path.rename(path.with_name(f"{UNUSED_PREFIX}{path.name}"))


def sweep(directory: Path) -> None:
    """Delete the releases that :func:`mark_unused` renamed, and partial ones left by killed processes."""
    for path in directory.glob(f"{UNUSED_PREFIX}*"):
        shutil.rmtree(path, ignore_errors=True)
    for path in directory.glob(".*"):
        if path.is_dir():
            with suppress(BlockingIOError), fifo_lock(path, _raise_busy):
                shutil.rmtree(path, ignore_errors=True)


def _raise_busy() -> None:
    raise BlockingIOError


def _prune(directory: str, *used: str) -> None:
    mark_unused(Path(directory), used)
    sweep(Path(directory))


ACTIONS: Mapping[str, Callable[..., None]] = {
    "prepare": _prepare,
    "forget": forwarding.remove_rules,
    "unpack": lambda place, *folders: unpack(sys.stdin.buffer, Path(place), folders),
    "keep": _prune,
    "count": lambda: ensure_quota_accounting(print),
}
"""The actions that the first machine runs on the others."""


def main() -> None:
    action, *arguments = sys.argv[1:]
    try:
        ACTIONS[action](*arguments)
    except GridError as error:
        sys.exit(error.message)


if __name__ == "__main__":
    main()
