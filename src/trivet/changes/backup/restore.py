# SPDX-License-Identifier: GPL-3.0-or-later
"""Restores: a plan first, then the steps, and what is replaced is kept.

Whatever can fail long, such as reading the store, is done before anything live is touched.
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
from trivet.model import Environment, Node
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
    """A database, or tables of it, into a database of its own: nothing live is touched."""
    DATABASE = "database"
    """A database in its place."""
    FILES = "files"
    """Shared files: a path, or all."""
    EVERYTHING = "everything"
    """Database and files of an environment whose nodes were lost, or whose data are worth nothing."""


@dataclass(frozen=True, slots=True)
class RestoreTarget:
    """What an operator wants to have back.

    Attributes:
        backup: its id or name; empty for the last one before ``moment``, or the newest.
        moment: epoch seconds; :data:`LATEST`; None for the moment of the backup.
        database: its name.
        tables: some of it; all when empty.
        path: below the shared folder.
        into: the database or path that it goes to; empty for its own place.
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
    """What a restore would do.

    Attributes:
        steps: in their order, in words by their names.
        customers: what they notice.
        kept: where what is replaced stays; empty when nothing is.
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
        """In words."""
        what = {
            RestoreScope.BESIDE: f"{self.wish.database} into {self.wish.into}",
            RestoreScope.DATABASE: f"database {self.wish.database}",
            RestoreScope.FILES: self.wish.path or "all shared files",
            RestoreScope.EVERYTHING: "everything",
        }
        return f"restore of {what[self.wish.aim]} from {self.moment_words}"

    @property
    def moment_words(self) -> str:
        """The moment that is restored."""
        if self.wish.moment == LATEST:
            return "the last change that the store has"
        moment = self.backup.ended if self.wish.moment is None else self.wish.moment
        return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(moment))

    def to_dict(self) -> dict[str, Any]:
        """As JSON data."""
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
    """What a restore would do now, and what refuses it. Touches nothing.

    Raises:
        InputError: there is no backup for it.
    """
    need_backups(environment)
    with Nodes(environment) as nodes:
        return planned(environment, wish, _backup_for(environment, read_all(nodes), wish))


def _backup_for(environment: Environment, there: Listing, wish: RestoreTarget) -> Backup:
    """The backup that a restore begins with.

    Raises:
        InputError: there is none.
    """
    again = f"trivet backup list {environment.label}"
    # One that lies ahead is older than it says: the clock was set back after it.
    now = time.time() + CLOCKS_SECONDS
    found: Backup | None
    if wish.backup:
        found = named(environment, there, wish.backup)
    else:
        found = before(there.backups, now if wish.moment is None else min(now, wish.moment))
        if found is None:
            raise InputError(f"{environment.name} has no backup from before that moment", again)
    if wish.moment is not None and wish.moment < found.ended:
        raise InputError(f"backup {found.id} was made after that moment", again)
    return found


READ = "the backup is read, and made a database server of its own on one node"
REPEAT = "the changes after it are repeated up to the moment"


def planned(environment: Environment, wish: RestoreTarget, backup: Backup) -> RestorePlan:
    """The plan of a restore from a backup. Pure."""
    read = {"read": READ if wish.moment is None else f"{READ}; {REPEAT}"}
    kept = f"before_{backup.id.replace('-', '_')}"
    match wish.aim:
        case RestoreScope.BESIDE:
            steps = {**read, "load": f"its tables go into the new database {wish.into}"}
            customers, kept = "nothing", ""
        case RestoreScope.DATABASE:
            steps = {
                **read,
                "load": "its tables go into a database beside the live one",
                "exchange": "requests wait, crons and workers end, and the tables change places in one statement",
                "refresh": "the post-deploy hook runs, workers and crons go on, and kept pages are purged",
            }
            customers, kept = "requests wait for some seconds", f"database {kept}"
        case RestoreScope.FILES:
            steps = {"files": "they are read from the store; what is there under the name is kept beside"}
            customers, kept = "nothing", f"*.before-{backup.id}" if wish.path and not wish.into else ""
            if wish.path.strip("/") == solr.COPY and not wish.into:
                steps = {"files": "Solr's cores are read from the store, and Solr starts anew with them"}
                customers, kept = "requests to Solr wait meanwhile", f"{solr.LIVE}/before"
        case RestoreScope.EVERYTHING:
            steps = {
                **read,
                "stop": "crons and workers end, and MariaDB on all nodes",
                "install": "one node takes the data and forms a new cluster",
                "join": "the others take a whole copy, one after the other",
                "files": "the shared files are read from the store, the application's releases among them",
                "serve": "every node serves the release of the backup; its post-deploy hook runs",
            }
            customers, kept = (
                "errors from `stop` to `serve`",
                f"before-{backup.id} in {DIRECTORY.default} of one node",
            )
    return RestorePlan(environment.name, wish, backup, steps, customers, kept)


@dataclass(slots=True)
class RestoreReport:
    """What was done. Seconds are wall clock, by step."""

    plan: RestorePlan
    seconds: float = 0.0
    steps: dict[str, float] = field(default_factory=dict)
    result: dict[str, Any] = field(default_factory=dict)

    def to_dict(self) -> dict[str, Any]:
        """As JSON data."""
        return {**self.plan.to_dict(), "seconds": self.seconds, "took": self.steps, "result": self.result}


class Restore:
    """One restore under way.

    Args:
        listener: takes what it tells.
    """

    def __init__(self, environment: Environment, made: RestorePlan, listener: Listener) -> None:
        self._environment = environment
        self._plan = made
        self._wish = made.wish
        self._listener = listener
        self._report = RestoreReport(made)

    def apply(self) -> RestoreReport:
        """Do it.

        Raises:
            TrivetError: a step failed. Until ``exchange``, ``stop`` or ``files`` nothing live was touched.
        """
        began = time.monotonic()
        with Nodes(self._environment) as nodes, recorded(nodes, "restore", self._plan.purpose) as run:
            self._listener(RunStarted(run.journal, self._plan.purpose, self._plan.to_dict()))
            acts = {
                RestoreScope.BESIDE: self._beside,
                RestoreScope.DATABASE: self._in_place,
                RestoreScope.FILES: self._files,
                RestoreScope.EVERYTHING: self._everything,
            }
            acts[self._wish.aim](nodes, run)
            self._report.seconds = round(time.monotonic() - began, 1)
            run.result = {"backup": self._plan.backup.id, **self._report.result}
        return self._report

    # ---------------------------------------------------------------- the four

    def _beside(self, nodes: Nodes, run: Recorded) -> None:
        self._step("load", lambda: self._load(nodes, _reader(nodes), self._wish.into))

    def _in_place(self, nodes: Nodes, run: Recorded) -> None:
        stamp = self._plan.backup.id.replace("-", "_")
        node = _reader(nodes)
        # The copy of an interrupted restore would block this one. The backup still has all of it.
        nodes.run(node, ["mariadb", "--execute", f"DROP DATABASE IF EXISTS restored_{stamp}"], ASK_SECONDS)
        self._step("load", lambda: self._load(nodes, node, f"restored_{stamp}"))
        steps = DeploySteps(self._environment, nodes, run.owner, self._tell)
        words = ("backup", "exchange", self._wish.database, f"restored_{stamp}", f"before_{stamp}")

        def exchange() -> None:
            try:
                steps.rest()
                steps.hold()
                self._report.result |= nodes.agent(node, *words, timeout=ASK_SECONDS)
            except TrivetError:
                with suppress(TrivetError):
                    steps.work()
                raise
            finally:
                steps.release()

        run.lease.check()
        self._step("exchange", exchange)
        self._step("refresh", lambda: self._refresh(nodes, steps))

    def _files(self, nodes: Nodes, run: Recorded) -> None:
        words = ["files", "--id", self._plan.backup.id, "--path", self._wish.path, "--into", self._wish.into]
        self._step("files", lambda: self._on(nodes, some_node(nodes), words))

    def _everything(self, nodes: Nodes, run: Recorded) -> None:
        steps = DeploySteps(self._environment, nodes, run.owner, self._tell)
        first, *others = self._environment.nodes
        name = self._plan.backup.id
        self._step("read", lambda: self._on(nodes, first, ["prepare", "--id", name, *self._until()]))
        run.lease.check()

        def stop() -> None:
            steps.announce()
            steps.rest()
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
            steps.verdict()

        self._step("stop", stop)
        self._step("install", lambda: self._on(nodes, first, ["install", "--id", name]))
        self._step("join", join)
        self._step("files", lambda: self._on(nodes, first, ["files", "--id", name]))
        self._step("serve", serve)

    # ---------------------------------------------------------------- their parts

    def _load(self, nodes: Nodes, node: Node, into: str) -> None:
        tables = [word for table in self._wish.tables for word in ("--table", table)]
        words = ["load", "--id", self._plan.backup.id, *self._until(), "--database", self._wish.database, *tables]
        self._on(nodes, node, [*words, "--into", into])

    def _until(self) -> list[str]:
        return [] if self._wish.moment is None else ["--to", str(self._wish.moment)]

    def _refresh(self, nodes: Nodes, steps: DeploySteps) -> None:
        node = some_node(nodes)
        current = nodes.agent(node, "release", "list")["current"]
        if current is not None:
            steps.hook(current, HOOK, node.name)
            steps.work()
        # Not every shop's hook does it.
        if self._environment.terms[cache.ENABLED]:
            nodes.agent(node, "cache", "purge", ALL)

    def _on(self, nodes: Nodes, node: Node, words: list[str]) -> None:
        """A long command of a node's agent, with its progress."""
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
        began = time.monotonic()
        work()
        self._report.steps[name] = round(time.monotonic() - began, 1)
        self._listener(StepEnded(name, self._report.steps[name]))

    def _tell(self, node: str, text: str) -> None:
        self._listener(Progressed(node, text))


def _reader(nodes: Nodes) -> Node:
    """A node that has no database writer, where there is one: a load keeps its disk busy."""
    words = ("backup", "fit")
    environment = nodes.environment
    results = nodes.at_once(lambda node: nodes.asked(node, words), environment.nodes)
    answers = {result.node: nodes.answer(result, words) for result in results if result.reached}
    if not answers:
        raise RemoteError(f"no node of {environment.name} answers", f"trivet status {environment.label}")
    # The agent of a node that is not converged yet tells the reason alone.
    return environment.node(min(answers, key=lambda name: answers[name].get("writer", answers[name]["why"] == WRITER)))
