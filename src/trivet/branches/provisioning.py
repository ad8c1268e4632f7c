# SPDX-License-Identifier: GPL-3.0-or-later
"""Place, create, copy, deploy to and remove the containers of a branch environment."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any

from trivet.branches import images, memory
from trivet.branches.containers import APPLICATION, Containers
from trivet.branches.deploy import (
    BranchDeployer,
    Say,
    as_environment,
    composed,
    disks_of,
    name_names,
    opened_project,
    redis_settings,
    releases_seen,
    wait_for_system,
    write_names,
)
from trivet.branches.grid_hosts import Members
from trivet.branches.release_cache import Code
from trivet.branches.settings import Settings
from trivet.branches.sleep import APPLICATION_LIMITS, IdleController, memory_of
from trivet.branches.state import (
    ACTIVE,
    APPLICATION_NUMBER,
    INACTIVE,
    BranchEnvironment,
    Registry,
)
from trivet.branches.variables import variables_of
from trivet.branches.versions import database_origin, select_versions
from trivet.changes.deploy.source import CheckedProject, Source
from trivet.errors import InputError
from trivet.model.grid import FIRST, place
from trivet.release.build import BuildSettings, Release


class Provisioner:
    """The steps that ``Integration`` operations are built from. The caller must hold the environment's lock."""

    def __init__(
        self,
        settings: Settings,
        registry: Registry,
        members: Members,
        sleep: IdleController,
        code: Code,
        inherited: Callable[[str], Mapping[str, Any]],
    ) -> None:
        self._inherited = inherited
        self._settings, self._registry, self._members = settings, registry, members
        self._sleep, self._code = sleep, code

    def refuse_too_many(self, project: str, branch: str) -> None:
        """Raise ``InputError`` if a project is at its limit of active environments, counting those being created."""
        others = [item for item in self._registry.list(project) if item.branch != branch]
        active = [item.branch for item in others if item.state != INACTIVE]
        if len(active) >= self._settings.most_active:
            raise InputError(
                f"{project} has {len(active)} active environments, and the limit is {self._settings.most_active}: "
                f"{', '.join(active)}",
                f"trivet environment deactivate {active[-1]}",
            )

    def beside(self, origin: BranchEnvironment, say: Say, own: str) -> str:
        """Choose the machine for a copy of an environment, preferring the original's."""
        return self.placed(memory_of(origin.services.values()), origin.member, say, own)

    def placed(self, needed_mib: int, beside: str | None, say: Say, own: str) -> str:
        """Choose the machine for a new environment, and free memory on it: see :func:`trivet.model.grid.place`.

        Args:
            needed_mib: The sum of its containers' memory limits.
            own_id: ID of the new environment.
        """
        machines = self._settings.machines
        chosen = place(self._members.seen(), needed_mib, beside) if machines.others else FIRST
        if beside not in (None, chosen):
            say(f"{machines.called(beside)} has no capacity for another environment; using {machines.called(chosen)}")
        self._sleep.memory.free(chosen, memory.needed_mib(needed_mib), say, own)
        return chosen

    @contextmanager
    def made(
        self, project: str, branch: str, origin: BranchEnvironment | None, member: str
    ) -> Iterator[BranchEnvironment]:
        """Register a new environment, and mark it active on success. On failure, remove it or leave it inactive."""
        before = self._registry.find(project, branch)
        if before is not None:
            self.remove_containers(before)
        inherited = dict(self._inherited(project))
        check = partial(self.refuse_too_many, project, branch)
        environment = self._registry.new(project, branch, self._settings.domain, origin, check, member)
        environment.inherited = inherited
        if before is not None:
            environment.parent, environment.variables, environment.sensitive = (
                environment.parent or before.parent,
                before.variables,
                before.sensitive,
            )
            self._registry.save(environment)
        try:
            yield environment
        except BaseException:
            self.remove_containers(environment)
            if before is not None and before.state == INACTIVE:
                before.index = environment.index
                self._registry.save(before)
            else:
                self._registry.forget(environment)
                self._code.forget_everywhere()
            self._sleep.lead()
            raise
        environment.state = ACTIVE
        self._registry.save(environment)

    def make_containers(self, made: BranchEnvironment, opened: CheckedProject, say: Say) -> None:
        """Create and start a project's containers, without data."""
        containers = Containers(made)
        self._members.ready(made)
        containers.ensure_project(outbound=self._settings.outbound)
        templates = [service.id for service in opened.project.services]
        made.services = {service.id: service.type for service in opened.project.services}
        select_versions(made, opened.application)
        self._registry.save(made)
        say(f"Creating environment {made.branch}: {', '.join([APPLICATION, *templates])}")
        with ThreadPoolExecutor(max_workers=4) as pool:
            services = pool.map(lambda name: self._make_service(made, name, say), templates)
            application = images.ensure_application(made.debian_release, made.member, lambda line: say(f"  {line}"))
            containers.copy_template(application, APPLICATION, APPLICATION_NUMBER, APPLICATION_LIMITS, "")
            list(services)
        name_names(containers, made, outbound=self._settings.outbound)
        containers.start()
        wait_for_system(containers, made)

    def _make_service(self, made: BranchEnvironment, name: str, say: Say) -> None:
        containers, kind = Containers(made), made.services[name]
        image = images.KINDS[kind]
        number = APPLICATION_NUMBER + 1 + list(made.services).index(name)
        release, sources = database_origin(made) if image is images.DATABASE else (made.debian_release, ())
        template = images.ensure_service(image, release, made.member, lambda line: say(f"  {line}"), sources)
        containers.copy_template(template, name, number, image.limits, images.SERVE)
        if image is images.REDIS:
            persistent = kind.endswith("-persistent")
            containers.write(name, images.REDIS_SETTINGS, redis_settings(made, lasting=persistent), mode="0600")

    def add_services(self, found: BranchEnvironment, opened: CheckedProject, say: Say) -> None:
        """Create the project's missing services. Existing services are never removed, because they may hold data."""
        wanted = {service.id: service.type for service in opened.project.services}
        for name in found.services.keys() - wanted.keys():
            say(f"W: {name} is no longer in services.yaml; it is kept until the environment is removed")
        existing = Containers(found).states()
        for name in (name for name in wanted if name not in found.services or name not in existing):
            say(f"Creating service {name}")
            found.services[name] = wanted[name]
            self._registry.save(found)
            self._make_service(found, name, say)
        name_names(Containers(found), found, outbound=self._settings.outbound)

    def copy(self, origin: BranchEnvironment, made: BranchEnvironment, say: Say) -> None:
        """Copy and start the containers of another environment."""
        source, target = Containers(origin), Containers(made)
        self._members.ready(made)
        made.services, made.release, made.application = dict(origin.services), origin.release, origin.application
        made.debian, made.database_series = origin.debian, origin.database_series
        # The copied release may need a source that the inventory no longer has.
        made.inherited = {**origin.inherited, **made.inherited}
        self._registry.save(made)
        say(f"Copying the data of {origin.branch}")
        if made.member != origin.member:
            self._code.bring(releases_seen(source), made.member)
        numbers = {name: number for number, name in enumerate((APPLICATION, *made.services), APPLICATION_NUMBER)}
        with ThreadPoolExecutor(max_workers=1) as pool:
            prepared = pool.submit(self._make_room, target)
            seconds = source.snapshot()
            try:
                say(f"  {origin.branch} was frozen for {seconds:.1f} s")
                prepared.result()
                target.each(
                    numbers,
                    lambda name: target.copy_of(
                        origin, name, numbers[name], "" if name == APPLICATION else images.SERVE
                    ),
                )
            finally:
                dropped = pool.submit(source.drop_snapshot)
            target.each(numbers, partial(self._start_copy, made))
            dropped.result()
        wait_for_system(target, made)

    def _make_room(self, target: Containers) -> None:
        """Create the Incus project and network, and remove any containers that a killed command left."""
        target.ensure_project(outbound=self._settings.outbound)
        target.remove_containers()

    def _start_copy(self, made: BranchEnvironment, name: str) -> None:
        containers = Containers(made)
        write_names(containers, made, name, self._settings.outbound)
        containers.start_one(name)

    def redeploy(self, made: BranchEnvironment, say: Say) -> None:
        """Deploy an environment's active release again."""
        with opened_project(Source.built(made.release), made, say) as opened:
            self.bring_live(made, opened, opened.release(as_environment(made), BuildSettings(), say), say)

    def bring_live(self, made: BranchEnvironment, opened: CheckedProject, release: Release, say: Say) -> None:
        """Deploy a release to the containers, and update the router."""
        Containers(made).limit_disks(disks_of(opened))
        self._members.count_disks(made.member, say)
        variables = {name: item.value for name, item in variables_of(self._registry.lineage(made)).items()}
        with self._code.needed(made, [release.name]):
            BranchDeployer(made, Containers(made), self._code, say).apply(
                release, composed(made, opened, release, variables)
            )
            made.release, made.application, made.used = release.name, release.application, time.time()
        self._sleep.lead()

    def remove_containers(self, found: BranchEnvironment) -> None:
        """Remove an environment's containers, network and replica.

        An unreachable machine is skipped. ``trivet grid restore`` cleans it up when it is back.
        """
        self.remove_from(found, found.member)
        if found.replica is not None:
            self.remove_from(found, found.replica)
            found.replica = None

    def remove_from(self, found: BranchEnvironment, member: str) -> None:
        """Remove an environment from one machine, if that machine is reachable."""
        if self._members.answers(member):
            Containers(on_member := replace(found, member=member)).remove()
            self._members.leave(on_member)
