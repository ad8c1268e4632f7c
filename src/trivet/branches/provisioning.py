# SPDX-License-Identifier: GPL-3.0-or-later
"""Place, create, copy, deploy to and remove the containers of a branch environment."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from trivet.branches import images
from trivet.branches.containers import APPLICATION, Containers
from trivet.branches.deploy import (
    BranchDeployer,
    Log,
    as_environment,
    container_numbers,
    disk_quotas,
    mounted_releases,
    open_project,
    redis_settings,
    service_endpoint,
    wait_for_system,
    write_host_files,
)
from trivet.branches.grid_hosts import GridHosts
from trivet.branches.idle_controller import IdleController, memory_limit_mib
from trivet.branches.release_cache import ReleaseCache
from trivet.branches.settings import Settings
from trivet.branches.state import ACTIVE, APPLICATION_NUMBER, INACTIVE, BranchEnvironment, Registry
from trivet.branches.variables import variables_of
from trivet.branches.versions import database_origin, select_versions
from trivet.changes.deploy.compose import compose
from trivet.changes.deploy.source import CheckedProject, Source
from trivet.errors import InputError
from trivet.model.grid import FIRST, choose_machine
from trivet.release.build import BuildSettings, Release


@dataclass(frozen=True, slots=True)
class Provisioner:
    """The steps that ``Integration`` operations are built from. The caller must hold the environment's lock."""

    settings: Settings
    registry: Registry
    members: GridHosts
    idle_controller: IdleController
    release_cache: ReleaseCache
    inherited: Callable[[str], Mapping[str, Any]]

    def check_active_limit(self, project: str, branch: str) -> None:
        """Raise ``InputError`` if a project is at its limit of active environments, counting those being created."""
        others = [item for item in self.registry.list(project) if item.branch != branch]
        active = [item.branch for item in others if item.state != INACTIVE]
        if len(active) >= self.settings.most_active:
            raise InputError(
                f"{project} has {len(active)} active environments, and the limit is {self.settings.most_active}: "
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
        """
        machines = self.settings.machines
        chosen = choose_machine(self.members.statuses(), needed_mib, preferred) if machines.others else FIRST
        if preferred not in (None, chosen):
            log(
                f"{machines.display_name(preferred)} has no capacity for another environment; "
                f"using {machines.display_name(chosen)}"
            )
        self.idle_controller.free_memory(chosen, needed_mib, log, own_id)
        return chosen

    @contextmanager
    def creating(
        self, project: str, branch: str, origin: BranchEnvironment | None, member: str
    ) -> Iterator[BranchEnvironment]:
        """Register a new environment, and mark it active on success. On failure, remove it or leave it inactive."""
        before = self.registry.find(project, branch)
        if before is not None:
            self.remove_containers(before)
        inherited = dict(self.inherited(project))
        check = partial(self.check_active_limit, project, branch)
        environment = self.registry.new(project, branch, self.settings.domain, origin, check, member)
        environment.inherited = inherited
        if before is not None:
            environment.parent = environment.parent or before.parent
            environment.variables, environment.sensitive = before.variables, before.sensitive
            self.registry.save(environment)
        try:
            yield environment
        except BaseException:
            self.remove_containers(environment)
            if before is not None and before.state == INACTIVE:
                before.index = environment.index
                self.registry.save(before)
            else:
                self.registry.remove(environment)
                self.release_cache.prune_everywhere()
            self.idle_controller.update_router()
            raise
        environment.state = ACTIVE
        self.registry.save(environment)

    def create_containers(self, environment: BranchEnvironment, opened: CheckedProject, log: Log) -> None:
        """Create and start a project's containers, without data."""
        containers = Containers(environment)
        self.members.prepare_network(environment)
        containers.ensure_project(outbound=self.settings.outbound)
        environment.services = {service.id: service.type for service in opened.project.services}
        select_versions(environment, opened.application)
        self.registry.save(environment)
        log(f"Creating environment {environment.branch}: {', '.join([APPLICATION, *environment.services])}")
        with ThreadPoolExecutor(max_workers=4) as pool:
            services = pool.map(lambda name: self._create_service(environment, name, log), environment.services)
            application = images.ensure_application(
                environment.debian_release, environment.member, lambda line: log(f"  {line}")
            )
            containers.copy_template(application, APPLICATION, APPLICATION_NUMBER, images.APPLICATION_MEMORY_MIB, "")
            list(services)
        self._write_host_files(environment)
        containers.start()
        wait_for_system(environment)

    def _create_service(self, environment: BranchEnvironment, name: str, log: Log) -> None:
        containers, kind = Containers(environment), environment.services[name]
        image = images.IMAGES_BY_TYPE[kind]
        number = container_numbers(environment)[name]
        release, sources = (
            database_origin(environment) if image is images.DATABASE else (environment.debian_release, ())
        )
        template = images.ensure_service(image, release, environment.member, lambda line: log(f"  {line}"), sources)
        containers.copy_template(template, name, number, image.memory_mib, images.SERVICE_SCRIPT)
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
            self.registry.save(environment)
            self._create_service(environment, name, log)
        self._write_host_files(environment)

    def _write_host_files(self, environment: BranchEnvironment) -> None:
        write = partial(write_host_files, environment, self.settings.outbound)
        Containers.run_parallel(container_numbers(environment), write)

    def copy(self, origin: BranchEnvironment, environment: BranchEnvironment, log: Log) -> None:
        source, target = Containers(origin), Containers(environment)
        self.members.prepare_network(environment)
        environment.services = dict(origin.services)
        environment.release, environment.application = origin.release, origin.application
        environment.debian, environment.database_series = origin.debian, origin.database_series
        # The copied release may need a source that the inventory no longer has.
        environment.inherited = {**origin.inherited, **environment.inherited}
        self.registry.save(environment)
        log(f"Copying the data of {origin.branch}")
        if environment.member != origin.member:
            self.release_cache.ensure_unpacked(mounted_releases(source), environment.member)
        numbers = container_numbers(environment)

        def prepare() -> None:
            target.ensure_project(outbound=self.settings.outbound)
            # A killed command may have left containers.
            target.remove_containers()

        def start(name: str) -> None:
            write_host_files(environment, self.settings.outbound, name)
            target.start_one(name)

        with ThreadPoolExecutor(max_workers=1) as pool:
            prepared = pool.submit(prepare)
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
            target.run_parallel(numbers, start)
            dropped.result()
        wait_for_system(environment)

    def redeploy(self, environment: BranchEnvironment, log: Log) -> None:
        with open_project(Source.built(environment.release), environment, log) as opened:
            self.deploy(environment, opened, opened.release(BuildSettings(), log), log)

    def deploy(self, environment: BranchEnvironment, opened: CheckedProject, release: Release, log: Log) -> None:
        """Deploy a release to the containers, and update the router."""
        Containers(environment).limit_disks(disk_quotas(opened))
        self.members.ensure_quotas(environment.member, log)
        variables = {name: item.value for name, item in variables_of(self.registry.lineage(environment)).items()}
        with self.release_cache.pinned(environment, [release.name]):
            target, directory = as_environment(environment), opened.tree.directory
            config = compose(
                target, opened.project, opened.application, release, directory, variables, service_endpoint
            )
            BranchDeployer(environment, self.release_cache, log).apply(release, config)
            environment.release, environment.application = release.name, release.application
            environment.used = time.time()
        self.idle_controller.update_router()

    def remove_containers(self, environment: BranchEnvironment) -> None:
        """Remove an environment's containers, network and replica.

        An unreachable machine is skipped. ``trivet grid restore`` cleans it up when it is back.
        """
        self.remove_from(environment, environment.member)
        if environment.replica is not None:
            self.remove_from(environment, environment.replica)
            environment.replica = None

    def remove_from(self, environment: BranchEnvironment, member: str) -> None:
        if self.members.is_reachable(member):
            Containers(on_member := replace(environment, member=member)).remove()
            self.members.remove_network(on_member)
