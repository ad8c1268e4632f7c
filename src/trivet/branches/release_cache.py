# SPDX-License-Identifier: GPL-3.0-or-later
"""Unpacked releases, shared by the environments on a machine and removed once none of them uses it."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from pathlib import Path

from trivet.branches import host
from trivet.branches.grid_hosts import GridHosts
from trivet.branches.state import INACTIVE, BranchEnvironment, Registry
from trivet.changes.deploy.source import release_store
from trivet.containers.locks import fifo_lock
from trivet.model.grid import FIRST
from trivet.node.common.atomic import replace_file
from trivet.node.services.application.instance import Instance
from trivet.node.specs.application import HOME
from trivet.release.build import Release

MOUNT_POINTS_FILE = "folders.json"
KEPT_ARCHIVES = 10
"""Archives retained per application, so that an unused release can be deployed again without a build."""
RECENT_USE_SECONDS = 3600.0
"""Archives used this recently are retained, because a cluster deploy may still be uploading them."""


@dataclass(frozen=True, slots=True)
class ReleaseCache:
    """A directory of unpacked releases, at the same path on each grid machine."""

    folder: Path
    registry: Registry
    members: GridHosts

    def _lock(self) -> AbstractContextManager[None]:
        """Lock all releases."""
        return fifo_lock(self.folder / ".all", lambda: None)

    @contextmanager
    def pinned(self, environment: BranchEnvironment, names: Collection[str]) -> Iterator[None]:
        """Protect releases from pruning while an environment deploys them, then prune the unused ones.

        On failure they stay protected until the next deploy, because the new release may already be active.
        """
        with self._lock():
            environment.needed += names
            self.registry.save(environment)
        yield
        environment.needed = []
        self.registry.save(environment)
        self.prune()
        self.prune_on(environment.member)

    def prune(self) -> None:
        """Remove unused releases. Do nothing while a state file is unreadable, since it could refer to any of them."""
        if self.registry.damaged():
            return
        with self._lock():
            environments = self.registry.list()
            host.mark_unused(self.folder, _releases_in_use(environments, FIRST))
            # Retain the archives of inactive environments, which are unpacked again on activation.
            archives = {name for member in self.members.machines.all for name in _releases_in_use(environments, member)}
            release_store().keep(KEPT_ARCHIVES, archives | {item.release for item in environments}, RECENT_USE_SECONDS)
        host.sweep(self.folder)

    def prune_on(self, member: str) -> None:
        if member != FIRST and not self.registry.damaged():
            with self._lock():
                self.members.prune_releases(member, self.folder, _releases_in_use(self.registry.list(), member))

    def prune_everywhere(self) -> None:
        self.prune()
        for member in self.members.machines.others:
            self.prune_on(member)

    def unpack(self, release: Release, instance: Instance, member: str) -> Path:
        """Unpack a release on a machine, with a directory for each mount point, and return its path."""
        mount_points = [f"app/{Path(mount.target).relative_to(HOME)}" for mount in instance.mounts]
        if _mount_points_of(release) != mount_points:
            replace_file(release.directory / MOUNT_POINTS_FILE, json.dumps(mount_points))
        self.members.unpack(member, release.archive, destination := self.folder / release.name, mount_points)
        return destination

    def unpack_for_replica(self, environment: BranchEnvironment, names: Collection[str]) -> None:
        """Unpack releases on the replica machine, because Incus rejects a container with a missing mount source."""
        with self._lock():
            environment.replicated_releases = sorted({*environment.replicated_releases, *names})
            self.registry.save(environment)
        self.ensure_unpacked(names, str(environment.replica))

    def ensure_unpacked(self, names: Collection[str], member: str) -> None:
        for name in names:
            if member == FIRST and (self.folder / name).is_dir():
                continue
            release = release_store().get(name)
            self.members.unpack(member, release.archive, self.folder / name, _mount_points_of(release))


def _mount_points_of(release: Release) -> list[str]:
    """Return a release's mount points, which are unknown until its first deploy."""
    path = release.directory / MOUNT_POINTS_FILE
    mount_points: list[str] = json.loads(path.read_text(encoding="utf-8")) if path.is_file() else []
    return mount_points


def _releases_in_use(environments: Iterable[BranchEnvironment], member: str) -> set[str]:
    releases: set[str] = set()
    for item in environments:
        if item.member == member:
            # Restoring a snapshot also restores its release mounts.
            releases |= {*item.needed, *item.snapshots.values(), *([] if item.state == INACTIVE else [item.release])}
        if item.replica == member:
            releases.update(item.replicated_releases)
    return releases
