# SPDX-License-Identifier: GPL-3.0-or-later
"""The code of releases: unpacked once on a machine for all environments there that serve it, and gone with the last."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

from trivet.branches import host
from trivet.branches.grid_hosts import Members
from trivet.branches.state import INACTIVE, BranchEnvironment, Registry
from trivet.changes.deploy.source import release_store
from trivet.containers.locks import in_turn
from trivet.model.grid import FIRST
from trivet.node.common.atomic import replace_file
from trivet.node.services.application.instance import Instance
from trivet.node.specs.application import HOME
from trivet.release.build import Release

ALL = ".all"
"""Stands for what all releases have in common."""
FOLDERS = "folders.json"
"""In the folder of a release: those of its code that others are mounted on."""
KEPT_ARCHIVES = 10
"""Of each application: what nobody serves can go live again without a build."""
BUSY_SECONDS = 3600.0
"""One that was deployed lately may be on its way to the nodes of an environment with an inventory."""


class Code:
    """A folder with the code of releases.

    Args:
        folder: has a folder for each of them; made when it is needed.
        registry: says which are served.
        members: the machines that have them.
    """

    def __init__(self, folder: Path, registry: Registry, members: Members) -> None:
        self.folder = folder
        self._registry = registry
        self._members = members

    def _alone(self, name: str) -> AbstractContextManager[None]:
        return in_turn(self.folder / name, lambda: None)

    @contextmanager
    def needed(self, environment: BranchEnvironment, names: Collection[str]) -> Iterator[None]:
        """Have the code of some releases stay for an environment that does not serve them yet.

        After that it sees the code of what it serves alone, and what nobody serves goes. When something fails, all
        stays until the next time: it may serve the new release already.
        """
        with self._alone(ALL):
            environment.needed += names
            self._registry.save(environment)
        yield
        environment.needed = []
        self._registry.save(environment)
        self.forget()
        self.forget_on(environment.member)

    def forget(self) -> None:
        """Remove what no environment serves or needs. One whose file cannot be read may need anything."""
        if self._registry.damaged():
            return
        with self._alone(ALL):
            known = self._registry.list()
            host.forget_but(self.folder, _used(known, FIRST))
            # One that is inactive has its code unpacked again.
            archives = {name for member in self._members.machines.all for name in _used(known, member)}
            release_store().keep(KEPT_ARCHIVES, archives | {item.release for item in known}, BUSY_SECONDS)
        host.sweep(self.folder)

    def forget_on(self, member: str) -> None:
        """Remove what no environment of another machine serves or needs there."""
        if member != FIRST and not self._registry.damaged():
            with self._alone(ALL):
                self._members.keep_code(member, self.folder, _used(self._registry.list(), member))

    def forget_everywhere(self) -> None:
        """Remove from every machine what no environment serves or needs there."""
        self.forget()
        for member in self._members.machines.others:
            self.forget_on(member)

    def unpacked(self, release: Release, instance: Instance, member: str) -> Path:
        """The code of a release on a machine, with a folder for each mount: nothing can be mounted where nothing is."""
        folders = [f"app/{Path(mount.target).relative_to(HOME)}" for mount in instance.mounts]
        if _folders_of(release) != folders:
            replace_file(release.directory / FOLDERS, json.dumps(folders))
        self._members.unpack(member, release.archive, place := self.folder / release.name, folders)
        return place

    def bring_for_replica(self, environment: BranchEnvironment, names: Collection[str]) -> None:
        """Have the code of releases on the machine that has a copy of an environment's data: Incus refuses a container
        that is to see a folder which is not there.
        """
        with self._alone(ALL):
            environment.replicated_releases = sorted({*environment.replicated_releases, *names})
            self._registry.save(environment)
        self.bring(names, str(environment.replica))

    def bring(self, names: Collection[str], member: str) -> None:
        """Have the code of releases on a machine that were unpacked before."""
        for name in names:
            if member == FIRST and (self.folder / name).is_dir():
                continue
            release = release_store().get(name)
            self._members.unpack(member, release.archive, self.folder / name, _folders_of(release))


def _folders_of(release: Release) -> list[str]:
    """The folders for the mounts of a release; none before it went live somewhere."""
    kept = release.directory / FOLDERS
    found: list[str] = json.loads(kept.read_text(encoding="utf-8")) if kept.is_file() else []
    return found


def _used(environments: Iterable[BranchEnvironment], member: str) -> set[str]:
    """The releases whose code a machine has to have."""
    found: set[str] = set()
    for item in environments:
        if item.member == member:
            # Incus gives a container back as a snapshot has it, with the folders that it saw.
            found |= {*item.needed, *item.snapshots.values(), *([] if item.state == INACTIVE else [item.release])}
        if item.replica == member:
            found.update(item.replicated_releases)
    return found
