# SPDX-License-Identifier: GPL-3.0-or-later
"""Throw-away containers: unprivileged, each with an id map of its own and no service in it.

A container has a place of its kind, which is a lock that its process holds. An instance in a place whose lock is free
is left over from a process that was killed, and goes when the next one of its kind is made.
"""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from trivet.containers import egress, id_maps, machine
from trivet.containers.image import Recipe, ensure_image
from trivet.containers.locks import locked, taken
from trivet.containers.machine import CACHE_DIRECTORY, POOL
from trivet.containers.shell import attempt, run
from trivet.signals import ended_by_signals

Progress = Callable[[str], None]

MACHINE_LOCK = Path("/run/trivet-build/machine.lock")
"""Held by whoever prepares this machine."""
PACKAGES = egress.PACKAGES
"""Debian packages that this machine needs for every such container beside those of a grid."""
PLACES = 8
"""How many containers of a kind there are at once; more wait."""
PROCESSES = 4096
TOOLS = ("iproute2", "tini")
"""Debian packages that every image of such a container needs."""
WAIT_SECONDS = 1.0


@dataclass(frozen=True, slots=True)
class Kind:
    """What a throw-away container is for.

    Attributes:
        name: How the names of its instances begin.
        label: Key of an instance's configuration that says whose it is.
        first_host: Last octet of the address of the first place, on the way out.
        plural: What they are called where one waits for them.
    """

    name: str
    label: str
    first_host: int
    plural: str

    def instance(self, place: int) -> str:
        """Name of the instance of a place."""
        return f"{self.name}-{place}"

    def lock(self, place: int) -> Path:
        """File whose lock is held as long as the place is used."""
        return Path("/run") / self.name / f"{place}.lock"


@contextmanager
def container(
    kind: Kind,
    recipe: Recipe,
    *,
    label: str,
    folders: Mapping[str, Path],
    with_network: bool,
    memory_mib: int,
    progress: Progress,
    packages: Sequence[str] = PACKAGES,
) -> Iterator[str]:
    """Name of a running container, which is removed afterwards whatever happens.

    Args:
        kind: What it is for.
        recipe: Of its image, which has :data:`TOOLS`.
        label: Says whose it is.
        folders: Folders of this machine that it sees, by the path where it does.
        with_network: Whether it reaches what this machine reaches.
        memory_mib: What it may use.
        progress: Takes a line of progress.
        packages: Debian packages that this machine needs for it beside those of a grid.

    Raises:
        GridError: This machine cannot make containers.
    """
    with locked(MACHINE_LOCK, lambda: progress("waiting for another program that prepares this machine")):
        machine.prepare(progress, packages)
        _remove_left_over(kind)
        if with_network:
            egress.ensure_network()
    # An image takes a minute: only those who need this one wait for it.
    image_lock = MACHINE_LOCK.with_name(f"{recipe.alias}.lock")
    with locked(image_lock, lambda: progress(f"waiting for another program that builds the image {recipe.name}")):
        alias = ensure_image(progress, recipe)
    with ended_by_signals(), _place(kind, progress) as place:
        name = kind.instance(place)
        try:
            _make(name, f"{kind.label}={label}", alias, folders, memory_mib)
            address = egress.address(kind.first_host + place)
            if with_network:
                egress.connect(name, address)
            run(["incus", "start", name], own_session=True)
            run(["incus", "exec", name, "--", "ip", "link", "set", "lo", "up"], own_session=True)
            if with_network:
                egress.bring_up(name, address)
            yield name
        finally:
            _remove(name)


def _make(name: str, label: str, image: str, folders: Mapping[str, Path], memory_mib: int) -> None:
    id_maps.make(
        [
            *("incus", "init", image, name, "--storage", POOL, "--no-profiles"),
            *(word for item in id_maps.OWN_ID_MAP.items() for word in ("--config", "=".join(item))),
            *("--config", "boot.autostart=false"),
            *("--config", f"limits.memory={memory_mib}MiB"),
            *("--config", f"limits.processes={PROCESSES}"),
            *("--config", label),
            # No service, not even a system manager: what is started in it is all that runs.
            *("--config", "raw.lxc=lxc.init.cmd = /usr/bin/tini -- /usr/bin/sleep infinity"),
        ],
        own_session=True,
    )
    for number, (path, folder) in enumerate(folders.items()):
        _show(name, f"folder{number}", folder, path)


def _show(name: str, device: str, folder: Path, path: str) -> None:
    shown = [f"source={folder}", f"path={path}", "shift=true"]
    run(["incus", "config", "device", "add", name, device, "disk", *shown], own_session=True)


def share_folder(name: str, path: str) -> Path:
    """Make a folder of this machine, root's alone, that a running container sees, and that ends with it.

    Args:
        name: Of the container.
        path: Where it sees the folder.
    """
    folder = _own_folder(name)
    folder.mkdir(parents=True, mode=0o700)
    _show(name, "own", folder, path)
    return folder


@contextmanager
def _place(kind: Kind, progress: Progress) -> Iterator[int]:
    """A number that no other container of the kind has; waits while all are taken."""
    told = False
    while True:
        for place in range(PLACES):
            descriptor = taken(kind.lock(place))
            if descriptor is None:
                continue
            try:
                _remove(kind.instance(place))
                yield place
            finally:
                os.close(descriptor)
            return
        if not told:
            progress(f"waiting: {PLACES} {kind.plural} are running")
            told = True
        time.sleep(WAIT_SECONDS)


def _remove_left_over(kind: Kind) -> None:
    listed = run(["incus", "list", f"^{kind.name}-", "--format", "csv", "--columns", "n"]).split()
    for place in range(PLACES):
        name = kind.instance(place)
        if name not in listed and not _own_folder(name).exists():
            continue
        descriptor = taken(kind.lock(place))
        if descriptor is not None:
            try:
                _remove(name)
            finally:
                os.close(descriptor)


def _remove(name: str) -> None:
    if attempt(["incus", "info", name], own_session=True).returncode == 0:
        run(["incus", "delete", "--force", name], own_session=True)
    if _own_folder(name).exists():
        shutil.rmtree(_own_folder(name))


def _own_folder(name: str) -> Path:
    return CACHE_DIRECTORY / "throwaway" / name
