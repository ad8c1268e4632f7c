# SPDX-License-Identifier: GPL-3.0-or-later
"""What a machine of the grid does for the environments on it, beside its Incus.

The first machine does it itself, and has the others do it by SSH: there this module is a program.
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
"""Of each folder of a release: in its container an application does not own them."""


def keep_apart(bridge: str, router: str, *others: str) -> None:
    """Keep environments apart, and let the network of one pass the firewall of this machine.

    Args:
        router: address of the machine whose router asks applications here; empty where that is this one.
        others: addresses of the other machines of the grid.
    """
    isolation.ensure_rules(router, others)
    forwarding.let_pass(bridge, router)


def _prepare(bridge: str, router: str, *others: str) -> None:
    machine.prepare(print, isolation.PACKAGES)
    keep_apart(bridge, router, *others)


def unpack(archive: IO[bytes], place: Path, folders: Collection[str]) -> None:
    """Have the code of a release, root's and read by all. Harmless when it is there.

    Args:
        place: where it is to be.
        folders: of it that there have to be: nothing can be mounted where nothing is.
    """
    staged = place.with_name(f".{place.name}")
    with in_turn(staged, lambda: None):
        if not place.is_dir():
            _unpacked(archive, staged, place)
        elif place.stat().st_mode & READ_BY_ALL != READ_BY_ALL:
            # As an earlier Trivet left it, for a root with a narrow umask.
            run(["chmod", "--recursive", "u=rwX,go=rX", str(place / "app")], timeout=900)
            place.chmod(READ_BY_ALL)
        for name in folders:
            _have_folder(place, name)


def _unpacked(archive: IO[bytes], staged: Path, place: Path) -> None:
    run(["rm", "-rf", str(staged)])
    try:
        staged.mkdir(parents=True)
        words = ["tar", "--extract", "--zstd", "--file", "-", "--directory", str(staged)]
        options = ["--no-same-owner", "--same-permissions"]
        run([*words, *options], stdin=archive, timeout=900)
        staged.chmod(READ_BY_ALL)
        # After a power cut there would be a folder of that name with empty files, and it would count as unpacked.
        run(["sync", "--file-system", str(staged)], timeout=900)
        staged.rename(place)
    finally:
        shutil.rmtree(staged, ignore_errors=True)


def _have_folder(place: Path, name: str) -> None:
    """Have a folder, and those above it, read by all whatever umask this process has."""
    path = place
    for part in Path(name).parts:
        path /= part
        if not path.is_dir():
            path.mkdir()
            path.chmod(READ_BY_ALL)


def forget_but(folder: Path, used: Collection[str]) -> None:
    """Have the code of all releases but some seen no more; :func:`sweep` removes it.

    Args:
        folder: has a folder for each release.
    """
    for path in folder.glob("[!.]*"):
        if path.name not in used:
            path.rename(path.with_name(f"{GONE}{path.name}"))


def sweep(folder: Path) -> None:
    """Remove what :func:`forget_but` left, and what was being unpacked by a process that was killed."""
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
"""What the first machine has another one do."""


def main() -> None:
    """Do one of the verbs: its name, then its arguments."""
    verb, *words = sys.argv[1:]
    try:
        VERBS[verb](*words)
    except GridError as error:
        sys.exit(error.message)


if __name__ == "__main__":
    main()
