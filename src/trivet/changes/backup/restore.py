# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan and run restores. Replaced data is preserved.

Slow steps that can fail, such as reading the repository, run before any live data is changed.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from trivet.changes.backup.backups import (
    QUERY_SECONDS,
    Listing,
    find_backup,
    list_backups,
    reachable_node,
    require_backups,
)
from trivet.changes.deploy.steps import DeploySteps
from trivet.changes.rollout.plan import Refusal
from trivet.changes.run.events import Listener, RunStarted, StepEnded, StepStarted, progress_logger
from trivet.changes.run.remote import flush_shared_files, parse_or_halt, query_reachable
from trivet.changes.run.tracked_run import TrackedRun, track_run
from trivet.errors import ChangeHalted, InputError, RemoteError, TrivetError
from trivet.machines.ansible import run_playbook
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node, labels
from trivet.node.services.backup.catalogue import LATEST, Backup, newest_before
from trivet.node.services.backup.eligibility import WRITER
from trivet.node.services.backup.files import CLOCK_SKEW_SECONDS
from trivet.node.services.cache.keys import ALL
from trivet.node.specs import cache, solr
from trivet.node.specs.backup import DIRECTORY

RESTORE_SECONDS = 24 * 3600.0
JOIN_SECONDS = 6 * 3600.0
HOOK = "post_deploy"


class RestoreScope(StrEnum):
    BESIDE = "beside"
    """A database or some of its tables, into a new database. Live data is not changed."""
    DATABASE = "database"
    """A database, in place."""
    FILES = "files"
    """One path of the shared files, or all of them."""
    EVERYTHING = "everything"
    """All databases and files, after the nodes were lost or their data became unusable."""


@dataclass(frozen=True, slots=True)
class RestoreTarget:
    """A request to restore data.

    Attributes:
        aim: what to restore.
        backup: id or name of the backup; empty for the last one before ``moment``, or the newest.
        moment: the point in time, as epoch seconds or :data:`LATEST`; None for the time of the backup.
        tables: the tables of ``database`` to restore; empty for all.
        path: relative to the shared directory.
        into: the destination database or path; empty to restore in place.
    """

    aim: RestoreScope
    backup: str = ""
    moment: float | None = None
    database: str = ""
    tables: tuple[str, ...] = ()
    path: str = ""
    into: str = ""


@dataclass(frozen=True, slots=True)
class RestorePlan:
    """The plan of a restore.

    Attributes:
        wish: the request.
        steps: the description of each step by name, in order.
        customers: the impact on the shop's users.
        kept: where the replaced data is preserved; empty if nothing is replaced.
    """

    environment: str
    wish: RestoreTarget
    backup: Backup
    steps: dict[str, str]
    customers: str
    kept: str = ""
    refusals: tuple[Refusal, ...] = ()

    @property
    def purpose(self) -> str:
        """A description of the restore for operators."""
        what = {
            RestoreScope.BESIDE: f"{self.wish.database} into {self.wish.into}",
            RestoreScope.DATABASE: f"database {self.wish.database}",
            RestoreScope.FILES: self.wish.path or "all shared files",
            RestoreScope.EVERYTHING: "everything",
        }
        return f"restore of {what[self.wish.aim]} from {self.moment_words}"

    @property
    def moment_words(self) -> str:
        """The point in time to restore, formatted for display."""
        if self.wish.moment == LATEST:
            return "the latest change in the repository"
        moment = self.backup.ended if self.wish.moment is None else self.wish.moment
        return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(moment))

    def to_dict(self) -> dict[str, Any]:
        """Return the plan as JSON data."""
        return {
            "environment": self.environment,
            "purpose": self.purpose,
            "backup": self.backup.id,
            "proven": self.backup.proven,
            "moment": self.moment_words,
            "steps": [{"step": name, "what": what} for name, what in self.steps.items()],
            "customers": self.customers,
            "kept": self.kept,
            "refusals": [{"reason": item.reason, "next": item.next_command} for item in self.refusals],
        }


def plan(environment: Environment, request: RestoreTarget) -> RestorePlan:
    """Plan a restore without changing anything. Raise InputError if no backup matches."""
    require_backups(environment)
    with Nodes(environment) as nodes:
        return build_plan(environment, request, _select_backup(environment, list_backups(nodes), request))


