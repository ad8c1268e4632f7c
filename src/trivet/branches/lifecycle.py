# SPDX-License-Identifier: GPL-3.0-or-later
"""The life of branch environments: made by a push or as a branch of another one, given other data, removed."""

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
from trivet.release.build import BuildSettings

SNAPSHOT = re.compile(rf"(?!{BASE}$|{REPLICA})[a-z0-9][a-z0-9-]{{0,29}}")


class Integration:
    """The branch environments of this machine.

    Args:
        directory: keeps what is known of them, and the code of their releases.
        builds: the settings of a project's builds, by its name; the variables of a branch come to them.
        inherited: the inventory variables that a project's branches take, such as ``php_source``, by its name.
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
        """Build a release and bring it live in the environment of a branch, which is made when there is none.

        Args:
            source: what is pushed.
            say: takes each line of the log.
            begin: called when all is checked and built, before the environment is touched.

        Raises:
            TrivetError: the files are wrong, the release cannot be built, or it does not come live; what was served
                before is served on, and an environment that was being made is gone.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self.registry.find(project, branch)
            if found is None or found.state != ACTIVE:
                self._making.refuse_too_many(project, branch)
            else:
                self.members.need(found)
            wanted = found or self._draft(project, branch)
            wanted.inherited = dict(self._inherited(project))
            with opened_project(source, wanted, say) as opened:
                if wanted.state == ACTIVE:
                    check_php(wanted, opened.application)
                else:
                    select_versions(wanted, opened.application)
                settings = for_branch(with_variables(self._builds(project), self.registry.lineage(wanted)), wanted)
                check_before_build(opened, wanted, settings, say)
                limits = memory_of(item.type for item in opened.project.services)
                lives = found is not None and found.state == ACTIVE
                member = wanted.member if lives else self._making.placed(limits, None, say, wanted.id)
                self.sleeping.have_memory(wanted, say)
                release = opened.release(as_environment(wanted), settings, say)
                check_database(release, as_environment(wanted).terms, branch)
                opened.keep(release)
                if not lives or wanted.asleep:
                    # A build takes its time, in which others wake.
                    self.sleeping.memory.free(member, memory.needed_mib(limits), say, wanted.id)
                begin()
                if found is not None and found.state == ACTIVE:
                    self._making.add_services(found, opened, say)
                    self.sleeping.awake(found)
                    self._making.bring_live(found, opened, release, say)
                    return found
                with self._making.made(project, branch, None, member) as made:
                    self._making.make_containers(made, opened, say)
                    self._making.bring_live(made, opened, release, say)
                return made

    def branch(self, project: str, branch: str, parent: str, say: Say) -> BranchEnvironment:
        """Make the environment of a branch with the code and the data of another one, as they are at this moment.

        Args:
            parent: branch that is copied.

        Raises:
            InputError: there is one already, the parent has none, or too many are active.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            left = self.registry.find(project, branch)
            if left is not None and left.state != MAKING:
                raise InputError(
                    f"{project} has an environment {branch} already", f"trivet environment delete {branch}"
                )
            with self.registry.turn(project, parent):
                origin = self.registry.get(project, parent)
                if origin.state != ACTIVE:
                    raise InputError(
                        f"{parent} is {origin.state}: it has no data", f"trivet environment push DIR {parent}"
                    )
                self.members.need(origin)
                with self._making.made(
                    project, branch, origin, self._making.beside(origin, say, environment_id(project, branch))
                ) as made:
                    self._making.copy(origin, made, say)
                    self._making.redeploy(made, say)
                return made

    def activate(self, project: str, branch: str, say: Say) -> BranchEnvironment:
        """Make the containers of an inactive environment anew: its own release, with the data that its parent has now.

        Raises:
            InputError: it is active, it never served a release, or too many are active.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self.registry.get(project, branch)
            if found.state == ACTIVE:
                raise InputError(f"{branch} is active already", f"trivet environment info {branch}")
            if not found.release:
                raise InputError(f"{branch} has no release to begin with", f"trivet environment push DIR {branch}")
            parent = self.registry.find(project, found.parent) if found.parent else None
            if parent is None or parent.state != ACTIVE:
                return self._anew(found, None, say)
            with self.registry.turn(project, parent.branch):
                return self._anew(found, parent, say)

    def _anew(self, found: BranchEnvironment, origin: BranchEnvironment | None, say: Say) -> BranchEnvironment:
        found.inherited = dict(self._inherited(found.project))
        with opened_project(Source.built(found.release), found, say) as opened:
            release = opened.release(as_environment(found), BuildSettings(), say)
            if origin is not None and not has_php(replace(origin, inherited=found.inherited), opened.application):
                say(f"W: {origin.branch} has another release of Debian: {found.branch} begins without its data")
                origin = None
            member = (
                self._making.beside(origin, say, found.id)
                if origin
                else self._making.placed(memory_of(item.type for item in opened.project.services), None, say, found.id)
            )
            with self._making.made(found.project, found.branch, origin, member) as made:
                if origin is None:
                    self._making.make_containers(made, opened, say)
                else:
                    self._making.copy(origin, made, say)
                    self._making.add_services(made, opened, say)
                    Containers(made).start()
                self._making.bring_live(made, opened, release, say)
            return made

    def redeploy(self, project: str, branch: str, say: Say) -> BranchEnvironment:
        """Bring the release of an environment live again, with its hooks."""
        with self.registry.turn(project, branch):
            found = self.sleeping.active(project, branch)
            self.sleeping.have_memory(found, say)
            self.sleeping.awake(found)
            self._making.redeploy(found, say)
            return found

    def _draft(self, project: str, branch: str) -> BranchEnvironment:
        """An environment that is not there yet, to check a project against."""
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
        """Replace the data of a branch by those that its parent has now; it goes on with its own release.

        Raises:
            InputError: it has no parent, or another set of services.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self.sleeping.active(project, branch)
            if found.parent is None:
                raise InputError(
                    f"{branch} has no parent: it began without data", "trivet environment create NAME PARENT"
                )
            with self.registry.turn(project, found.parent):
                origin = self.sleeping.active(project, found.parent)
                if origin.debian != found.debian:
                    raise InputError(
                        f"{branch} has Debian {found.debian_release.version}, and {origin.branch} has "
                        f"{origin.debian_release.version}: its services do not read those data"
                    )
                if origin.mariadb != found.mariadb:
                    raise InputError(
                        f"{branch} has MariaDB {found.mariadb}, and {origin.branch} has {origin.mariadb}",
                        f"trivet environment delete {branch}, and trivet environment create {branch} {origin.branch}",
                    )
                if origin.services != found.services:
                    raise InputError(
                        f"{branch} and {origin.branch} have different services: {', '.join(found.services)}; "
                        f"{', '.join(origin.services)}",
                        f"trivet environment delete {branch}, and trivet environment create {branch} {origin.branch}",
                    )
                self._replace_data(found, origin, say)
                return found

    def _replace_data(self, found: BranchEnvironment, origin: BranchEnvironment, say: Say) -> None:
        """The old containers are removed only when the new ones serve. A failure brings them back."""
        before, containers = copy.deepcopy(found), Containers(found)
        # Until it is complete again: what a killed command leaves is created again by the next push.
        found.state, found.snapshots = MAKING, {}
        self.registry.save(found)
        addresses = containers.set_aside()
        try:
            found.secrets = dict(origin.secrets)
            self._making.copy(origin, found, say)
            found.release, found.application = before.release, before.application
            self._making.redeploy(found, say)
        except BaseException:
            say(f"Restoring the earlier data of {found.branch}")
            containers.restore_previous(addresses)
            self.sleeping.awake(before)
            raise
        found.state = ACTIVE
        self.registry.save(found)
        containers.remove_previous()

    def snapshot(self, project: str, branch: str, name: str) -> float:
        """Keep all data of an environment under a name; how long its application stood still, in seconds.

        Raises:
            InputError: the name cannot be one, or there is one of it.
        """
        if not SNAPSHOT.fullmatch(name):
            raise InputError(f"{name!r} cannot name a snapshot: use up to 30 lower-case letters, digits and dashes")
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            containers = Containers(found := self.sleeping.active(project, branch))
            if name in containers.snapshots():
                raise InputError(f"{branch} has a snapshot {name}", f"trivet environment snapshot list {branch}")
            seconds = containers.snapshot(name)
            found.snapshots[name] = found.release
            self.registry.save(found)
            return seconds

    def snapshots(self, project: str, branch: str) -> dict[str, str]:
        """The moments of an environment's snapshots, by name."""
        self.members.need(found := self.registry.get(project, branch))
        return Containers(found).snapshots()

    def restore(self, project: str, branch: str, name: str, say: Say) -> BranchEnvironment:
        """Have an environment as a snapshot has it, and bring the release that it serves now live on these data.

        Raises:
            InputError: there is no such snapshot.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self.sleeping.active(project, branch)
            containers = Containers(found)
            if name not in (known := containers.snapshots()):
                raise InputError(f"{branch} has no snapshot {name}; there is {', '.join(known) or 'none'}")
            self.sleeping.have_memory(found, say)
            say(f"Restoring {branch} as it was at {known[name]}")
            self._restore(found, name, say)
            return found

    def _restore(self, found: BranchEnvironment, snapshot: str, say: Say) -> None:
        containers = Containers(found)
        containers.restore(snapshot)
        # A snapshot has the devices of its moment; the code of releases that are gone is unpacked again.
        with self._code.needed(found, seen := releases_seen(containers)):
            self._code.bring(seen, found.member)
            self.sleeping.awake(found)
            self._making.redeploy(found, say)

    def containers(self, project: str, branch: str) -> dict[str, str]:
        """The state of each container of an environment, as Incus has it."""
        return Containers(self.registry.get(project, branch)).states()

    def deactivate(self, project: str, branch: str) -> BranchEnvironment:
        """Remove the containers of an environment with all their data; a push or ``activate`` makes them anew."""
        with self.registry.turn(project, branch):
            found = self.registry.get(project, branch)
            self._making.remove_containers(found)
            found.state, found.services, found.snapshots = INACTIVE, {}, {}
            self.registry.save(found)
            self.sleeping.lead()
            self._code.forget_everywhere()
            return found

    def delete(self, project: str, branch: str) -> None:
        """Remove an environment and all that is known of it."""
        with self.registry.turn(project, branch):
            found = self.registry.get(project, branch)
            for item in self.registry.list(project):
                if item.parent == branch:
                    hand_down(found, item)
                    self.registry.save(item)
            self._making.remove_containers(found)
            self.registry.forget(found)
            self.sleeping.lead()
            self._code.forget_everywhere()
