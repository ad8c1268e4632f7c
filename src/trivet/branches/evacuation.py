# SPDX-License-Identifier: GPL-3.0-or-later
"""Move environments between grid machines, for maintenance or after a machine fails."""

from __future__ import annotations

import time
from dataclasses import replace

from trivet.branches.containers import REPLICA_PREFIX, Containers, remove_orphans
from trivet.branches.deploy import Log, mounted_releases
from trivet.branches.idle_controller import memory_limit_mib
from trivet.branches.lifecycle import Integration
from trivet.branches.state import ACTIVE, BranchEnvironment
from trivet.errors import ChangeHalted, InputError
from trivet.model.grid import choose_machine
from trivet.text import format_time


class Evacuation(Integration):
    def environments_on(self, member: str) -> list[BranchEnvironment]:
        """Return the active environments on a machine."""
        return [item for item in self.registry.list() if item.state == ACTIVE and item.member == member]

    def replicate(self, item: BranchEnvironment, log: Log) -> None:
        """Replicate an environment's data to another machine incrementally.

        Raises:
            InputError: No other machine is reachable.
        """
        with self.idle_controller.lock_active(item.project, item.branch) as environment:
            self._replicate_to(environment, self._choose_target(environment), log)

    def _choose_target(self, environment: BranchEnvironment) -> str:
        """Choose another machine for an environment, preferring the one with its replica if it has enough memory."""
        others = [seen for seen in self.members.statuses() if seen.member != environment.member]
        return choose_machine(others, memory_limit_mib(environment.services.values()), environment.replica)

    def _replicate_to(self, environment: BranchEnvironment, member: str, log: Log) -> None:
        if environment.replica != member:
            if environment.replica is not None:
                self._provisioner.remove_from(environment, environment.replica)
            environment.replica, environment.replicated, environment.replicated_releases = member, 0.0, []
        source, copy = Containers(environment), Containers(replace(environment, member=member))
        releases = {environment.release, *mounted_releases(source), *environment.snapshots.values()}
        self._release_cache.unpack_for_replica(environment, releases)
        copy.ensure_project(outbound=self.settings.outbound, routed=False)
        timestamp = int(time.time())
        seconds = source.snapshot(f"{REPLICA_PREFIX}{timestamp}")
        copy.pull_from(environment.member)
        # Keep the newest snapshot as the base for the next incremental copy.
        for name in source.replicas()[:-1]:
            source.drop_snapshot(name)
        environment.replicated, environment.replicated_releases = timestamp, sorted(releases)
        self.registry.save(environment)
        log(f"{environment.branch}: replicated to {self._display_name(member)}; frozen for {seconds:.1f} s")

    def _display_name(self, member: str) -> str:
        return self.settings.machines.display_name(member)

    def relocate(self, item: BranchEnvironment, log: Log) -> None:
        """Move an environment to another machine. If its own machine is unreachable, recover it from its replica.

        Raises:
            ChangeHalted: Its machine is unreachable, and it has no usable replica.
        """
        action = self._move if self.members.is_reachable(item.member) else self._recover
        with self.registry.lock(item.project, item.branch):
            environment = self.registry.get(item.project, item.branch)
            if environment.state == ACTIVE and environment.member == item.member:
                action(environment, log)

    def _move(self, environment: BranchEnvironment, log: Log) -> None:
        source, member = environment.member, self._choose_target(environment)
        self._replicate_to(environment, member, log)
        target = Containers(moved := _assigned_to(environment, member))
        log(f"moving {environment.branch} from {self._display_name(source)} to {self._display_name(member)}")
        started = time.monotonic()
        try:
            Containers(environment).stop()
            target.pull_from(source)
            target.ensure_project(outbound=self.settings.outbound)
        except BaseException:
            if not environment.asleep:
                self.idle_controller.start_containers(environment, used=False)
            raise
        self.registry.save(moved)
        self._provisioner.remove_from(environment, source)
        self.members.ensure_quotas(moved.member, print)
        if not moved.asleep:
            self.idle_controller.start_containers(moved, used=False)
        self._release_cache.prune_everywhere()
        log(f"moved {environment.branch}; it was stopped for {time.monotonic() - started:.0f} s")

    def _recover(self, environment: BranchEnvironment, log: Log) -> None:
        if (
            environment.replica is None
            or not environment.replicated
            or not self.members.is_reachable(environment.replica)
        ):
            raise ChangeHalted(
                f"{environment.branch}: no replica is available; it will be back when {environment.member} recovers"
            )
        containers = Containers(moved := _assigned_to(environment, environment.replica))
        containers.ensure_project(outbound=self.settings.outbound)
        newest = containers.replicas()[-1]
        when = format_time(int(newest.removeprefix(REPLICA_PREFIX)))
        log(
            f"starting {environment.branch} on {self._display_name(moved.member)} with data from {when}; "
            "later changes are lost"
        )
        self.registry.save(moved)
        self._restore(moved, newest, log)

    def evacuate(self, name: str) -> list[BranchEnvironment]:
        """Stop placing environments on a machine, and return those that :meth:`relocate` must move off it."""
        # A machine that was removed from the inventory may still have environments.
        member = name if self.environments_on(name) else self.settings.machines.resolve_name(name)
        if member in self.settings.machines.all:
            if not self.settings.machines.others:
                raise InputError(f"{name} is the only grid machine", "add a machine to the group trivet_grid")
            self.members.set_evacuated(member, evacuated=True)
        return self.environments_on(member)

    def readmit(self, name: str) -> None:
        """Remove stale environments from an evacuated machine, and allow new ones on it again.

        Raises:
            ChangeHalted: The machine is unreachable, or an environment's state file is unreadable.
        """
        member = self.settings.machines.resolve_name(name)
        for path, reason in self.registry.damaged().items():
            raise ChangeHalted(
                f"{name} may hold data of an environment with an unreadable state file: {reason}", f"less {path}"
            )
        if not self.members.is_reachable(member):
            raise ChangeHalted(f"{name} is unreachable", f"ping {self.settings.machines.others[member]}")
        if member:
            remove_orphans(member, [item for item in self.registry.list() if member in (item.member, item.replica)])
        self.members.set_evacuated(member, evacuated=False)


def _assigned_to(environment: BranchEnvironment, member: str) -> BranchEnvironment:
    """Return a copy of an environment's state that is assigned to another machine and has no replica."""
    return replace(environment, member=member, replica=None, replicated=0.0, replicated_releases=[])
