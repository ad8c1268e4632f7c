# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings the data of an environment to another one, such as production's to Staging, without personal data."""

from __future__ import annotations

import io
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import IO, Any

from trivet.changes.backup.backups import some_node
from trivet.changes.backup.verify import reading
from trivet.changes.run.lease import HeldLease
from trivet.changes.run.tracked_run import Recorded, recorded
from trivet.changes.sync.dumps import DefinersRemoved, without_definers
from trivet.changes.sync.email_scan import in_name
from trivet.changes.sync.plan import SyncPlan
from trivet.changes.sync.preserved_data import condition, leave, merge, settings
from trivet.changes.sync.sanitize import STATEMENT_SECONDS, check_addresses, clean, schema_of
from trivet.changes.sync.schema import broken_views
from trivet.changes.sync.server import OnNode
from trivet.changes.sync.target import TargetDatabase
from trivet.errors import LeaseHeld, RemoteError, TrivetError
from trivet.machines.app_access.application import ApplicationClient, DumpChoice, first
from trivet.machines.app_access.streams import Sink
from trivet.machines.remote import Nodes, observe
from trivet.machines.scratch import ScratchDatabase, image_of, scratch_database
from trivet.model import Node
from trivet.node.common.row_counts import count_differences, row_counts
from trivet.node.health.facts import LeaseMode
from trivet.node.services.backup.catalogue import Backup
from trivet.node.services.database.roles import writer
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.signals import shielded

MIB = 1024 * 1024
BLOCK_BYTES = 1024 * 1024
TOLD_EVERY_SECONDS = 5.0
DUMP = (
    *("--quick", "--no-tablespaces", "--hex-blob", "--skip-lock-tables", "--skip-add-locks"),
    "--max-allowed-packet=1G",
)
DATA, OWN = "data", "own"
"""Databases of the scratch server: what came, and rows that the target keeps."""
MEMORY_MIB = 2048
UNPACK = """
rm -rf "$1"/*
mbstream --extract --directory "$1"
mariadb-backup --prepare --target-dir="$1" 2>/tmp/prepare || { tail -n 3 /tmp/prepare >&2; exit 1; }
"""
"""Has the database of a backup in the folder of a server."""

Tell = Callable[[str], None]
"""Takes a line of progress."""


def sync(plan: SyncPlan, tell: Tell) -> dict[str, Any]:
    """Bring the data, under the lease of the target. What fails leaves its database as it was.

    Files come first: they are added, or replace those of the same name, and none is removed.

    Returns:
        What was done: seconds, bytes, files.

    Raises:
        TrivetError: it failed, or was refused.
    """
    environment = plan.target.environment
    began = time.monotonic()
    with (
        Nodes(environment) as nodes,
        recorded(nodes, "sync", plan.purpose, mode=LeaseMode.NO_CHANGE) as run,
    ):
        for mount in plan.mounts:
            run.result["files"] = run.result.get("files", 0) + _copy_files(plan, mount, tell)
            run.lease.check()
        if plan.database:
            _Sync(plan, run, TargetDatabase(OnNode(nodes, writer_of(nodes)), _name(plan.target, plan)), tell).do()
        return {**run.result, "seconds": round(time.monotonic() - began, 1)}


def _copy_files(plan: SyncPlan, mount: str, tell: Tell) -> int:
    tell(f"copying the files of {mount}")

    def wanted(name: str) -> bool:
        return not (plan.cleaned and in_name(name, plan.rules.addresses))

    number = plan.source.copy_mount(mount, plan.target, plan.rules.left_out, wanted)
    tell(f"{number} files of {mount} copied")
    return number


def writer_of(nodes: Nodes) -> Node:
    """The node that takes the writes; any that answers where the proxies do not agree on one."""
    name = writer(observe(nodes).facts)
    return nodes.environment.node(name) if name else first(nodes)


def _name(inside: ApplicationClient, plan: SyncPlan) -> str:
    return str(inside.relationships[plan.relationship]["path"])


