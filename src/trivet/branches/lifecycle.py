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

from trivet.branches import isolation, memory
from trivet.branches.containers import BASE, REPLICA, Containers
from trivet.branches.deploy import (
    Say,
    as_environment,
    check_before_build,
    opened_project,
    releases_seen,
)
from trivet.branches.grid_hosts import Members
from trivet.branches.names import environment_id
from trivet.branches.provisioning import Provisioner
from trivet.branches.release_cache import Code
from trivet.branches.settings import Settings
from trivet.branches.sleep import IdleController, memory_of
from trivet.branches.state import (
    ACTIVE,
    INACTIVE,
    MAKING,
    BranchEnvironment,
    Registry,
)
from trivet.branches.variables import hand_down, with_variables
from trivet.branches.versions import check_php, for_branch, has_php, select_versions
from trivet.changes.deploy.database_compatibility import check_database
from trivet.changes.deploy.source import Source
from trivet.containers import machine
from trivet.errors import InputError
from trivet.model.labels import label
from trivet.release.build import BuildSettings

SNAPSHOT = re.compile(rf"(?!{BASE}$|{REPLICA})[a-z0-9][a-z0-9-]{{0,29}}")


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
        self.members = Members(self.settings.machines, directory)
        self.sleeping = IdleController(self.registry, self.members)
        self._code = Code(directory / "releases", self.registry, self.members)
        self._making = Provisioner(self.settings, self.registry, self.members, self.sleeping, self._code, inherited)

    def push(
        self, project: str, branch: str, source: Source, say: Say, *, begin: Callable[[], None] = lambda: None
    ) -> BranchEnvironment:
        """Build a release and deploy it to a branch's environment, creating the environment if necessary.

        Args:
            begin: Called after the checks and the build, before the environment is changed.

        Raises:
            TrivetError: The checks, the build or the deploy failed. The previous release stays active, and a partly
                created environment is removed.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            environment = self.registry.find(project, branch)
            if environment is None or environment.state != ACTIVE:
                self._making.refuse_too_many(project, branch)
            else:
                self.members.need(environment)
            target = environment or self._draft(project, branch)
            target.inherited = dict(self._inherited(project))
            with opened_project(source, target, say) as opened:
                if target.state == ACTIVE:
                    check_php(target, opened.application)
                else:
                    select_versions(target, opened.application)
                settings = for_branch(with_variables(self._builds(project), self.registry.lineage(target)), target)
                check_before_build(opened, target, settings, say)
                limits = memory_of(item.type for item in opened.project.services)
                is_active = environment is not None and environment.state == ACTIVE
                member = target.member if is_active else self._making.placed(limits, None, say, target.id)
                self.sleeping.have_memory(target, say)
                release = opened.release(as_environment(target), settings, say)
                check_database(release, as_environment(target).terms, branch)
                opened.keep(release)
                if not is_active or target.asleep:
                    # Other environments may have been resumed during the build.
                    self.sleeping.memory.free(member, memory.needed_mib(limits), say, target.id)
                begin()
                if environment is not None and environment.state == ACTIVE:
                    self._making.add_services(environment, opened, say)
                    self.sleeping.awake(environment)
                    self._making.bring_live(environment, opened, release, say)
                    return environment
                with self._making.made(project, branch, None, member) as created:
                    self._making.make_containers(created, opened, say)
                    self._making.bring_live(created, opened, release, say)
                return created

    def branch(self, project: str, branch: str, parent: str, say: Say) -> BranchEnvironment:
        """Create a branch environment from the current code and data of ``parent``.

        Raises:
            InputError: It already exists, the parent is not active, or too many environments are active.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            existing = self.registry.find(project, branch)
            if existing is not None and existing.state != MAKING:
                raise InputError(
                    f"{project} already has an environment named {branch}", f"trivet environment delete {branch}"
                )
            with self.registry.turn(project, parent):
                origin = self.registry.get(project, parent)
                if origin.state != ACTIVE:
                    raise InputError(
                        f"cannot copy {parent}: its state is {label(origin.state)}",
                        f"trivet environment push DIR {parent}",
                    )
                self.members.need(origin)
                with self._making.made(
                    project, branch, origin, self._making.beside(origin, say, environment_id(project, branch))
                ) as created:
                    self._making.copy(origin, created, say)
                    self._making.redeploy(created, say)
                return created

    def activate(self, project: str, branch: str, say: Say) -> BranchEnvironment:
        """Recreate the containers of an inactive environment, with its own release and its parent's current data."""
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            environment = self.registry.get(project, branch)
            if environment.state == ACTIVE:
                raise InputError(f"{branch} is already active", f"trivet environment info {branch}")
            if not environment.release:
                raise InputError(f"{branch} has no release to activate", f"trivet environment push DIR {branch}")
            parent = self.registry.find(project, environment.parent) if environment.parent else None
            if parent is None or parent.state != ACTIVE:
                return self._anew(environment, None, say)
            with self.registry.turn(project, parent.branch):
                return self._anew(environment, parent, say)

    def _anew(self, found: BranchEnvironment, origin: BranchEnvironment | None, say: Say) -> BranchEnvironment:
        found.inherited = dict(self._inherited(found.project))
        with opened_project(Source.built(found.release), found, say) as opened:
            release = opened.release(as_environment(found), BuildSettings(), say)
            if origin is not None and not has_php(replace(origin, inherited=found.inherited), opened.application):
                say(f"W: {origin.branch} uses a different Debian release, so {found.branch} starts without its data")
                origin = None
            member = (
                self._making.beside(origin, say, found.id)
                if origin
                else self._making.placed(memory_of(item.type for item in opened.project.services), None, say, found.id)
            )
            with self._making.made(found.project, found.branch, origin, member) as created:
                if origin is None:
                    self._making.make_containers(created, opened, say)
                else:
                    self._making.copy(origin, created, say)
                    self._making.add_services(created, opened, say)
                    Containers(created).start()
                self._making.bring_live(created, opened, release, say)
            return created

    def redeploy(self, project: str, branch: str, say: Say) -> BranchEnvironment:
        """Deploy an environment's active release again, including its hooks."""
        with self.registry.turn(project, branch):
            environment = self.sleeping.active(project, branch)
            self.sleeping.have_memory(environment, say)
            self.sleeping.awake(environment)
            self._making.redeploy(environment, say)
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

    def synchronize(self, project: str, branch: str, say: Say) -> BranchEnvironment:
        """Replace a branch's data with its parent's current data. The branch keeps its own release.

        Raises:
            InputError: It has no parent, or the parent's services, Debian release or MariaDB series differ.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            environment = self.sleeping.active(project, branch)
            if environment.parent is None:
                raise InputError(f"{branch} has no parent to sync from", "trivet environment create NAME PARENT")
            with self.registry.turn(project, environment.parent):
                origin = self.sleeping.active(project, environment.parent)
                if origin.debian != environment.debian:
                    raise InputError(
                        f"{branch} has Debian {environment.debian_release.version}, and {origin.branch} has "
                        f"{origin.debian_release.version}: their service data is incompatible"
                    )
                if origin.mariadb != environment.mariadb:
                    raise InputError(
                        f"{branch} has MariaDB {environment.mariadb}, and {origin.branch} has {origin.mariadb}",
                        f"trivet environment delete {branch}, and trivet environment create {branch} {origin.branch}",
                    )
                if origin.services != environment.services:
                    raise InputError(
                        f"{branch} and {origin.branch} have different services: {', '.join(environment.services)}; "
                        f"{', '.join(origin.services)}",
                        f"trivet environment delete {branch}, and trivet environment create {branch} {origin.branch}",
                    )
                self._replace_data(environment, origin, say)
                return environment

    def _replace_data(self, found: BranchEnvironment, origin: BranchEnvironment, say: Say) -> None:
        """Replace the containers with copies of ``origin``. On failure, the old containers are restored."""
        before, containers = copy.deepcopy(found), Containers(found)
        # If the command is killed in this state, the next push recreates the environment.
        found.state, found.snapshots = MAKING, {}
        self.registry.save(found)
        addresses = containers.set_aside()
        try:
            found.secrets = dict(origin.secrets)
            self._making.copy(origin, found, say)
            found.release, found.application = before.release, before.application
            self._making.redeploy(found, say)
        except BaseException:
            say(f"Restoring the previous data of {found.branch}")
            containers.restore_previous(addresses)
            self.sleeping.awake(before)
            raise
        found.state = ACTIVE
        self.registry.save(found)
        containers.remove_previous()

    def snapshot(self, project: str, branch: str, name: str) -> float:
        """Create a named snapshot of an environment, and return how many seconds its application was frozen."""
        if not SNAPSHOT.fullmatch(name):
            raise InputError(
                f"{name!r} is not a valid snapshot name: use up to 30 lower-case letters, digits and dashes"
            )
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            containers = Containers(environment := self.sleeping.active(project, branch))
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
        self.members.need(environment := self.registry.get(project, branch))
        return Containers(environment).snapshots()

    def restore(self, project: str, branch: str, name: str, say: Say) -> BranchEnvironment:
        """Restore an environment's data from a snapshot, and redeploy its active release."""
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            environment = self.sleeping.active(project, branch)
            containers = Containers(environment)
            if name not in (snapshots := containers.snapshots()):
                raise InputError(f"{branch} has no snapshot {name}; available: {', '.join(snapshots) or 'none'}")
            self.sleeping.have_memory(environment, say)
            say(f"Restoring {branch} from the snapshot taken at {snapshots[name]}")
            self._restore(environment, name, say)
            return environment

    def _restore(self, found: BranchEnvironment, snapshot: str, say: Say) -> None:
        containers = Containers(found)
        containers.restore(snapshot)
        # The snapshot also restores its mounts, so unpack any of their releases that have since been removed.
        with self._code.needed(found, seen := releases_seen(containers)):
            self._code.bring(seen, found.member)
            self.sleeping.awake(found)
            self._making.redeploy(found, say)

    def containers(self, project: str, branch: str) -> dict[str, str]:
        """Return the Incus status of each container of an environment."""
        return Containers(self.registry.get(project, branch)).states()

    def deactivate(self, project: str, branch: str) -> BranchEnvironment:
        """Remove an environment's containers and data. A push or :meth:`activate` recreates them."""
        with self.registry.turn(project, branch):
            environment = self.registry.get(project, branch)
            self._making.remove_containers(environment)
            environment.state, environment.services, environment.snapshots = INACTIVE, {}, {}
            self.registry.save(environment)
            self.sleeping.lead()
            self._code.forget_everywhere()
            return environment

    def delete(self, project: str, branch: str) -> None:
        """Remove an environment's containers, data and state file."""
        with self.registry.turn(project, branch):
            environment = self.registry.get(project, branch)
            for item in self.registry.list(project):
                if item.parent == branch:
                    hand_down(environment, item)
                    self.registry.save(item)
            self._making.remove_containers(environment)
            self.registry.forget(environment)
            self.sleeping.lead()
            self._code.forget_everywhere()
