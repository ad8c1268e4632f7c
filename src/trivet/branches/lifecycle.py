# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, deploy, copy, sync, restore and delete branch environments."""

from __future__ import annotations

import copy
import re
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from trivet.branches.containers import COPY_SNAPSHOT, REPLICA_PREFIX, Containers
from trivet.branches.deploy import Log, as_environment, check_before_build, mounted_releases, open_project
from trivet.branches.grid_hosts import GridHosts
from trivet.branches.host import prepare_machine
from trivet.branches.idle_controller import IdleController, memory_limit_mib
from trivet.branches.names import environment_id
from trivet.branches.provisioning import Provisioner
from trivet.branches.release_cache import ReleaseCache
from trivet.branches.settings import Settings
from trivet.branches.state import ACTIVE, CREATING, INACTIVE, BranchEnvironment, Registry
from trivet.branches.variables import reparent, with_variables
from trivet.branches.versions import check_php, for_branch, has_php, select_versions
from trivet.changes.deploy.database_compatibility import check_database
from trivet.changes.deploy.source import Source
from trivet.containers.shell import remove_directory
from trivet.errors import InputError
from trivet.model.labels import label
from trivet.release.build import BuildSettings
from trivet.release.build.cache import workspace_directory

SNAPSHOT_NAME = re.compile(rf"(?!{COPY_SNAPSHOT}$|{REPLICA_PREFIX})[a-z0-9][a-z0-9-]{{0,29}}")


