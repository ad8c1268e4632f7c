# SPDX-License-Identifier: GPL-3.0-or-later
"""Pause and resume branch environments. They are paused when idle, or when memory is short."""

from __future__ import annotations

import json
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from trivet.branches import images, memory, router
from trivet.branches.containers import APPLICATION, Containers, running_projects
from trivet.branches.deploy import Log, wait_for_system
from trivet.branches.grid_hosts import GridHosts
from trivet.branches.host import prepare_machine
from trivet.branches.state import ACTIVE, LOCK_TIMEOUT_SECONDS, BranchEnvironment, Registry
from trivet.containers.locks import fifo_lock
from trivet.errors import ChangeHalted, GridError, InputError, TrivetError
from trivet.model.grid import FIRST
from trivet.model.labels import label

CRON_PAUSE_SECONDS = 20.0
"""Long enough to stop the cron scheduler after the last check."""
CRON = ("trivet-agent", "cron")


@dataclass(frozen=True, slots=True)
class Schedule:
    """The pending cron jobs of an application.

    Attributes:
        due: Names of the jobs that are due or running.
        next: When the next job is due, in epoch seconds; 0 for never.
    """

    due: tuple[str, ...] = ()
    next: float = 0.0


def memory_limit_mib(services: Iterable[str]) -> int:
    """Return an environment's total memory limit in MiB, given its service types."""
    return images.APPLICATION_MEMORY_MIB + sum(images.IMAGES_BY_TYPE[kind].memory_mib for kind in services)


def _estimated_mib(environment: BranchEnvironment) -> int:
    return memory.needed_mib(memory_limit_mib(environment.services.values()))


