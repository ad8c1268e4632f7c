# SPDX-License-Identifier: GPL-3.0-or-later
"""Which branch environments run: they sleep when nobody uses them, or when memory is short."""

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

APPLICATION_LIMITS = Limits(1024)


def memory_of(services: Iterable[str]) -> int:
    """MiB of memory that an environment may use, by the types of its services."""
    return APPLICATION_LIMITS.memory_mib + sum(images.KINDS[kind].limits.memory_mib for kind in services)


def _needs(environment: BranchEnvironment) -> int:
    return memory.needed_mib(memory_of(environment.services.values()))


class IdleController:
    """Wakes environments and puts them to sleep, and tells the router.

    Attributes:
        memory: makes room for another one.
    """

    def __init__(self, registry: Registry, members: Members) -> None:
        self._registry, self._members = registry, members
        self.memory = memory.Memory(registry, members, lambda item: self.rest(item, seconds=0.0), _needs)

    def active(self, project: str, branch: str) -> BranchEnvironment:
        """An environment that has containers, on a machine that answers.

        Raises:
            TrivetError: it is none.
        """
        found = self._registry.get(project, branch)
        if found.state != ACTIVE:
            raise InputError(f"{branch} is {found.state}", f"trivet environment push DIR {branch}")
        self._members.need(found)
        return found

    def have_memory(self, found: BranchEnvironment, say: Say) -> None:
        """Have memory for an environment that sleeps.

        Raises:
            InputError: all that are awake on its machine are in use.
        """
        if found.asleep:
            self.memory.free(found.member, _needs(found), say, found.id)

    def awake(self, found: BranchEnvironment, *, used: bool = True) -> None:
        """Have the containers of an environment run. The caller has its turn."""
        containers = Containers(found)
        self._members.ready(found)
        if containers.start():
            wait_for_system(containers, found)
        found.asleep, found.used = False, time.time() if used else found.used
        self._registry.save(found)
        self.lead()

    def lead(self) -> None:
        """Have the router know the environments as they are; one at a time, so that no older word comes last."""
        with in_turn(self._registry.directory / "router", lambda: None):
            router.lead(self._registry.list())

    def wake(self, project: str, branch: str) -> BranchEnvironment:
        """Start the containers of an environment that do not run."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.turn(project, branch):
            found = self.active(project, branch)
            self.have_memory(found, lambda line: None)
            self.awake(found)
            return found

    def wake_for_crons(self, project: str, branch: str) -> None:
        """Start an environment that sleeps, to run its crons; nobody uses it by that, so that :meth:`rest` takes it."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.turn(project, branch):
            found = self.active(project, branch)
            if found.asleep:
                self.have_memory(found, lambda line: None)
                self.awake(found, used=False)

    def wake_all(self, say: Say) -> list[BranchEnvironment]:
        """Start every environment that nobody put to sleep, after a start of the machine; those that were started.

        Those that its memory is not enough for sleep.

        Raises:
            TrivetError: one does not start; the others are started first.
        """
        machine.prepare(say, isolation.PACKAGES)
        woken, problems = [], []
        wanted = [item for item in self._registry.list() if item.state == ACTIVE and not item.asleep]
        here = [item for item in wanted if item.member == FIRST]
        fit = {item.id for item in memory.fitting(here, self._members.memory(FIRST)[0], _needs)}
        for item in wanted:
            if item.member == FIRST and item.id not in fit:
                self._let_sleep(item)
                say(f"{item.branch} sleeps: there is no memory for it beside the others")
                continue
            try:
                woken.append(self.wake(item.project, item.branch))
            except TrivetError as error:
                problems.append(f"{item.branch}: {error.message}")
            else:
                say(f"{item.branch} is awake")
        if problems:
            raise ChangeHalted("; ".join(problems), "trivet environment list")
        return woken

    def stopped(self) -> list[BranchEnvironment]:
        """Environments of other machines that should be awake and are not: their machine was started anew."""
        wanted = [item for item in self._registry.list() if item.state == ACTIVE and not item.asleep and item.member]
        there = {item.member for item in wanted} - self._members.lost(wanted)
        running = {member: running_projects(member) for member in there}
        return [item for item in wanted if item.incus_project not in running.get(item.member, {item.incus_project})]

    def sleep(self, project: str, branch: str) -> BranchEnvironment:
        """Stop the containers of an environment; all that is in them stays."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.turn(project, branch):
            found = self.active(project, branch)
            self._stop(found, found.next_cron if found.asleep else crons.schedule(Containers(found)).next)
            return found

    def _let_sleep(self, item: BranchEnvironment) -> None:
        """Have an environment count as asleep that does not run; its crons are due at once."""
        with self._registry.turn(item.project, item.branch):
            found = self.active(item.project, item.branch)
            found.asleep, found.next_cron = True, time.time()
            self._registry.save(found)
            self.lead()

    def rest(self, idle: BranchEnvironment, seconds: float = WAIT_SECONDS) -> bool:
        """Have an environment sleep that nobody uses, unless its crons have something to do; whether it sleeps.

        Args:
            idle: as it was seen; one that somebody has used since then stays awake.
            seconds: to wait for others that are at it.
        """
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self._registry.turn(idle.project, idle.branch, seconds):
            found = self.active(idle.project, idle.branch)
            if found.used != idle.used or (schedule := crons.paused(Containers(found))) is None:
                return False
            self._stop(found, schedule.next)
            return True

    def _stop(self, found: BranchEnvironment, next_cron: float) -> None:
        found.asleep, found.used, found.next_cron = True, 0.0, next_cron
        self._registry.save(found)
        self.lead()
        router.forget(found.host)
        Containers(found).stop()
