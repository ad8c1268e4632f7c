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
    Log,
    as_environment,
    compose_for_branch,
    disk_quotas,
    mounted_releases,
    open_project,
    redis_settings,
    wait_for_system,
    write_all_host_files,
    write_host_files,
)
from trivet.branches.grid_hosts import GridHosts
from trivet.branches.idle_controller import APPLICATION_LIMITS, IdleController, memory_limit_mib
from trivet.branches.release_cache import ReleaseCache
from trivet.branches.settings import Settings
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
from trivet.model.grid import FIRST, choose_machine
from trivet.release.build import BuildSettings, Release


class Provisioner:
    """The steps that ``Integration`` operations are built from. The caller must hold the environment's lock."""

    def __init__(
        self,
        settings: Settings,
        registry: Registry,
        members: GridHosts,
        sleep: IdleController,
        code: ReleaseCache,
        inherited: Callable[[str], Mapping[str, Any]],
    ) -> None:
        self._inherited = inherited
        self._settings, self._registry, self._members = settings, registry, members
        self._idle_controller, self._release_cache = sleep, code

    def check_active_limit(self, project: str, branch: str) -> None:
        """Raise ``InputError`` if a project is at its limit of active environments, counting those being created."""
        others = [item for item in self._registry.list(project) if item.branch != branch]
        active = [item.branch for item in others if item.state != INACTIVE]
        if len(active) >= self._settings.most_active:
            raise InputError(
                f"{project} has {len(active)} active environments, and the limit is {self._settings.most_active}: "
                f"{', '.join(active)}",
                f"trivet environment deactivate {active[-1]}",
            )

    def place_copy(self, origin: BranchEnvironment, log: Log, own_id: str) -> str:
        """Choose the machine for a copy of an environment, preferring the original's."""
        return self.place_new(memory_limit_mib(origin.services.values()), origin.member, log, own_id)

    def place_new(self, needed_mib: int, preferred: str | None, log: Log, own_id: str) -> str:
        """Choose the machine for a new environment, and free memory on it.

        Args:
            needed_mib: The sum of its containers' memory limits.
            own_id: ID of the new environment.
        """
        machines = self._settings.machines
        chosen = choose_machine(self._members.statuses(), needed_mib, preferred) if machines.others else FIRST
        if preferred not in (None, chosen):
            log(
                f"{machines.display_name(preferred)} has no capacity for another environment; "
                f"using {machines.display_name(chosen)}"
            )
        self._idle_controller.memory.free(chosen, memory.needed_mib(needed_mib), log, own_id)
        return chosen

    @contextmanager
    def creating(
        self, project: str, branch: str, origin: BranchEnvironment | None, member: str
    ) -> Iterator[BranchEnvironment]:
        """Register a new environment, and mark it active on success. On failure, remove it or leave it inactive."""
        before = self._registry.find(project, branch)
        if before is not None:
            self.remove_containers(before)
        inherited = dict(self._inherited(project))
        check = partial(self.check_active_limit, project, branch)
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
                self._registry.remove(environment)
                self._release_cache.prune_everywhere()
            self._idle_controller.update_router()
            raise
        environment.state = ACTIVE
        self._registry.save(environment)

    def create_containers(self, environment: BranchEnvironment, opened: CheckedProject, log: Log) -> None:
        """Create and start a project's containers, without data."""
        containers = Containers(environment)
        self._members.prepare_network(environment)
        containers.ensure_project(outbound=self._settings.outbound)
        templates = [service.id for service in opened.project.services]
        environment.services = {service.id: service.type for service in opened.project.services}
        select_versions(environment, opened.application)
        self._registry.save(environment)
        log(f"Creating environment {environment.branch}: {', '.join([APPLICATION, *templates])}")
        with ThreadPoolExecutor(max_workers=4) as pool:
            services = pool.map(lambda name: self._create_service(environment, name, log), templates)
            application = images.ensure_application(
                environment.debian_release, environment.member, lambda line: log(f"  {line}")
            )
            containers.copy_template(application, APPLICATION, APPLICATION_NUMBER, APPLICATION_LIMITS, "")
            list(services)
        write_all_host_files(containers, environment, outbound=self._settings.outbound)
        containers.start()
        wait_for_system(containers, environment)

    def _create_service(self, environment: BranchEnvironment, name: str, log: Log) -> None:
        containers, kind = Containers(environment), environment.services[name]
        image = images.IMAGES_BY_TYPE[kind]
        number = APPLICATION_NUMBER + 1 + list(environment.services).index(name)
        release, sources = (
            database_origin(environment) if image is images.DATABASE else (environment.debian_release, ())
        )
        template = images.ensure_service(image, release, environment.member, lambda line: log(f"  {line}"), sources)
        containers.copy_template(template, name, number, image.limits, images.SERVICE_SCRIPT)
        if image is images.REDIS:
            persistent = kind.endswith("-persistent")
            containers.write(
                name, images.REDIS_SETTINGS, redis_settings(environment, persistent=persistent), mode="0600"
            )

    def add_services(self, environment: BranchEnvironment, opened: CheckedProject, log: Log) -> None:
        """Create the project's missing services. Existing services are never removed, because they may hold data."""
        wanted = {service.id: service.type for service in opened.project.services}
        for name in environment.services.keys() - wanted.keys():
            log(f"W: {name} is no longer in services.yaml; it is kept until the environment is removed")
        existing = Containers(environment).states()
        for name in (name for name in wanted if name not in environment.services or name not in existing):
            log(f"Creating service {name}")
            environment.services[name] = wanted[name]
            self._registry.save(environment)
            self._create_service(environment, name, log)
        write_all_host_files(Containers(environment), environment, outbound=self._settings.outbound)

    def copy(self, origin: BranchEnvironment, environment: BranchEnvironment, log: Log) -> None:
        """Copy and start the containers of another environment."""
        source, target = Containers(origin), Containers(environment)
        self._members.prepare_network(environment)
        environment.services, environment.release, environment.application = (
            dict(origin.services),
            origin.release,
            origin.application,
        )
        environment.debian, environment.database_series = origin.debian, origin.database_series
        # The copied release may need a source that the inventory no longer has.
        environment.inherited = {**origin.inherited, **environment.inherited}
        self._registry.save(environment)
        log(f"Copying the data of {origin.branch}")
        if environment.member != origin.member:
            self._release_cache.ensure_unpacked(mounted_releases(source), environment.member)
        numbers = {name: number for number, name in enumerate((APPLICATION, *environment.services), APPLICATION_NUMBER)}
        with ThreadPoolExecutor(max_workers=1) as pool:
            prepared = pool.submit(self._prepare_target, target)
            seconds = source.snapshot()
            try:
                log(f"  {origin.branch} was frozen for {seconds:.1f} s")
                prepared.result()
                target.run_parallel(
                    numbers,
                    lambda name: target.copy_from_parent(
                        origin, name, numbers[name], "" if name == APPLICATION else images.SERVICE_SCRIPT
                    ),
                )
            finally:
                dropped = pool.submit(source.drop_snapshot)
            target.run_parallel(numbers, partial(self._start_copy, environment))
            dropped.result()
        wait_for_system(target, environment)

    def _prepare_target(self, target: Containers) -> None:
        """Create the Incus project and network, and remove any containers that a killed command left."""
        target.ensure_project(outbound=self._settings.outbound)
        target.remove_containers()

    def _start_copy(self, environment: BranchEnvironment, name: str) -> None:
        containers = Containers(environment)
        write_host_files(containers, environment, name, self._settings.outbound)
        containers.start_one(name)

    def redeploy(self, environment: BranchEnvironment, log: Log) -> None:
        """Deploy an environment's active release again."""
        with open_project(Source.built(environment.release), environment, log) as opened:
            self.deploy(environment, opened, opened.release(as_environment(environment), BuildSettings(), log), log)

    def deploy(self, environment: BranchEnvironment, opened: CheckedProject, release: Release, log: Log) -> None:
        """Deploy a release to the containers, and update the router."""
        Containers(environment).limit_disks(disk_quotas(opened))
        self._members.ensure_quotas(environment.member, log)
        variables = {name: item.value for name, item in variables_of(self._registry.lineage(environment)).items()}
        with self._release_cache.pinned(environment, [release.name]):
            BranchDeployer(environment, Containers(environment), self._release_cache, log).apply(
                release, compose_for_branch(environment, opened, release, variables)
            )
            environment.release, environment.application, environment.used = (
                release.name,
                release.application,
                time.time(),
            )
        self._idle_controller.update_router()

    def remove_containers(self, environment: BranchEnvironment) -> None:
        """Remove an environment's containers, network and replica.

        An unreachable machine is skipped. ``trivet grid restore`` cleans it up when it is back.
        """
        self.remove_from(environment, environment.member)
        if environment.replica is not None:
            self.remove_from(environment, environment.replica)
            environment.replica = None

    def remove_from(self, environment: BranchEnvironment, member: str) -> None:
        """Remove an environment from one machine, if that machine is reachable."""
        if self._members.is_reachable(member):
            Containers(on_member := replace(environment, member=member)).remove()
            self._members.remove_network(on_member)