class _Sync:
    """The way of a database: out of the source, through a scratch database, into the place of the target's."""

    def __init__(self, plan: SyncPlan, run: Recorded, database: TargetDatabase, tell: Tell) -> None:
        self._plan = plan
        self._run = run
        self._lease: HeldLease = run.lease
        self._database = database
        self._tell = tell

    def do(self) -> None:
        """Bring it.

        Raises:
            TrivetError: it failed; the target has its old database.
        """
        try:
            target = self._plan.target.environment
            image = image_of(target.terms[DEBIAN_RELEASE], target.database_source)
            with scratch_database(self._tell, memory_mib=MEMORY_MIB, label="sync", image=image) as server:
                extras = self._fetch(server)
                if self._plan.cleaned:
                    self._clean(server)
                self._keep_own(server)
                self._place(server)
                self._verify(server)
                extras += self._views(server)
            self._lease.check()
            self._replace(extras)
        except LeaseHeld:
            # What is beside the database by now may be another run's.
            raise
        except BaseException:
            if self._database.kept:
                self._tell(f"the old database is kept as {self._database.kept} until the next sync")
            else:
                # Without an answer now, the next run removes what is left beside the database.
                with suppress(TrivetError):
                    self._database.forget()
            raise
        self._database.forget()

    def _fetch(self, server: ScratchDatabase) -> str:
        """Read the source; SQL of its triggers, which have nobody's data."""
        if self._plan.backup is not None:
            return self._restore(server, self._plan.backup)
        source, relationship = self._plan.source, self._plan.relationship
        self._tell(f"reading {self._plan.size_bytes / MIB:.0f} MiB from {source.environment.name}")
        server.sql(f"CREATE DATABASE {DATA} CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci; CREATE DATABASE {OWN}")
        name = _name(source, self._plan)
        without = self._without_broken(source.ask(relationship, broken_views(name)), name)
        with _into(server, DATA) as stream:
            choice = DumpChoice(options=("--skip-triggers", *without))
            source.dump(relationship, stream, self._progress("MiB read"), choice)
        triggers = io.BytesIO()
        choice = DumpChoice(options=("--no-create-info", "--triggers", *without), schema_only=True)
        source.dump(relationship, triggers, lambda _count: None, choice)
        return _undefined(triggers.getvalue())

    def _restore(self, server: ScratchDatabase, backup: Backup) -> str:
        """The same out of a backup of the source."""
        self._tell(f"restoring the database of {backup.id}")
        server.stop()
        folder = server.data_directory
        with Nodes(self._plan.source.environment) as nodes, reading(some_node(nodes), backup, "database") as stream:
            server.run(["sh", "-ec", UNPACK, "sh", folder], stdin=stream, timeout=STATEMENT_SECONDS)
        server.start()
        name = _name(self._plan.source, self._plan)
        server.sql(f"CREATE DATABASE {DATA} CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci; CREATE DATABASE {OWN}")
        without = self._without_broken(server.sql(broken_views(name)), name)
        dump = ["mariadb-dump", *DUMP, "--skip-triggers", *without, name]
        with server.stream(dump) as process, _into(server, DATA) as stream:
            assert process.stdout is not None
            while block := process.stdout.read(BLOCK_BYTES):
                stream.write(block)
        return _undefined(server.run(["mariadb-dump", *DUMP, "--no-data", "--no-create-info", *without, name]).encode())

    def _without_broken(self, views: str, database: str) -> list[str]:
        """Options of a dump that leave views out, which are told."""
        for view in views.splitlines():
            self._tell(f"the view {view} is left out: it rests on something that the database does not have")
        return [f"--ignore-table={database}.{view}" for view in views.splitlines()]

    def _clean(self, server: ScratchDatabase) -> None:
        rules = self._plan.rules
        self._tell("cleaning them")
        clean(server, DATA, rules, self._tell)
        number = check_addresses(server, DATA, rules)
        self._run.result["columns_searched"] = number
        self._tell(f"no e-mail address is left in {number} columns")

    def _keep_own(self, server: ScratchDatabase) -> None:
        """Have rows and settings that are the target's."""
        rules = self._plan.rules
        target, relationship = self._plan.target, self._plan.relationship
        data, known = schema_of(server, DATA), target.tables(relationship)
        for table, (said, _place) in rules.kept.items():
            if table not in data:
                continue
            if table not in known:
                server.sql(leave(table, said), DATA, timeout=STATEMENT_SECONDS)
                continue
            choice = DumpChoice((table,), options=("--skip-triggers", f"--where={condition(said)}"))
            with _into(server, OWN) as stream:
                target.dump(relationship, stream, lambda _count: None, choice)
            server.sql(merge(table, said, data, schema_of(server, OWN), OWN), DATA, timeout=STATEMENT_SECONDS)
            self._tell(f"{table}: {'all' if said == 'all' else 'some'} rows stay as {target.environment.name} has them")
        if rules.settings:
            server.sql(settings(rules.settings, f"https://{target.environment.domain}/", data), DATA)

    def _place(self, server: ScratchDatabase) -> None:
        """Put the tables beside the target's database."""
        self._lease.check()
        self._tell(f"writing them to {self._plan.target.environment.name}")
        without = [f"--ignore-table={DATA}.{view}" for view in self._view_names(server)]
        words = ["mariadb-dump", *DUMP, "--skip-triggers", *without, DATA]
        with server.stream(words) as process:
            assert process.stdout is not None
            self._database.load(self._counted(process.stdout))

    def _verify(self, server: ScratchDatabase) -> None:
        """Compare the row counts of what was sent and what has arrived."""
        self._tell("verifying the row counts")
        sent = row_counts(lambda sql: server.sql(sql, timeout=STATEMENT_SECONDS), DATA)
        arrived = row_counts(self._database.server.sql, self._database.source)
        if wrong := count_differences(sent, arrived):
            raise RemoteError(f"the copy is incomplete: {wrong}", "the database is unchanged; run it again")

    def _views(self, server: ScratchDatabase) -> str:
        names = self._view_names(server)
        if not names:
            return ""
        said = server.run(["mariadb-dump", *DUMP, "--no-data", "--skip-triggers", DATA, *names])
        return _undefined(said.encode())

    @staticmethod
    def _view_names(server: ScratchDatabase) -> list[str]:
        question = "SELECT TABLE_NAME FROM information_schema.VIEWS WHERE TABLE_SCHEMA = DATABASE()"
        return server.sql(question, DATA).split()

    def _replace(self, extras: str) -> None:
        """Have the target use the new database, and run what follows there; when that fails, the old one is back."""
        target = self._plan.target
        self._tell("putting them in the place of the old ones")
        try:
            with shielded():
                self._database.exchange(extras)
            for command in self._plan.rules.after:
                self._tell(f"{target.environment.name}: {command}")
                target.run(command, self._tell)
        except BaseException:
            if self._database.kept:
                self._tell("taking the old database back")
                with shielded():
                    self._database.take_back()
            raise

    def _counted(self, stream: IO[bytes]) -> Iterator[bytes]:
        tell, count = self._progress("MiB written"), 0
        while block := stream.read(BLOCK_BYTES):
            yield block
            count += len(block)
            tell(count)
        self._run.result["bytes"] = count

    def _progress(self, unit: str) -> Callable[[int], None]:
        told = time.monotonic()

        def tell(count: int) -> None:
            nonlocal told
            if time.monotonic() - told > TOLD_EVERY_SECONDS:
                told = time.monotonic()
                self._tell(f"{count // MIB} {unit}")

        return tell


@contextmanager
def _into(server: ScratchDatabase, database: str) -> Iterator[Sink]:
    """Takes SQL for a database of the scratch server."""
    words = ["mariadb", "--binary-mode", "--max-allowed-packet=1G", database]
    with server.stream(words, stdin=subprocess.PIPE) as process:
        assert process.stdin is not None
        sink = DefinersRemoved(process.stdin)
        yield sink
        sink.finish()


def _undefined(dump: bytes) -> str:
    return b"".join(without_definers(dump.splitlines(keepends=True))).decode()
