# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan and run restores. Replaced data is preserved.

Slow steps that can fail, such as reading the repository, run before any live data is changed.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from trivet.changes.backup.backups import ASK_SECONDS, Listing, named, need_backups, read_all, some_node
from trivet.changes.deploy.steps import DeploySteps
from trivet.changes.rollout.plan import Refusal
from trivet.changes.run.events import Listener, Progressed, RunStarted, StepEnded, StepStarted
from trivet.changes.run.tracked_run import Recorded, recorded
from trivet.errors import ChangeHalted, InputError, RemoteError, TrivetError
from trivet.machines.ansible import run_playbook
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node, labels
from trivet.node.services.backup.catalogue import LATEST, Backup, before
from trivet.node.services.backup.eligibility import WRITER
from trivet.node.services.backup.files import CLOCKS_SECONDS
from trivet.node.services.cache.keys import ALL
from trivet.node.specs import cache, solr
from trivet.node.specs.backup import DIRECTORY

LONG_SECONDS = 24 * 3600.0
JOIN_SECONDS = 6 * 3600.0
HOOK = "post_deploy"


class RestoreScope(StrEnum):
    """What is restored."""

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


def plan(environment: Environment, wish: RestoreTarget) -> RestorePlan:
    """Plan a restore without changing anything. Raise InputError if no backup matches."""
    need_backups(environment)
    with Nodes(environment) as nodes:
        return planned(environment, wish, _backup_for(environment, read_all(nodes), wish))


def _backup_for(environment: Environment, there: Listing, wish: RestoreTarget) -> Backup:
    list_command = f"trivet backup list {environment.label}"
    # Ignore backups dated in the future: the clock was set back since, so they are older than they appear.
    now = time.time() + CLOCKS_SECONDS
    backup: Backup | None
    if wish.backup:
        backup = named(environment, there, wish.backup)
    else:
        backup = before(there.backups, now if wish.moment is None else min(now, wish.moment))
        if backup is None:
            raise InputError(f"{environment.name} has no backup from before that time", list_command)
    if wish.moment is not None and wish.moment < backup.ended:
        raise InputError(f"backup {backup.id} was created after that time", list_command)
    return backup


READ = "restore the backup into a temporary database server on one node"
REPEAT = "replay the binary log up to the requested time"