def _select_backup(environment: Environment, listing: Listing, request: RestoreTarget) -> Backup:
    list_command = f"trivet backup list {environment.label}"
    # Ignore backups dated in the future: the clock was set back since, so they are older than they appear.
    now = time.time() + CLOCK_SKEW_SECONDS
    backup: Backup | None
    if request.backup:
        backup = find_backup(environment, listing, request.backup)
    else:
        backup = newest_before(listing.backups, now if request.moment is None else min(now, request.moment))
        if backup is None:
            raise InputError(f"{environment.name} has no backup from before that time", list_command)
    if request.moment is not None and request.moment < backup.ended:
        raise InputError(f"backup {backup.id} was created after that time", list_command)
    return backup


READ_DESCRIPTION = "restore the backup into a temporary database server on one node"
REPLAY_DESCRIPTION = "replay the binary log up to the requested time"


def build_plan(environment: Environment, request: RestoreTarget, backup: Backup) -> RestorePlan:
    read = {"read": READ_DESCRIPTION if request.moment is None else f"{READ_DESCRIPTION}; {REPLAY_DESCRIPTION}"}
    kept = f"before_{backup.id.replace('-', '_')}"
    match request.aim:
        case RestoreScope.BESIDE:
            steps = {**read, "load": f"load the tables into the new database {request.into}"}
            impact, kept = "nothing", ""
        case RestoreScope.DATABASE:
            steps = {
                **read,
                "load": "load the tables into a separate database",
                "exchange": "hold requests, stop crons and workers, and swap the tables in one statement",
                "refresh": "run the post-deploy hook, start workers and crons, and purge the page cache",
            }
            impact, kept = "requests are held for a few seconds", f"database {kept}"
        case RestoreScope.FILES:
            steps = {"files": "restore the files from the repository, renaming whatever is at that path"}
            impact, kept = "nothing", f"*.before-{backup.id}" if request.path and not request.into else ""
            if request.path.strip("/") == solr.COPY and not request.into:
                steps = {"files": "restore the Solr cores from the repository and restart Solr"}
                impact, kept = "requests to Solr are held during the restore", f"{solr.LIVE}/before"
        case RestoreScope.EVERYTHING:
            steps = {
                **read,
                "stop": "stop crons, workers and MariaDB on all nodes",
                "install": "install the data on one node and bootstrap a new cluster",
                "join": "join the other nodes one at a time, with a full state transfer",
                "files": "restore the shared files, including application releases, from the repository",
                "serve": "activate the backup's release on every node and run its post-deploy hook",
            }
            impact, kept = (
                f"errors from the `stop` step until `{labels.label('serve')}`",
                f"before-{backup.id} in {DIRECTORY.default} on one node",
            )
    return RestorePlan(environment.name, request, backup, steps, impact, kept)


@dataclass(slots=True)
class RestoreReport:
    """The result of a restore. Durations are wall-clock seconds."""

    plan: RestorePlan
    seconds: float = 0.0
    steps: dict[str, float] = field(default_factory=dict)
    result: dict[str, Any] = field(default_factory=dict)

    def to_dict(self) -> dict[str, Any]:
        """Return the report as JSON data."""
        return {**self.plan.to_dict(), "seconds": self.seconds, "took": self.steps, "result": self.result}


