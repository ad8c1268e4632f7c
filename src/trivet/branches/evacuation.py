# SPDX-License-Identifier: GPL-3.0-or-later
"""Environments that go from one machine of the grid to another: for maintenance, or since theirs is lost."""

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
    """The branch environments of a grid with several machines."""

    def on(self, member: str) -> list[BranchEnvironment]:
        """The active environments that live on a machine."""
        return [item for item in self.registry.list() if item.state == ACTIVE and item.member == member]

    # ---------------------------------------------------------------- a copy elsewhere

    def replicate(self, item: BranchEnvironment, say: Say) -> None:
        """Have another machine keep all data of an environment as they are now. Only what has changed is sent.

        Raises:
            InputError: no other machine answers.
        """
        with self.registry.turn(item.project, item.branch):
            found = self.sleeping.active(item.project, item.branch)
            self._replicated(found, self._elsewhere(found), say)

    def _elsewhere(self, found: BranchEnvironment) -> str:
        """Another machine for an environment: the one that has a copy of its data, as long as it has room."""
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
        moment = int(time.time())
        seconds = source.snapshot(f"{REPLICA}{moment}")
        copy.take(found.member)
        # What both have is not sent again: the newest one is for that.
        for name in source.replicas()[:-1]:
            source.drop_snapshot(name)
        found.replicated, found.replicated_releases = moment, sorted(releases)
        self.registry.save(found)
        say(f"{found.branch}: {self._called(member)} has its data of now; it stood still for {seconds:.1f} s")

    def _called(self, member: str) -> str:
        return self.settings.machines.called(member)

    # ---------------------------------------------------------------- going elsewhere

    def leave(self, item: BranchEnvironment, say: Say) -> None:
        """Have an environment live on another machine: with its data of now, or when its own is lost, of its replica.

        Raises:
            ChangeHalted: its machine is lost, and no other has a copy of its data.
        """
        if self.members.answers(item.member):
            self._unless_moved(item, lambda found: self._move(found, say))
        else:
            self._unless_moved(item, lambda found: self._recover(found, say))

    def _unless_moved(self, item: BranchEnvironment, act: Callable[[BranchEnvironment], None]) -> None:
        with self.registry.turn(item.project, item.branch):
            found = self.registry.get(item.project, item.branch)
            if found.state == ACTIVE and found.member == item.member:
                act(found)

    def _move(self, found: BranchEnvironment, say: Say) -> None:
        source, member = found.member, self._elsewhere(found)
        self._replicated(found, member, say)
        there = Containers(moved := _moved(found, member))
        say(f"{found.branch} goes from {self._called(source)} to {self._called(member)}")
        began = time.monotonic()
        try:
            Containers(found).stop()
            there.take(source)
            there.ensure_project(outbound=self.settings.outbound)
        except BaseException:
            if not found.asleep:
                self.sleeping.awake(found, used=False)
            raise
        self.registry.save(moved)
        self._making.remove_from(found, source)
        self._go_on(moved)
        say(f"{found.branch} is there; it was stopped for {time.monotonic() - began:.0f} s")

    def _recover(self, found: BranchEnvironment, say: Say) -> None:
        if found.replica is None or not found.replicated or not self.members.answers(found.replica):
            raise ChangeHalted(
                f"{found.branch}: no other machine has a copy of its data; it comes back with {found.member}"
            )
        containers = Containers(moved := _moved(found, found.replica))
        containers.ensure_project(outbound=self.settings.outbound)
        newest = containers.replicas()[-1]
        when = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(int(newest.removeprefix(REPLICA))))
        say(f"{found.branch} starts on {self._called(moved.member)} with its data of {when}; what came later is lost")
        self.registry.save(moved)
        self._restore(moved, newest, say)

    def _go_on(self, moved: BranchEnvironment) -> None:
        self.members.count_disks(moved.member, print)
        if not moved.asleep:
            self.sleeping.awake(moved, used=False)
        self._code.forget_everywhere()

    # ---------------------------------------------------------------- a machine

    def evacuate(self, name: str) -> list[BranchEnvironment]:
        """Have a machine take no environments any more; those that live there, which :meth:`leave` moves.

        Raises:
            InputError: there is no such machine, or no other one.
        """
        # One that was taken out of the inventory may have some left.
        member = name if self.on(name) else self.settings.machines.named(name)
        if member in self.settings.machines.all:
            if not self.settings.machines.others:
                raise InputError(f"the grid has no machine but {name}", "add one to the group trivet_grid")
            self.members.mark(member, evacuated=True)
        return self.on(member)

    def readmit(self, name: str) -> None:
        """Have a machine take environments again, after removing what it has of those that live elsewhere by now.

        Raises:
            InputError: there is no such machine.
            ChangeHalted: it does not answer, or may have data of an environment whose file cannot be read.
        """
        member = self.settings.machines.named(name)
        for path, why in self.registry.damaged().items():
            raise ChangeHalted(f"{name} may have data of an environment that is not known: {why}", f"less {path}")
        if not self.members.answers(member):
            raise ChangeHalted(f"{name} does not answer", f"ping {self.settings.machines.others[member]}")
        if member:
            remove_strangers(member, [item for item in self.registry.list() if member in (item.member, item.replica)])
        self.members.mark(member, evacuated=False)


def _moved(found: BranchEnvironment, member: str) -> BranchEnvironment:
    """An environment as it is on another machine, where no third one has a copy of it yet."""
    return replace(found, member=member, replica=None, replicated=0.0, replicated_releases=[])