class Integration:
    """The branch environments of this grid.

    Args:
        directory: Stores their state files and unpacked releases.
        builds: Returns a project's build settings, to which a branch's variables are added.
        inherited: Returns the inventory variables that a project's branches inherit, such as ``php_source``.
    """

    def __init__(
        self,
        directory: Path,
        settings: Settings | None = None,
        builds: Callable[[str], BuildSettings] = lambda project: BuildSettings(project=project),
        inherited: Callable[[str], Mapping[str, Any]] = lambda project: {},
    ) -> None:
        self.settings = settings or Settings()
        self._builds, self._inherited = builds, inherited
        self.registry = Registry(directory)
        self.members = GridHosts(self.settings.machines, directory)
        self.idle_controller = IdleController(self.registry, self.members)
        self._release_cache = ReleaseCache(directory / "releases", self.registry, self.members)
        self._provisioner = Provisioner(
            self.settings, self.registry, self.members, self.idle_controller, self._release_cache, inherited
        )

    def push(
        self,
        project: str,
        branch: str,
        source: Source,
        log: Log,
        *,
        begin: Callable[[], None] = lambda: None,
        untrusted: bool = False,
    ) -> BranchEnvironment:
        """Build a release and deploy it to a branch's environment, creating the environment if necessary.

        Args:
            begin: Called after the checks and the build, before the environment is changed.
            untrusted: Build without the project's variables and caches, and refuse an environment with a parent.

        Raises:
            TrivetError: The checks, the build or the deploy failed. The previous release stays active, and a partly
                created environment is removed.
        """
        prepare_machine(log)
        with self.registry.lock(project, branch):
            target = self.registry.find(project, branch) or self._draft(project, branch)
            if untrusted and target.parent is not None:
                raise InputError(
                    f"{branch} has the data and variables of {target.parent}, which a fork must not get",
                    f"trivet environment delete {branch}",
                )
            is_active = target.state == ACTIVE
            if is_active:
                self.members.require_reachable(target)
            else:
                self._provisioner.check_active_limit(project, branch)
            target.inherited = dict(self._inherited(project))
            with open_project(source, target, log) as opened:
                if is_active:
                    check_php(target, opened.application)
                else:
                    select_versions(target, opened.application)
                builds = self._untrusted_builds(project, branch) if untrusted else self._builds(project)
                settings = for_branch(with_variables(builds, self.registry.lineage(target)), target)
                check_before_build(opened, target, settings, log)
                limits = memory_limit_mib(item.type for item in opened.project.services)
                member = target.member if is_active else self._provisioner.place_new(limits, None, log, target.id)
                self.idle_controller.ensure_memory(target, log)
                release = opened.release(settings, log)
                check_database(release, as_environment(target).terms, branch)
                opened.keep(release)
                if not is_active or target.asleep:
                    # Other environments may have been resumed during the build.
                    self.idle_controller.free_memory(member, limits, log, target.id)
                begin()
                if is_active:
                    self._provisioner.add_services(target, opened, log)
                    self.idle_controller.start_containers(target)
                    self._provisioner.deploy(target, opened, release, log)
                    return target
                with self._provisioner.creating(project, branch, None, member) as created:
                    self._provisioner.create_containers(created, opened, log)
                    self._provisioner.deploy(created, opened, release, log)
                return created

    def _untrusted_builds(self, project: str, branch: str) -> BuildSettings:
        """The name selects the caches, in which a build could read private packages or plant its own."""
        name = f"{project}.{environment_id(project, branch)}"
        return replace(self._builds(project), project=name, variables={}, secrets={})

    def remove_untrusted_cache(self, project: str, branch: str) -> None:
        """Remove the caches that untrusted pushes to a branch have left, even if they created no environment."""
        settings = self._untrusted_builds(project, branch)
        remove_directory(settings.cache / settings.project)
        remove_directory(workspace_directory(settings.cache, settings.project, ""))

    def branch(self, project: str, branch: str, parent: str, log: Log) -> BranchEnvironment:
        """Create a branch environment from the current code and data of ``parent``.

        Raises:
            InputError: It already exists, the parent is not active, or too many environments are active.
        """
        prepare_machine(log)
        with self.registry.lock(project, branch):
            existing = self.registry.find(project, branch)
            if existing is not None and existing.state != CREATING:
                raise InputError(
                    f"{project} already has an environment named {branch}", f"trivet environment delete {branch}"
                )
            with self.registry.lock(project, parent):
                origin = self.registry.get(project, parent)
                if origin.state != ACTIVE:
                    raise InputError(
                        f"cannot copy {parent}: its state is {label(origin.state)}",
                        f"trivet environment push DIR {parent}",
                    )
                self.members.require_reachable(origin)
                with self._provisioner.creating(
                    project, branch, origin, self._provisioner.place_copy(origin, log, environment_id(project, branch))
                ) as created:
                    self._provisioner.copy(origin, created, log)
                    self._provisioner.redeploy(created, log)
                return created

    def activate(self, project: str, branch: str, log: Log) -> BranchEnvironment:
        """Recreate the containers of an inactive environment, with its own release and its parent's current data."""
        prepare_machine(log)
        with self.registry.lock(project, branch):
            environment = self.registry.get(project, branch)
            if environment.state == ACTIVE:
                raise InputError(f"{branch} is already active", f"trivet environment info {branch}")
            if not environment.release:
                raise InputError(f"{branch} has no release to activate", f"trivet environment push DIR {branch}")
            parent = self.registry.find(project, environment.parent) if environment.parent else None
            if parent is None or parent.state != ACTIVE:
                return self._recreate(environment, None, log)
            with self.registry.lock(project, parent.branch):
                return self._recreate(environment, parent, log)

    def _recreate(
        self, environment: BranchEnvironment, origin: BranchEnvironment | None, log: Log
    ) -> BranchEnvironment:
        environment.inherited = dict(self._inherited(environment.project))
        with open_project(Source.built(environment.release), environment, log) as opened:
            release = opened.release(BuildSettings(), log)
            if origin is not None and not has_php(replace(origin, inherited=environment.inherited), opened.application):
                log(
                    f"W: {origin.branch} uses a different Debian release, "
                    f"so {environment.branch} starts without its data"
                )
                origin = None
            if origin is None:
                limits = memory_limit_mib(item.type for item in opened.project.services)
                member = self._provisioner.place_new(limits, None, log, environment.id)
            else:
                member = self._provisioner.place_copy(origin, log, environment.id)
            with self._provisioner.creating(environment.project, environment.branch, origin, member) as created:
                if origin is None:
                    self._provisioner.create_containers(created, opened, log)
                else:
                    self._provisioner.copy(origin, created, log)
                    self._provisioner.add_services(created, opened, log)
                    Containers(created).start()
                self._provisioner.deploy(created, opened, release, log)
            return created

    def redeploy(self, project: str, branch: str, log: Log) -> BranchEnvironment:
        """Deploy an environment's active release again, including its hooks."""
        with self.idle_controller.lock_active(project, branch) as environment:
            self.idle_controller.ensure_memory(environment, log)
            self.idle_controller.start_containers(environment)
            self._provisioner.redeploy(environment, log)
            return environment

    def _draft(self, project: str, branch: str) -> BranchEnvironment:
        """Return an unsaved environment, for checking a project before the real one is created."""
        return BranchEnvironment(
            project=project,
            branch=branch,
            domain=self.settings.domain,
            index=0,
            id=environment_id(project, branch),
            parent=None,
            state=INACTIVE,
            secrets={},
            created=time.time(),
        )

    def synchronize(self, project: str, branch: str, log: Log) -> BranchEnvironment:
        """Replace a branch's data with its parent's current data. The branch keeps its own release.

        Raises:
            InputError: It has no parent, or the parent's services, Debian release or MariaDB series differ.
        """
        prepare_machine(log)
        with self.idle_controller.lock_active(project, branch) as environment:
            if environment.parent is None:
                raise InputError(f"{branch} has no parent to sync from", "trivet environment create NAME PARENT")
            with self.idle_controller.lock_active(project, environment.parent) as origin:
                if origin.debian != environment.debian:
                    raise InputError(
                        f"{branch} has Debian {environment.debian_release.version}, and {origin.branch} has "
                        f"{origin.debian_release.version}: their service data is incompatible"
                    )
                recreate = f"trivet environment delete {branch}, and trivet environment create {branch} {origin.branch}"
                if origin.mariadb != environment.mariadb:
                    raise InputError(
                        f"{branch} has MariaDB {environment.mariadb}, and {origin.branch} has {origin.mariadb}",
                        recreate,
                    )
                if origin.services != environment.services:
                    raise InputError(
                        f"{branch} and {origin.branch} have different services: {', '.join(environment.services)}; "
                        f"{', '.join(origin.services)}",
                        recreate,
                    )
                self._replace_data(environment, origin, log)
                return environment

    def _replace_data(self, environment: BranchEnvironment, origin: BranchEnvironment, log: Log) -> None:
        """Replace the containers with copies of ``origin``. On failure, the old containers are restored."""
        before, containers = copy.deepcopy(environment), Containers(environment)
        # If the command is killed in this state, the next push recreates the environment.
        environment.state, environment.snapshots = CREATING, {}
        self.registry.save(environment)
        addresses = containers.set_aside()
        try:
            environment.secrets = dict(origin.secrets)
            self._provisioner.copy(origin, environment, log)
            environment.release, environment.application = before.release, before.application
            self._provisioner.redeploy(environment, log)
        except BaseException:
            log(f"Restoring the previous data of {environment.branch}")
            containers.restore_previous(addresses)
            self.idle_controller.start_containers(before)
            raise
        environment.state = ACTIVE
        self.registry.save(environment)
        containers.remove_previous()

    def snapshot(self, project: str, branch: str, name: str) -> float:
        """Create a named snapshot of an environment, and return how many seconds its application was frozen."""
        if not SNAPSHOT_NAME.fullmatch(name):
            raise InputError(
                f"{name!r} is not a valid snapshot name: use up to 30 lower-case letters, digits and dashes"
            )
        prepare_machine()
        with self.idle_controller.lock_active(project, branch) as environment:
            containers = Containers(environment)
            if name in containers.snapshots():
                raise InputError(
                    f"{branch} already has a snapshot named {name}", f"trivet environment snapshot list {branch}"
                )
            seconds = containers.snapshot(name)
            environment.snapshots[name] = environment.release
            self.registry.save(environment)
            return seconds

    def snapshots(self, project: str, branch: str) -> dict[str, str]:
        """Return the creation time of each of an environment's snapshots, by name."""
        self.members.require_reachable(environment := self.registry.get(project, branch))
        return Containers(environment).snapshots()

    def restore(self, project: str, branch: str, name: str, log: Log) -> BranchEnvironment:
        """Restore an environment's data from a snapshot, and redeploy its active release."""
        prepare_machine(log)
        with self.idle_controller.lock_active(project, branch) as environment:
            if name not in (snapshots := Containers(environment).snapshots()):
                raise InputError(f"{branch} has no snapshot {name}; available: {', '.join(snapshots) or 'none'}")
            self.idle_controller.ensure_memory(environment, log)
            log(f"Restoring {branch} from the snapshot taken at {snapshots[name]}")
            self._restore(environment, name, log)
            return environment

    def _restore(self, environment: BranchEnvironment, snapshot: str, log: Log) -> None:
        containers = Containers(environment)
        containers.restore(snapshot)
        # The snapshot also restores its mounts, so unpack any of their releases that have since been removed.
        with self._release_cache.pinned(environment, seen := mounted_releases(containers)):
            self._release_cache.ensure_unpacked(seen, environment.member)
            self.idle_controller.start_containers(environment)
            self._provisioner.redeploy(environment, log)

    def containers(self, project: str, branch: str) -> dict[str, str]:
        return Containers(self.registry.get(project, branch)).states()

    def deactivate(self, project: str, branch: str) -> BranchEnvironment:
        """Remove an environment's containers and data. A push or :meth:`activate` recreates them."""
        with self.registry.lock(project, branch):
            environment = self.registry.get(project, branch)
            self._provisioner.remove_containers(environment)
            environment.state, environment.services, environment.snapshots = INACTIVE, {}, {}
            self.registry.save(environment)
            self.idle_controller.update_router()
            self._release_cache.prune_everywhere()
            return environment

    def delete(self, project: str, branch: str) -> None:
        """Remove an environment's containers, data and state file."""
        with self.registry.lock(project, branch):
            environment = self.registry.get(project, branch)
            for item in self.registry.list(project):
                if item.parent == branch:
                    reparent(environment, item)
                    self.registry.save(item)
            self._provisioner.remove_containers(environment)
            self.registry.remove(environment)
            self.idle_controller.update_router()
            self._release_cache.prune_everywhere()