class IdleController:
    """Pauses and resumes environments, and keeps the router up to date."""

    def __init__(self, registry: Registry, members: GridHosts) -> None:
        self._registry, self._members = registry, members

    @contextmanager
    def lock_active(
        self, project: str, branch: str, seconds: float = LOCK_TIMEOUT_SECONDS
    ) -> Iterator[BranchEnvironment]:
        """Lock and yield an environment. Raise ``TrivetError`` if it is not active or its machine is unreachable."""
        with self._registry.lock(project, branch, seconds):
            environment = self._registry.get(project, branch)
            if environment.state != ACTIVE:
                raise InputError(
                    f"{branch} is not active: its state is {label(environment.state)}",
                    f"trivet environment push DIR {branch}",
                )
            self._members.require_reachable(environment)
            yield environment

    def free_memory(self, member: str, limit_mib: int, log: Log, own_id: str) -> None:
        """Pause idle environments until one with a memory limit of ``limit_mib`` fits on a machine.

        The check is skipped if no other environment runs there, or if the machine's memory is unknown.

        Args:
            own_id: ID of the environment that needs the memory. It is not counted, even if a killed command left it.

        Raises:
            InputError: Memory is still short, and all running environments are in use.
        """
        needed = memory.needed_mib(limit_mib)
        tried: set[str] = set()
        while running := [item for item in memory.running_on(self._registry.list(), member) if item.id != own_id]:
            total, available = self._members.memory(member)
            left = memory.free_mib(total, available, running, _estimated_mib)
            if left >= needed or not total:
                return
            idle = memory.idle_first(running, router.asked_ago(), time.time())
            item = next((item for item in idle if item.id not in tried), None)
            if item is None:
                names = [f"{item.project}:{item.branch}" for item in running]
                raise InputError(
                    f"{self._members.machines.display_name(member)} has {max(0, left)} MiB of memory left "
                    f"for environments, but this one needs {needed} MiB; running and in use: {', '.join(names)}",
                    f"trivet environment pause {names[0]}",
                )
            tried.add(item.id)
            with suppress(TrivetError):
                if self.rest(item, seconds=0.0):
                    log(f"paused {item.branch} to free memory")

    def ensure_memory(self, environment: BranchEnvironment, log: Log) -> None:
        """Free enough memory to resume an environment, if it is paused."""
        if environment.asleep:
            self.free_memory(environment.member, memory_limit_mib(environment.services.values()), log, environment.id)

    def start_containers(self, environment: BranchEnvironment, *, used: bool = True) -> None:
        """Start an environment's containers. The caller must hold its lock."""
        self._members.prepare_network(environment)
        if Containers(environment).start():
            wait_for_system(environment)
        environment.asleep, environment.used = False, time.time() if used else environment.used
        self._registry.save(environment)
        self.update_router()

    def update_router(self) -> None:
        """Update the router's maps under a lock, so that an older state cannot overwrite a newer one."""
        with fifo_lock(self._registry.directory / "router", lambda: None):
            router.update_maps(self._registry.list())

    def resume(self, project: str, branch: str) -> BranchEnvironment:
        prepare_machine()
        with self.lock_active(project, branch) as environment:
            self.ensure_memory(environment, lambda line: None)
            self.start_containers(environment)
            return environment

    def resume_for_crons(self, project: str, branch: str) -> None:
        """Resume a paused environment to run its cron jobs. This does not count as use, so it is soon paused again."""
        prepare_machine()
        with self.lock_active(project, branch) as environment:
            if environment.asleep:
                self.ensure_memory(environment, lambda line: None)
                self.start_containers(environment, used=False)

    def resume_all(self, log: Log) -> list[BranchEnvironment]:
        """Start every unpaused environment after a reboot, and return those that were started.

        Environments that do not fit in memory are paused.

        Raises:
            TrivetError: An environment failed to start. The others are still started.
        """
        prepare_machine(log)
        resumed, problems = [], []
        unpaused = [item for item in self._registry.list() if item.state == ACTIVE and not item.asleep]
        local = [item for item in unpaused if item.member == FIRST]
        fit = {item.id for item in memory.fitting_in_memory(local, self._members.memory(FIRST)[0], _estimated_mib)}
        for item in unpaused:
            if item.member == FIRST and item.id not in fit:
                with self.lock_active(item.project, item.branch) as environment:
                    # Its containers are already stopped, and its cron jobs are due immediately.
                    environment.asleep, environment.next_cron = True, time.time()
                    self._registry.save(environment)
                    self.update_router()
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
        prepare_machine()
        with self.lock_active(project, branch) as environment:
            next_cron = environment.next_cron if environment.asleep else _read_schedule(Containers(environment)).next
            self._stop(environment, next_cron)
            return environment

    def rest(self, idle: BranchEnvironment, seconds: float = LOCK_TIMEOUT_SECONDS) -> bool:
        """Pause an idle environment unless a cron job is due or running, and return whether it was paused.

        Args:
            idle: Its state when it was found idle. If it has been used since, it keeps running.
            seconds: How long to wait for its lock.
        """
        prepare_machine()
        with self.lock_active(idle.project, idle.branch, seconds) as environment:
            if environment.used != idle.used or (schedule := _pause_cron(Containers(environment))) is None:
                return False
            self._stop(environment, schedule.next)
            return True

    def _stop(self, environment: BranchEnvironment, next_cron: float) -> None:
        environment.asleep, environment.used, environment.next_cron = True, 0.0, next_cron
        self._registry.save(environment)
        self.update_router()
        router.forget(environment.host)
        Containers(environment).stop()


def _read_schedule(containers: Containers) -> Schedule:
    """Return the cron schedule of a running environment, or an empty one if its agent does not respond."""
    try:
        listing = json.loads(containers.run_command(APPLICATION, [*CRON, "list"]))
    except (GridError, ValueError):
        return Schedule()
    next_times = [item["next"] for item in listing["crons"] if item["next"]]
    # Agents from earlier Trivet versions do not report "due".
    return Schedule(tuple(listing.get("due", ())), min(next_times, default=0))


def _pause_cron(containers: Containers) -> Schedule | None:
    """Pause cron briefly so that the environment can be stopped. Return None if a job is running or due."""
    if _read_schedule(containers).due:
        return None
    containers.run_command(APPLICATION, [*CRON, "pause", "--owner", "sleep", "--expires", str(CRON_PAUSE_SECONDS)])
    current = _read_schedule(containers)
    if current.due:
        containers.run_command(APPLICATION, [*CRON, "resume"])
        return None
    return current
