# SPDX-License-Identifier: GPL-3.0-or-later
"""Start due crons on the node that holds the lock on the shared volume.

A node that dies loses the lock. A node without quorum may believe that it still holds it, so each run is also claimed.
Runs of one cron never overlap: the node running a cron writes a heartbeat, even after it has lost the lock.
"""

from __future__ import annotations

import contextlib
import fcntl
import time
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.errors import AgentError
from trivet.node.services.application.cron import units
from trivet.node.services.application.cron.state import (
    CLAIM_RETENTION_SECONDS,
    HEARTBEAT_SECONDS,
    HOLDER,
    LOCK,
    CronState,
    LastRun,
    due_minutes,
)
from trivet.node.services.application.facts import CronStatus
from trivet.node.services.application.instance import Instance, active_instance
from trivet.node.services.application.releases import Store
from trivet.node.services.application.schedule import Cron

POLL_SECONDS = 1.0
RETRY_SECONDS = 5.0


class Scheduler:
    def __init__(self, node: str, state: CronState) -> None:
        self._node = node
        self._state = state
        self._started: dict[str, float] = {}
        self._next_cleanup = 0.0

    def serve(self, store: Store) -> None:
        """Run forever, retrying after errors. A repeated error is logged once."""
        logged = ""
        while True:
            try:
                store.ready()
                self.watch()
                with self._locked() as held:
                    logged = ""
                    if held:
                        _log("acquired the cron lock")
                        self._schedule_while_locked()
                        _log("lost the cron lock to another node")
            except (OSError, AgentError) as error:
                if str(error) != logged:
                    logged = str(error)
                    _log(f"cannot schedule crons on this node: {error}")
            time.sleep(RETRY_SECONDS)

    @contextlib.contextmanager
    def _locked(self) -> Iterator[bool]:
        with (self._state.directory / LOCK).open("a") as stream:
            try:
                fcntl.flock(stream, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                yield False
                return
            # A separate file: a reader that closes the lock file would release the lock.
            replace_file(self._state.directory / HOLDER, self._node, PRIVATE)
            yield True

    def _schedule_while_locked(self) -> None:
        while self._state.holder() == self._node:
            now = int(time.time()) // 60
            self._clean_up()
            is_waiting = self.start_due(now)
            while time.time() < (now + 1) * 60:
                time.sleep(POLL_SECONDS)
                if self.watch() and is_waiting:
                    break

    def start_due(self, now: int) -> bool:
        """Start each cron that is due and not running. Return whether any is still waiting.

        Args:
            now: Minutes since the epoch.
        """
        active, done = active_instance(), self._state.done(now)
        waiting: dict[str, float] = {}
        failures: dict[str, int] = {}
        for owner in active.together if active else ():
            for cron in owner.crons:
                last = self._state.last_run(cron.name)
                if last.failures:
                    failures[cron.name] = last.failures
                if not (minutes := due_minutes(cron, max(done, last.minute), now)):
                    continue
                if last.is_running or cron.name in self._own_runs or self._state.paused_by():
                    waiting[cron.name] = minutes[0] * 60.0
                else:
                    self._start(owner, cron, replace(last, minute=minutes[-1], node=self._node, heartbeat=time.time()))
        if not waiting:
            self._state.set_done(now)
        is_paused = self._state.paused_by() is not None
        self._state.set_status(CronStatus(time.time(), {} if is_paused else waiting, failures))
        return bool(waiting)

    def _start(self, owner: Instance, cron: Cron, run: LastRun) -> None:
        if not self._state.claim(cron.name, run.minute, self._node):
            return
        # Record the run before starting it, so that a restarted scheduler finds it.
        self._state.set_last_run(cron.name, run)
        self._own_runs[cron.name], self._started[cron.name] = run, time.monotonic()
        try:
            units.start(owner, cron, units.unit_of(cron.name, run.minute))
        except AgentError as error:
            self._finish(cron.name, str(error))

    @cached_property
    def _own_runs(self) -> dict[str, LastRun]:
        return self._state.unfinished(self._node)

    def watch(self) -> bool:
        """Record the state of this node's runs. Return whether any has finished."""
        has_ended = False
        for name, run in list(self._own_runs.items()):
            if (code := units.exit_code(units.unit_of(name, run.minute))) is not None:
                self._finish(name, f"failed with status code {code}" if code else "")
                has_ended = True
            elif time.time() - run.heartbeat >= HEARTBEAT_SECONDS:
                self._own_runs[name] = replace(run, heartbeat=time.time())
                self._state.set_last_run(name, self._own_runs[name])
        return has_ended

    def _finish(self, name: str, error: str) -> None:
        run, started = self._own_runs.pop(name), self._started.pop(name, None)
        self._state.set_last_run(name, replace(run, heartbeat=0.0, failures=run.failures + 1 if error else 0))
        _log(f"{name}: {error or 'done'}" + ("" if started is None else f" after {time.monotonic() - started:.1f} s"))

    def _clean_up(self) -> None:
        if time.time() >= self._next_cleanup:
            self._next_cleanup = time.time() + CLAIM_RETENTION_SECONDS
            # Read the exit codes before reset-failed discards them.
            self.watch()
            units.reset_failed()
            self._state.remove_old_claims()


def _log(text: str) -> None:
    print(text, flush=True)
