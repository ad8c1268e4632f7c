# SPDX-License-Identifier: GPL-3.0-or-later
"""Move environments between grid machines, for maintenance or after a machine fails."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace

from trivet.branches.containers import REPLICA, Containers, remove_strangers
from trivet.branches.deploy import Say, releases_seen
from trivet.branches.lifecycle import Integration
from trivet.branches.sleep import memory_of
from trivet.branches.state import ACTIVE, BranchEnvironment
from trivet.errors import ChangeHalted, InputError
from trivet.model.grid import place


class Evacuation(Integration):
    """Replicates and moves branch environments in a grid of several machines."""

    def on(self, member: str) -> list[BranchEnvironment]:
        """Return the active environments on a machine."""
        return [item for item in self.registry.list() if item.state == ACTIVE and item.member == member]

    # ---------------------------------------------------------------- replication

    def replicate(self, item: BranchEnvironment, say: Say) -> None:
        """Replicate an environment's data to another machine incrementally.

        Raises:
            InputError: No other machine is reachable.
        """
        with self.registry.turn(item.project, item.branch):
            environment = self.sleeping.active(item.project, item.branch)
            self._replicated(environment, self._elsewhere(environment), say)

    def _elsewhere(self, found: BranchEnvironment) -> str:
        """Choose another machine for an environment, preferring the one with its replica if it has enough memory."""
        others = [seen for seen in self.members.seen() if seen.member != found.member]
        return place(others, memory_of(found.services.values()), found.replica)

    def _replicated(self, found: BranchEnvironment, member: str, say: Say) -> None:
        if found.replica != member:
            if found.replica is not None:
                self._making.remove_from(found, found.replica)
            found.replica, found.replicated, found.replicated_releases = member, 0.0, []
        source, copy = Containers(found), Containers(replace(found, member=member))
        releases = {found.release, *releases_seen(source), *found.snapshots.values()}
        self._code.bring_for_replica(found, releases)
        copy.ensure_project(outbound=self.settings.outbound, reached=False)
        timestamp = int(time.time())
        seconds = source.snapshot(f"{REPLICA}{timestamp}")
        copy.take(found.member)
        # Keep the newest snapshot as the base for the next incremental copy.
        for name in source.replicas()[:-1]:
            source.drop_snapshot(name)
        found.replicated, found.replicated_releases = timestamp, sorted(releases)
        self.registry.save(found)
        say(f"{found.branch}: replicated to {self._called(member)}; frozen for {seconds:.1f} s")

    def _called(self, member: str) -> str:
        return self.settings.machines.called(member)

    # ---------------------------------------------------------------- moving environments

    def leave(self, item: BranchEnvironment, say: Say) -> None:
        """Move an environment to another machine. If its own machine is unreachable, recover it from its replica.

        Raises:
            ChangeHalted: Its machine is unreachable, and it has no usable replica.
        """
        if self.members.answers(item.member):
            self._unless_moved(item, lambda environment: self._move(environment, say))
        else:
            self._unless_moved(item, lambda environment: self._recover(environment, say))

    def _unless_moved(self, item: BranchEnvironment, act: Callable[[BranchEnvironment], None]) -> None:
        with self.registry.turn(item.project, item.branch):
            environment = self.registry.get(item.project, item.branch)
            if environment.state == ACTIVE and environment.member == item.member:
                act(environment)

    def _move(self, found: BranchEnvironment, say: Say) -> None:
        source, member = found.member, self._elsewhere(found)
        self._replicated(found, member, say)
        target = Containers(moved := _moved(found, member))
        say(f"moving {found.branch} from {self._called(source)} to {self._called(member)}")
        started = time.monotonic()
        try:
            Containers(found).stop()
            target.take(source)
            target.ensure_project(outbound=self.settings.outbound)
        except BaseException:
            if not found.asleep:
                self.sleeping.awake(found, used=False)
            raise
        self.registry.save(moved)
        self._making.remove_from(found, source)
        self._go_on(moved)
        say(f"moved {found.branch}; it was stopped for {time.monotonic() - started:.0f} s")

    def _recover(self, found: BranchEnvironment, say: Say) -> None:
        if found.replica is None or not found.replicated or not self.members.answers(found.replica):
            raise ChangeHalted(f"{found.branch}: no replica is available; it will be back when {found.member} recovers")
        containers = Containers(moved := _moved(found, found.replica))
        containers.ensure_project(outbound=self.settings.outbound)
        newest = containers.replicas()[-1]
        when = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(int(newest.removeprefix(REPLICA))))
        say(f"starting {found.branch} on {self._called(moved.member)} with data from {when}; later changes are lost")
        self.registry.save(moved)
        self._restore(moved, newest, say)

    def _go_on(self, moved: BranchEnvironment) -> None:
        self.members.count_disks(moved.member, print)
        if not moved.asleep:
            self.sleeping.awake(moved, used=False)
        self._code.forget_everywhere()

    # ---------------------------------------------------------------- evacuating machines

    def evacuate(self, name: str) -> list[BranchEnvironment]:
        """Stop placing environments on a machine, and return those that :meth:`relocate` must move off it."""
        # A machine that was removed from the inventory may still have environments.
        member = name if self.on(name) else self.settings.machines.named(name)
        if member in self.settings.machines.all:
            if not self.settings.machines.others:
                raise InputError(f"{name} is the only grid machine", "add a machine to the group trivet_grid")
            self.members.mark(member, evacuated=True)
        return self.on(member)

    def readmit(self, name: str) -> None:
        """Remove stale environments from an evacuated machine, and allow new ones on it again.

        Raises:
            ChangeHalted: The machine is unreachable, or an environment's state file is unreadable.
        """
        member = self.settings.machines.named(name)
        for path, reason in self.registry.damaged().items():
            raise ChangeHalted(
                f"{name} may hold data of an environment with an unreadable state file: {reason}", f"less {path}"
            )
        if not self.members.answers(member):
            raise ChangeHalted(f"{name} is unreachable", f"ping {self.settings.machines.others[member]}")
        if member:
            remove_strangers(member, [item for item in self.registry.list() if member in (item.member, item.replica)])
        self.members.mark(member, evacuated=False)


def _moved(found: BranchEnvironment, member: str) -> BranchEnvironment:
    """Return a copy of an environment's state that is assigned to another machine and has no replica."""
    return replace(found, member=member, replica=None, replicated=0.0, replicated_releases=[])
