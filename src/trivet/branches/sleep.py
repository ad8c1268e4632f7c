# SPDX-License-Identifier: GPL-3.0-or-later
"""Pause and resume branch environments. They are paused when idle, or when memory is short."""

from __future__ import annotations

import time
from collections.abc import Iterable

from trivet.branches import crons, images, isolation, memory, router
from trivet.branches.containers import Containers, Limits, running_projects
from trivet.branches.deploy import (
    Say,
    wait_for_system,
)
from trivet.branches.grid_hosts import Members
from trivet.branches.state import (
    ACTIVE,
    WAIT_SECONDS,
    BranchEnvironment,
    Registry,
)
from trivet.containers import machine
from trivet.containers.locks import in_turn
from trivet.errors import ChangeHalted, InputError, TrivetError
from trivet.model.grid import FIRST
from trivet.model.labels import label

APPLICATION_LIMITS = Limits(1024)


def memory_of(services: Iterable[str]) -> int:
    """Return an environment's total memory limit in MiB, given its service types."""
    return APPLICATION_LIMITS.memory_mib + sum(images.KINDS[kind].limits.memory_mib for kind in services)


def _needs(environment: BranchEnvironment) -> int:
    return memory.needed_mib(memory_of(environment.services.values()))


class IdleController:
    """Pauses and resumes environments, and keeps the router up to date."""

    def __init__(self, registry: Registry, members: Members) -> None:
        self._registry, self._members = registry, members
        self.memory = memory.Memory(registry, members, lambda item: self.rest(item, seconds=0.0), _needs)

    def active(self, project: str, branch: str) -> BranchEnvironment:
        """Return an environment, or raise ``TrivetError`` if it is not active or its machine is unreachable."""
        environment = self._registry.get(project, branch)
        if environment.state != ACTIVE:
            raise InputError(
                f"{branch} is not active: its state is {label(environment.state)}",
                f"trivet environment push DIR {branch}",
            )
        self._members.need(environment)
        return environment

    def have_memory(self, found: BranchEnvironment, say: Say) -> None:
        """Free enough memory to resume an environment, if it is paused."""
        if found.asleep:
            self.memory.free(found.member, _needs(found), say, found.id)

    def awake(self, found: BranchEnvironment, *, used: bool = True) -> None:
        """Start an environment's containers. The caller must hold its lock."""
        containers = Containers(found)
        self._members.ready(found)
        if containers.start():
            wait_for_system(containers, found)
        found.asleep, found.used = False, time.time() if used else found.used
        self._registry.save(found)
        self.lead()

    def lead(self) -> None:
        """Update the router's maps under a lock, so that an older state cannot overwrite a newer one."""
        with in_turn(self._registry.directory / "router", lambda: None):
            router.lead(self._registry.list())

    def wake(self, project: str, branch: str) -> BranchEnvironment:
        """Lock an environment, and start its stopped containers."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.turn(project, branch):
            environment = self.active(project, branch)
            self.have_memory(environment, lambda line: None)
            self.awake(environment)
            return environment

    def wake_for_crons(self, project: str, branch: str) -> None:
        """Resume a paused environment to run its cron jobs. This does not count as use, so it is soon paused again."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.turn(project, branch):
            environment = self.active(project, branch)
            if environment.asleep:
                self.have_memory(environment, lambda line: None)
                self.awake(environment, used=False)

    def wake_all(self, say: Say) -> list[BranchEnvironment]:
        """Start every unpaused environment after a reboot, and return those that were started.

        Environments that do not fit in memory are paused.

        Raises:
            TrivetError: An environment failed to start. The others are still started.
        """
        machine.prepare(say, isolation.PACKAGES)
        resumed, problems = [], []
        unpaused = [item for item in self._registry.list() if item.state == ACTIVE and not item.asleep]
        local = [item for item in unpaused if item.member == FIRST]
        fit = {item.id for item in memory.fitting(local, self._members.memory(FIRST)[0], _needs)}
        for item in unpaused:
            if item.member == FIRST and item.id not in fit:
                self._let_sleep(item)
                say(f"paused {item.branch}: not enough memory")
                continue
            try:
                resumed.append(self.wake(item.project, item.branch))
            except TrivetError as error:
                problems.append(f"{item.branch}: {error.message}")
            else:
                say(f"resumed {item.branch}")
        if problems:
            raise ChangeHalted("; ".join(problems), "trivet environment list")
        return resumed

    def stopped(self) -> list[BranchEnvironment]:
        """Return the environments on other machines that should be running but are not, as after a reboot."""
        unpaused = [item for item in self._registry.list() if item.state == ACTIVE and not item.asleep and item.member]
        reachable = {item.member for item in unpaused} - self._members.lost(unpaused)
        running = {member: running_projects(member) for member in reachable}
        return [item for item in unpaused if item.incus_project not in running.get(item.member, {item.incus_project})]

    def sleep(self, project: str, branch: str) -> BranchEnvironment:
        """Stop an environment's containers, keeping their data."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.turn(project, branch):
            environment = self.active(project, branch)
            self._stop(
                environment,
                environment.next_cron if environment.asleep else crons.schedule(Containers(environment)).next,
            )
            return environment

    def _let_sleep(self, item: BranchEnvironment) -> None:
        """Mark a stopped environment as paused, with its cron jobs due immediately."""
        with self._registry.turn(item.project, item.branch):
            environment = self.active(item.project, item.branch)
            environment.asleep, environment.next_cron = True, time.time()
            self._registry.save(environment)
            self.lead()

    def rest(self, idle: BranchEnvironment, seconds: float = WAIT_SECONDS) -> bool:
        """Pause an idle environment unless a cron job is due or running, and return whether it was paused.

        Args:
            idle: Its state when it was found idle. If it has been used since, it keeps running.
            seconds: How long to wait for its lock.
        """
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.turn(idle.project, idle.branch, seconds):
            environment = self.active(idle.project, idle.branch)
            if environment.used != idle.used or (schedule := crons.paused(Containers(environment))) is None:
                return False
            self._stop(environment, schedule.next)
            return True

    def _stop(self, found: BranchEnvironment, next_cron: float) -> None:
        found.asleep, found.used, found.next_cron = True, 0.0, next_cron
        self._registry.save(found)
        self.lead()
        router.forget(found.host)
        Containers(found).stop()
