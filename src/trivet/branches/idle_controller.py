# SPDX-License-Identifier: GPL-3.0-or-later
"""Pause and resume branch environments. They are paused when idle, or when memory is short."""

from __future__ import annotations

import time
from collections.abc import Iterable

from trivet.branches import crons, images, isolation, memory, router
from trivet.branches.containers import Containers, Limits, running_projects
from trivet.branches.deploy import (
    Log,
    wait_for_system,
)
from trivet.branches.grid_hosts import GridHosts
from trivet.branches.state import (
    ACTIVE,
    LOCK_TIMEOUT_SECONDS,
    BranchEnvironment,
    Registry,
)
from trivet.containers import machine
from trivet.containers.locks import fifo_lock
from trivet.errors import ChangeHalted, InputError, TrivetError
from trivet.model.grid import FIRST
from trivet.model.labels import label

APPLICATION_LIMITS = Limits(1024)


def memory_limit_mib(services: Iterable[str]) -> int:
    """Return an environment's total memory limit in MiB, given its service types."""
    return APPLICATION_LIMITS.memory_mib + sum(images.IMAGES_BY_TYPE[kind].limits.memory_mib for kind in services)


def _estimated_mib(environment: BranchEnvironment) -> int:
    return memory.needed_mib(memory_limit_mib(environment.services.values()))


class IdleController:
    """Pauses and resumes environments, and keeps the router up to date."""

    def __init__(self, registry: Registry, members: GridHosts) -> None:
        self._registry, self._members = registry, members
        self.memory = memory.MemoryManager(registry, members, lambda item: self.rest(item, seconds=0.0), _estimated_mib)

    def get_active(self, project: str, branch: str) -> BranchEnvironment:
        """Return an environment, or raise ``TrivetError`` if it is not active or its machine is unreachable."""
        environment = self._registry.get(project, branch)
        if environment.state != ACTIVE:
            raise InputError(
                f"{branch} is not active: its state is {label(environment.state)}",
                f"trivet environment push DIR {branch}",
            )
        self._members.require_reachable(environment)
        return environment

    def ensure_memory(self, environment: BranchEnvironment, log: Log) -> None:
        """Free enough memory to resume an environment, if it is paused."""
        if environment.asleep:
            self.memory.free(environment.member, _estimated_mib(environment), log, environment.id)

    def start_containers(self, environment: BranchEnvironment, *, used: bool = True) -> None:
        """Start an environment's containers. The caller must hold its lock."""
        containers = Containers(environment)
        self._members.prepare_network(environment)
        if containers.start():
            wait_for_system(containers, environment)
        environment.asleep, environment.used = False, time.time() if used else environment.used
        self._registry.save(environment)
        self.update_router()

    def update_router(self) -> None:
        """Update the router's maps under a lock, so that an older state cannot overwrite a newer one."""
        with fifo_lock(self._registry.directory / "router", lambda: None):
            router.update_maps(self._registry.list())

    def resume(self, project: str, branch: str) -> BranchEnvironment:
        """Lock an environment, and start its stopped containers."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.lock(project, branch):
            environment = self.get_active(project, branch)
            self.ensure_memory(environment, lambda line: None)
            self.start_containers(environment)
            return environment

    def resume_for_crons(self, project: str, branch: str) -> None:
        """Resume a paused environment to run its cron jobs. This does not count as use, so it is soon paused again."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.lock(project, branch):
            environment = self.get_active(project, branch)
            if environment.asleep:
                self.ensure_memory(environment, lambda line: None)
                self.start_containers(environment, used=False)

    def resume_all(self, log: Log) -> list[BranchEnvironment]:
        """Start every unpaused environment after a reboot, and return those that were started.

        Environments that do not fit in memory are paused.

        Raises:
            TrivetError: An environment failed to start. The others are still started.
        """
        machine.prepare(log, isolation.PACKAGES)
        resumed, problems = [], []
        unpaused = [item for item in self._registry.list() if item.state == ACTIVE and not item.asleep]
        local = [item for item in unpaused if item.member == FIRST]
        fit = {item.id for item in memory.fitting_in_memory(local, self._members.memory(FIRST)[0], _estimated_mib)}
        for item in unpaused:
            if item.member == FIRST and item.id not in fit:
                self._mark_paused(item)
                log(f"paused {item.branch}: not enough memory")
                continue
            try:
                resumed.append(self.resume(item.project, item.branch))
            except TrivetError as error:
                problems.append(f"{item.branch}: {error.message}")
            else:
                log(f"resumed {item.branch}")
        if problems:
            raise ChangeHalted("; ".join(problems), "trivet environment list")
        return resumed

    def stopped(self) -> list[BranchEnvironment]:
        """Return the environments on other machines that should be running but are not, as after a reboot."""
        unpaused = [item for item in self._registry.list() if item.state == ACTIVE and not item.asleep and item.member]
        reachable = {item.member for item in unpaused} - self._members.unreachable(unpaused)
        running = {member: running_projects(member) for member in reachable}
        return [item for item in unpaused if item.incus_project not in running.get(item.member, {item.incus_project})]

    def pause(self, project: str, branch: str) -> BranchEnvironment:
        """Stop an environment's containers, keeping their data."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.lock(project, branch):
            environment = self.get_active(project, branch)
            self._stop(
                environment,
                environment.next_cron if environment.asleep else crons.read_schedule(Containers(environment)).next,
            )
            return environment

    def _mark_paused(self, item: BranchEnvironment) -> None:
        """Mark a stopped environment as paused, with its cron jobs due immediately."""
        with self._registry.lock(item.project, item.branch):
            environment = self.get_active(item.project, item.branch)
            environment.asleep, environment.next_cron = True, time.time()
            self._registry.save(environment)
            self.update_router()

    def rest(self, idle: BranchEnvironment, seconds: float = LOCK_TIMEOUT_SECONDS) -> bool:
        """Pause an idle environment unless a cron job is due or running, and return whether it was paused.

        Args:
            idle: Its state when it was found idle. If it has been used since, it keeps running.
            seconds: How long to wait for its lock.
        """
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.lock(idle.project, idle.branch, seconds):
            environment = self.get_active(idle.project, idle.branch)
            if environment.used != idle.used or (schedule := crons.pause_if_idle(Containers(environment))) is None:
                return False
            self._stop(environment, schedule.next)
            return True

    def _stop(self, environment: BranchEnvironment, next_cron: float) -> None:
        environment.asleep, environment.used, environment.next_cron = True, 0.0, next_cron
        self._registry.save(environment)
        self.update_router()
        router.forget(environment.host)
        Containers(environment).stop()
