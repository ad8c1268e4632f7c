# SPDX-License-Identifier: GPL-3.0-or-later
"""Ephemeral containers: unprivileged, each with its own id map, and without services.

Each container occupies a numbered slot of its kind, which its process holds with a file lock. An instance in an
unlocked slot was left by a killed process, and is removed when the next container of that kind is created.
"""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from trivet.containers import egress, id_maps, instances, machine
from trivet.containers.exec import exec_argv
from trivet.containers.image import Recipe, ensure_image
from trivet.containers.locks import locked, try_lock
from trivet.containers.machine import CACHE_DIRECTORY, POOL
from trivet.containers.shell import run
from trivet.signals import interrupt_on_termination

Progress = Callable[[str], None]

MACHINE_LOCK = Path("/run/trivet-build/machine.lock")
"""Held while this machine is being prepared."""
PACKAGES = egress.PACKAGES
"""Debian packages that ephemeral containers need on the host, in addition to those of a grid."""
MAX_SLOTS = 8
"""Maximum number of concurrent containers per kind; further requests wait."""
MAX_PROCESSES = 4096
TOOLS = ("iproute2", "tini")
"""Debian packages that every image for an ephemeral container needs."""
WAIT_SECONDS = 1.0


@dataclass(frozen=True, slots=True)
class Kind:
    """A kind of ephemeral container, such as builders.

    Attributes:
        name: Prefix of the instance names.
        label: Incus configuration key that identifies the container's owner.
        first_host: Last octet of the first slot's address on the egress bridge.
        plural: Plural noun for progress messages.
    """

    name: str
    label: str
    first_host: int
    plural: str

    def instance(self, slot: int) -> str:
        return f"{self.name}-{slot}"

    def lock(self, slot: int) -> Path:
        return Path("/run") / self.name / f"{slot}.lock"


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
    """Start a container, yield its name, and always remove it on exit.

    Args:
        recipe: Image recipe; must include :data:`TOOLS`.
        label: Identifies the container's owner.
        folders: Host directories to mount, by their path in the container.
        with_network: Give the container outbound network access.
        packages: Debian packages to install on the host, in addition to those of a grid.

    Raises:
        GridError: This machine cannot create containers.
    """
    with locked(MACHINE_LOCK, lambda: progress("waiting for another process to prepare this machine")):
        machine.prepare(progress, packages)
        _remove_abandoned(kind)
        if with_network:
            egress.ensure_network()
    # Building an image takes a minute, so each image has its own lock.
    image_lock = MACHINE_LOCK.with_name(f"{recipe.alias}.lock")
    with locked(image_lock, lambda: progress(f"waiting for another process to build the image {recipe.name}")):
        alias = ensure_image(progress, recipe)
    with interrupt_on_termination(), _acquire_slot(kind, progress) as slot:
        name = kind.instance(slot)
        try:
            _create(name, f"{kind.label}={label}", alias, folders, memory_mib)
            address = egress.address(kind.first_host + slot)
            if with_network:
                egress.connect(name, address)
            run(["incus", "start", name], own_session=True)
            run(exec_argv(name, ["ip", "link", "set", "lo", "up"]), own_session=True)
            if with_network:
                egress.configure_interface(name, address)
            yield name
        finally:
            _remove(name)


def _create(name: str, label: str, image: str, folders: Mapping[str, Path], memory_mib: int) -> None:
    id_maps.create_isolated(
        [
            *("incus", "init", image, name, "--storage", POOL, "--no-profiles"),
            *(word for item in id_maps.ISOLATED_CONFIG.items() for word in ("--config", "=".join(item))),
            *("--config", "boot.autostart=false"),
            *("--config", f"limits.memory={memory_mib}MiB"),
            *("--config", f"limits.processes={MAX_PROCESSES}"),
            *("--config", label),
            # No init system or services: only explicitly started commands run.
            *("--config", "raw.lxc=lxc.init.cmd = /usr/bin/tini -- /usr/bin/sleep infinity"),
        ],
        own_session=True,
    )
    for number, (path, folder) in enumerate(folders.items()):
        _mount(name, f"folder{number}", folder, path)


def _mount(name: str, device: str, folder: Path, path: str) -> None:
    options = [f"source={folder}", f"path={path}", "shift=true"]
    run(["incus", "config", "device", "add", name, device, "disk", *options], own_session=True)


def share_folder(name: str, path: str) -> Path:
    """Create a root-only host directory, mount it at ``path`` in a running container, and return it.

    The directory is removed with the container.
    """
    folder = _shared_directory(name)
    folder.mkdir(parents=True, mode=0o700)
    _mount(name, "own", folder, path)
    return folder


@contextmanager
def _acquire_slot(kind: Kind, progress: Progress) -> Iterator[int]:
    """Lock and yield a free slot number, waiting if all slots are in use."""
    reported = False
    while True:
        for slot in range(MAX_SLOTS):
            descriptor = try_lock(kind.lock(slot))
            if descriptor is None:
                continue
            try:
                _remove(kind.instance(slot))
                yield slot
            finally:
                os.close(descriptor)
            return
        if not reported:
            progress(f"waiting: {MAX_SLOTS} {kind.plural} are running")
            reported = True
        time.sleep(WAIT_SECONDS)


def _remove_abandoned(kind: Kind) -> None:
    existing = run(["incus", "list", f"^{kind.name}-", "--format", "csv", "--columns", "n"]).split()
    for slot in range(MAX_SLOTS):
        name = kind.instance(slot)
        if name not in existing and not _shared_directory(name).exists():
            continue
        descriptor = try_lock(kind.lock(slot))
        if descriptor is not None:
            try:
                _remove(name)
            finally:
                os.close(descriptor)


def _remove(name: str) -> None:
    instances.delete(name, own_session=True)
    if _shared_directory(name).exists():
        shutil.rmtree(_shared_directory(name))


def _shared_directory(name: str) -> Path:
    return CACHE_DIRECTORY / "throwaway" / name