class Restore:
    def __init__(self, environment: Environment, restore_plan: RestorePlan, listener: Listener) -> None:
        self._environment = environment
        self._plan = restore_plan
        self._request = restore_plan.wish
        self._listener = listener
        self._log = progress_logger(listener)
        self._report = RestoreReport(restore_plan)

    def apply(self) -> RestoreReport:
        """Run the restore. A failure before the ``exchange``, ``stop`` or ``files`` step leaves live data unchanged."""
        started = time.monotonic()
        with Nodes(self._environment) as nodes, track_run(nodes, "restore", self._plan.purpose) as run:
            self._listener(RunStarted(run.journal, self._plan.purpose, self._plan.to_dict()))
            match self._request.aim:
                case RestoreScope.BESIDE:
                    with self._step("load"):
                        self._load(nodes, _load_node(nodes), self._request.into)
                case RestoreScope.DATABASE:
                    self._restore_in_place(nodes, run)
                case RestoreScope.FILES:
                    with self._step("files"):
                        paths = ("--path", self._request.path, "--into", self._request.into)
                        self._run_backup_command(nodes, reachable_node(nodes), "files", *paths)
                        flush_shared_files(nodes)
                case RestoreScope.EVERYTHING:
                    self._restore_everything(nodes, run)
            self._report.seconds = round(time.monotonic() - started, 1)
            run.result = {"backup": self._plan.backup.id, **self._report.result}
        return self._report

    def _restore_in_place(self, nodes: Nodes, run: TrackedRun) -> None:
        stamp = self._plan.backup.id.replace("-", "_")
        node = _load_node(nodes)
        # A copy left by an interrupted restore would block this one. Its data is all in the backup.
        nodes.run(node, ["mariadb", "--execute", f"DROP DATABASE IF EXISTS restored_{stamp}"], QUERY_SECONDS)
        with self._step("load"):
            self._load(nodes, node, f"restored_{stamp}")
        steps = DeploySteps(self._environment, nodes, run.owner, self._log)
        argv = ("backup", "exchange", self._request.database, f"restored_{stamp}", f"before_{stamp}")
        run.lease.check()
        with self._step("exchange"):
            try:
                steps.stop_workers()
                steps.hold()
                self._report.result |= nodes.agent(node, *argv, timeout=QUERY_SECONDS)
            except TrivetError:
                with suppress(TrivetError):
                    steps.start_workers()
                raise
            finally:
                steps.release()
        with self._step("refresh"):
            self._refresh(nodes, steps)

    def _restore_everything(self, nodes: Nodes, run: TrackedRun) -> None:
        steps = DeploySteps(self._environment, nodes, run.owner, self._log)
        first, *others = self._environment.nodes
        with self._step("read"):
            self._run_backup_command(nodes, first, "prepare", *self._point_in_time_arguments())
        run.lease.check()
        with self._step("stop"):
            steps.announce()
            steps.stop_workers()
            nodes.agents(self._environment.nodes, "backup", "give-way", timeout=QUERY_SECONDS)
        with self._step("install"):
            self._run_backup_command(nodes, first, "install")
        with self._step("join"):
            for node in others:
                result = nodes.run(node, ["systemctl", "start", "mariadb"], JOIN_SECONDS)
                if result.code != 0:
                    raise ChangeHalted(f"{node.name}: systemctl start mariadb: {result.error or result.output}")
                self._log(node.name, "systemctl start mariadb: done")
            run_playbook(self._environment, "restore/accounts.yml", interruptible=False)
        with self._step("files"):
            self._run_backup_command(nodes, first, "files")
            flush_shared_files(nodes)
        with self._step("serve"):
            for node in self._environment.machines:
                nodes.agent(node, "release", "sync", "--wait", "60", timeout=QUERY_SECONDS)
            self._refresh(nodes, steps)
            steps.release()
            steps.check_health()

    def _load(self, nodes: Nodes, node: Node, into: str) -> None:
        tables = [word for table in self._request.tables for word in ("--table", table)]
        source = [*self._point_in_time_arguments(), "--database", self._request.database, *tables]
        self._run_backup_command(nodes, node, "load", *source, "--into", into)

    def _point_in_time_arguments(self) -> list[str]:
        return [] if self._request.moment is None else ["--to", str(self._request.moment)]

    def _refresh(self, nodes: Nodes, steps: DeploySteps) -> None:
        node = reachable_node(nodes)
        current = nodes.agent(node, "release", "list")["current"]
        if current is not None:
            steps.hook(current, HOOK, node.name)
            steps.start_workers()
        # Not every post-deploy hook purges the cache.
        if self._environment.terms[cache.ENABLED]:
            nodes.agent(node, "cache", "purge", ALL)

    def _run_backup_command(self, nodes: Nodes, node: Node, subcommand: str, *options: str) -> None:
        """Run a long ``backup`` subcommand for the plan's backup on a node, and log its progress."""
        command = ["trivet-agent", "backup", subcommand, "--id", self._plan.backup.id, *options]
        result = nodes.follow(node, command, lambda line: self._log(node.name, line), RESTORE_SECONDS)
        self._report.result |= parse_or_halt(nodes, result, ["backup", subcommand])

    @contextmanager
    def _step(self, name: str) -> Iterator[None]:
        self._listener(StepStarted(name))
        started = time.monotonic()
        yield
        self._report.steps[name] = round(time.monotonic() - started, 1)
        self._listener(StepEnded(name, self._report.steps[name]))


def _load_node(nodes: Nodes) -> Node:
    """Choose the node for the disk-intensive load, avoiding the database writer if possible."""
    environment = nodes.environment
    responses = query_reachable(nodes, environment.nodes, "backup", "fit")
    if not responses:
        raise RemoteError(f"no node of {environment.name} is reachable", f"trivet status {environment.label}")
    # Older agents report only "why", not "writer".
    return environment.node(
        min(responses, key=lambda name: responses[name].get("writer", responses[name]["why"] == WRITER))
    )