def planned(environment: Environment, wish: RestoreTarget, backup: Backup) -> RestorePlan:
    read = {"read": READ if wish.moment is None else f"{READ}; {REPEAT}"}
    kept = f"before_{backup.id.replace('-', '_')}"
    match wish.aim:
        case RestoreScope.BESIDE:
            steps = {**read, "load": f"load the tables into the new database {wish.into}"}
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
            impact, kept = "nothing", f"*.before-{backup.id}" if wish.path and not wish.into else ""
            if wish.path.strip("/") == solr.COPY and not wish.into:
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
    return RestorePlan(environment.name, wish, backup, steps, impact, kept)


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
    def __init__(self, environment: Environment, made: RestorePlan, listener: Listener) -> None:
        self._environment = environment
        self._plan = made
        self._wish = made.wish
        self._listener = listener
        self._report = RestoreReport(made)

    def apply(self) -> RestoreReport:
        """Run the restore. A failure before the ``exchange``, ``stop`` or ``files`` step leaves live data unchanged."""
        started = time.monotonic()
        with Nodes(self._environment) as nodes, recorded(nodes, "restore", self._plan.purpose) as run:
            self._listener(RunStarted(run.journal, self._plan.purpose, self._plan.to_dict()))
            handlers = {
                RestoreScope.BESIDE: self._beside,
                RestoreScope.DATABASE: self._in_place,
                RestoreScope.FILES: self._files,
                RestoreScope.EVERYTHING: self._everything,
            }
            handlers[self._wish.aim](nodes, run)
            self._report.seconds = round(time.monotonic() - started, 1)
            run.result = {"backup": self._plan.backup.id, **self._report.result}
        return self._report

    def _beside(self, nodes: Nodes, run: Recorded) -> None:
        self._step("load", lambda: self._load(nodes, _reader(nodes), self._wish.into))

    def _in_place(self, nodes: Nodes, run: Recorded) -> None:
        stamp = self._plan.backup.id.replace("-", "_")
        node = _reader(nodes)
        # A copy left by an interrupted restore would block this one. Its data is all in the backup.
        nodes.run(node, ["mariadb", "--execute", f"DROP DATABASE IF EXISTS restored_{stamp}"], ASK_SECONDS)
        self._step("load", lambda: self._load(nodes, node, f"restored_{stamp}"))
        steps = DeploySteps(self._environment, nodes, run.owner, self._tell)
        argv = ("backup", "exchange", self._wish.database, f"restored_{stamp}", f"before_{stamp}")

        def exchange() -> None:
            try:
                steps.stop_workers()
                steps.hold()
                self._report.result |= nodes.agent(node, *argv, timeout=ASK_SECONDS)
            except TrivetError:
                with suppress(TrivetError):
                    steps.start_workers()
                raise
            finally:
                steps.release()

        run.lease.check()
        self._step("exchange", exchange)
        self._step("refresh", lambda: self._refresh(nodes, steps))

    def _files(self, nodes: Nodes, run: Recorded) -> None:
        argv = ["files", "--id", self._plan.backup.id, "--path", self._wish.path, "--into", self._wish.into]
        self._step("files", lambda: self._on(nodes, some_node(nodes), argv))

    def _everything(self, nodes: Nodes, run: Recorded) -> None:
        steps = DeploySteps(self._environment, nodes, run.owner, self._tell)
        first, *others = self._environment.nodes
        name = self._plan.backup.id
        self._step("read", lambda: self._on(nodes, first, ["prepare", "--id", name, *self._until()]))
        run.lease.check()

        def stop() -> None:
            steps.announce()
            steps.stop_workers()
            nodes.agents(self._environment.nodes, "backup", "give-way", timeout=ASK_SECONDS)

        def join() -> None:
            for node in others:
                self._need(nodes, node, ["systemctl", "start", "mariadb"], JOIN_SECONDS)
            run_playbook(self._environment, "restore/accounts.yml", interruptible=False)

        def serve() -> None:
            for node in self._environment.machines:
                nodes.agent(node, "release", "sync", "--wait", "60", timeout=ASK_SECONDS)
            self._refresh(nodes, steps)
            steps.release()
            steps.check_health()

        self._step("stop", stop)
        self._step("install", lambda: self._on(nodes, first, ["install", "--id", name]))
        self._step("join", join)
        self._step("files", lambda: self._on(nodes, first, ["files", "--id", name]))
        self._step("serve", serve)

    def _load(self, nodes: Nodes, node: Node, into: str) -> None:
        tables = [word for table in self._wish.tables for word in ("--table", table)]
        argv = ["load", "--id", self._plan.backup.id, *self._until(), "--database", self._wish.database, *tables]
        self._on(nodes, node, [*argv, "--into", into])

    def _until(self) -> list[str]:
        return [] if self._wish.moment is None else ["--to", str(self._wish.moment)]

    def _refresh(self, nodes: Nodes, steps: DeploySteps) -> None:
        node = some_node(nodes)
        current = nodes.agent(node, "release", "list")["current"]
        if current is not None:
            steps.hook(current, HOOK, node.name)
            steps.start_workers()
        # Not every post-deploy hook purges the cache.
        if self._environment.terms[cache.ENABLED]:
            nodes.agent(node, "cache", "purge", ALL)

    def _on(self, nodes: Nodes, node: Node, words: list[str]) -> None:
        """Run a long ``backup`` subcommand on a node and log its progress."""
        command = ["trivet-agent", "backup", *words]
        result = nodes.follow(node, command, lambda line: self._tell(node.name, line), LONG_SECONDS)
        try:
            self._report.result |= nodes.answer(result, ["backup", words[0]])
        except RemoteError as error:
            raise ChangeHalted(error.message) from error

    def _need(self, nodes: Nodes, node: Node, words: list[str], seconds: float) -> None:
        result = nodes.run(node, words, seconds)
        if result.code != 0:
            raise ChangeHalted(f"{node.name}: {' '.join(words)}: {result.error or result.output}")
        self._tell(node.name, f"{' '.join(words)}: done")

    def _step(self, name: str, work: Callable[[], None]) -> None:
        self._listener(StepStarted(name))
        started = time.monotonic()
        work()
        self._report.steps[name] = round(time.monotonic() - started, 1)
        self._listener(StepEnded(name, self._report.steps[name]))

    def _tell(self, node: str, text: str) -> None:
        self._listener(Progressed(node, text))


def _reader(nodes: Nodes) -> Node:
    """Choose the node for the disk-intensive load, avoiding the database writer if possible."""
    argv = ("backup", "fit")
    environment = nodes.environment
    results = nodes.at_once(lambda node: nodes.asked(node, argv), environment.nodes)
    responses = {result.node: nodes.answer(result, argv) for result in results if result.reached}
    if not responses:
        raise RemoteError(f"no node of {environment.name} is reachable", f"trivet status {environment.label}")
    # Older agents report only "why", not "writer".
    return environment.node(
        min(responses, key=lambda name: responses[name].get("writer", responses[name]["why"] == WRITER))
    )
