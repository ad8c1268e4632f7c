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
from trivet.branches.disks import ensure_counted
from trivet.containers import forwarding, machine
from trivet.containers.locks import in_turn
from trivet.containers.shell import run
from trivet.errors import GridError

GONE = ".gone-"
READ_BY_ALL = 0o755
"""Mode of a release's directories, which the application user in the container does not own."""


def keep_apart(bridge: str, router: str, *others: str) -> None:
    """Apply the isolation rules, and allow an environment's bridge through this machine's firewall.

    Args:
        router: Address of the machine that runs the router; empty if it is this one.
        others: Addresses of the other grid machines.
    """
    isolation.ensure_rules(router, others)
    forwarding.let_pass(bridge, router)


def _prepare(bridge: str, router: str, *others: str) -> None:
    machine.prepare(print, isolation.PACKAGES)
    keep_apart(bridge, router, *others)


def unpack(archive: IO[bytes], place: Path, folders: Collection[str]) -> None:
    """Unpack a release, owned by root and world-readable, unless it is already unpacked.

    Args:
        mount_points: Directories to create inside the release.
    """
    staged = place.with_name(f".{place.name}")
    with in_turn(staged, lambda: None):
        if not place.is_dir():
            _unpacked(archive, staged, place)
        elif place.stat().st_mode & READ_BY_ALL != READ_BY_ALL:
            # Earlier Trivet versions applied root's umask, which may be restrictive.
            run(["chmod", "--recursive", "u=rwX,go=rX", str(place / "app")], timeout=900)
            place.chmod(READ_BY_ALL)
        for name in folders:
            _have_folder(place, name)


def _unpacked(archive: IO[bytes], staged: Path, place: Path) -> None:
    run(["rm", "-rf", str(staged)])
    try:
        staged.mkdir(parents=True)
        command = ["tar", "--extract", "--zstd", "--file", "-", "--directory", str(staged)]
        options = ["--no-same-owner", "--same-permissions"]
        run([*command, *options], stdin=archive, timeout=900)
        staged.chmod(READ_BY_ALL)
        # Without a sync, a power failure could leave a directory of empty files that counts as unpacked.
        run(["sync", "--file-system", str(staged)], timeout=900)
        staged.rename(place)
    finally:
        shutil.rmtree(staged, ignore_errors=True)


def _have_folder(place: Path, name: str) -> None:
    """Create a directory and its parents, world-readable regardless of the umask."""
    path = place
    for part in Path(name).parts:
        path /= part
        if not path.is_dir():
            path.mkdir()
            path.chmod(READ_BY_ALL)


def forget_but(folder: Path, used: Collection[str]) -> None:
    """Rename every release directory except ``used``, so that :func:`sweep` deletes it."""
    for path in folder.glob("[!.]*"):
        if path.name not in used:
            path.rename(path.with_name(f"{GONE}{path.name}"))


def sweep(folder: Path) -> None:
    """Delete the releases that :func:`mark_unused` renamed, and partial ones left by killed processes."""
    for path in folder.glob(f"{GONE}*"):
        shutil.rmtree(path, ignore_errors=True)
    for path in folder.glob(".*"):
        if path.is_dir():
            with suppress(BlockingIOError), in_turn(path, _busy):
                shutil.rmtree(path, ignore_errors=True)


def _busy() -> None:
    raise BlockingIOError


def _keep(folder: str, *used: str) -> None:
    forget_but(Path(folder), used)
    sweep(Path(folder))


VERBS: Mapping[str, Callable[..., None]] = {
    "prepare": _prepare,
    "forget": forwarding.forget,
    "unpack": lambda place, *folders: unpack(sys.stdin.buffer, Path(place), folders),
    "keep": _keep,
    "count": lambda: ensure_counted(print),
}
"""The actions that the first machine runs on the others."""


def main() -> None:
    """Run the action that the first argument names, with the remaining arguments."""
    action, *arguments = sys.argv[1:]
    try:
        VERBS[action](*arguments)
    except GridError as error:
        sys.exit(error.message)


if __name__ == "__main__":
    main()
