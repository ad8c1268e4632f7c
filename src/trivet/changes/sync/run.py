# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a sync, for example from Production to Staging."""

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
"""Databases on the scratch server: the source's data, and the target's preserved rows."""
MEMORY_MIB = 2048
UNPACK = """
rm -rf "$1"/*
mbstream --extract --directory "$1"
mariadb-backup --prepare --target-dir="$1" 2>/tmp/prepare || { tail -n 3 /tmp/prepare >&2; exit 1; }
"""
"""Unpacks and prepares a database backup in a server's data directory."""

Tell = Callable[[str], None]
"""Receives a progress message."""


def sync(plan: SyncPlan, tell: Tell) -> dict[str, Any]:
    """Run a sync under the target's lease and return its statistics. A failure leaves its database unchanged.

    Files are copied first. They overwrite files of the same name, and none is deleted.
    """
    environment = plan.target.environment
    started = time.monotonic()
    with (
        Nodes(environment) as nodes,
        recorded(nodes, "sync", plan.purpose, mode=LeaseMode.NO_CHANGE) as run,
    ):
        for mount in plan.mounts:
            run.result["files"] = run.result.get("files", 0) + _copy_files(plan, mount, tell)
            run.lease.check()
        if plan.database:
            _Sync(plan, run, TargetDatabase(OnNode(nodes, writer_of(nodes)), _name(plan.target, plan)), tell).do()
        return {**run.result, "seconds": round(time.monotonic() - started, 1)}


def _copy_files(plan: SyncPlan, mount: str, tell: Tell) -> int:
    tell(f"copying the files of {mount}")

    def should_copy(name: str) -> bool:
        return not (plan.cleaned and in_name(name, plan.rules.addresses))

    count = plan.source.copy_mount(mount, plan.target, plan.rules.left_out, should_copy)
    tell(f"copied {count} files of {mount}")
    return count


def writer_of(nodes: Nodes) -> Node:
    """Return the database writer, or any reachable node if the proxies do not agree on one."""
    name = writer(observe(nodes).facts)
    return nodes.environment.node(name) if name else first(nodes)


def _name(inside: ApplicationClient, plan: SyncPlan) -> str:
    return str(inside.relationships[plan.relationship]["path"])


class _Sync:
    """Copies the source's database through a scratch database and swaps it into the target."""

    def __init__(self, plan: SyncPlan, run: Recorded, database: TargetDatabase, tell: Tell) -> None:
        self._plan = plan
        self._run = run
        self._lease: HeldLease = run.lease
        self._database = database
        self._tell = tell

    def do(self) -> None:
        """Run the copy. On failure, the target keeps its old database."""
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
            # The temporary databases may now belong to another run.
            raise
        except BaseException:
            if self._database.kept:
                self._tell(f"the old database is kept as {self._database.kept} until the next sync")
            else:
                # If this fails too, the next run removes the temporary databases.
                with suppress(TrivetError):
                    self._database.forget()
            raise
        self._database.forget()

    def _fetch(self, server: ScratchDatabase) -> str:
        """Copy the source into the scratch database, and return the SQL of its triggers."""
        if self._plan.backup is not None:
            return self._restore(server, self._plan.backup)
        source, relationship = self._plan.source, self._plan.relationship
        self._tell(f"reading {self._plan.size_bytes / MIB:.0f} MiB from {source.environment.name}")
        server.sql(f"CREATE DATABASE {DATA} CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci; CREATE DATABASE {OWN}")
        name = _name(source, self._plan)
        ignore_options = self._without_broken(source.ask(relationship, broken_views(name)), name)
        with _into(server, DATA) as stream:
            choice = DumpChoice(options=("--skip-triggers", *ignore_options))
            source.dump(relationship, stream, self._progress("MiB read"), choice)
        triggers = io.BytesIO()
        choice = DumpChoice(options=("--no-create-info", "--triggers", *ignore_options), schema_only=True)
        source.dump(relationship, triggers, lambda _count: None, choice)
        return _undefined(triggers.getvalue())

    def _restore(self, server: ScratchDatabase, backup: Backup) -> str:
        """Like :meth:`_fetch`, but read from a backup of the source."""
        self._tell(f"restoring the database of {backup.id}")
        server.stop()
        directory = server.data_directory
        with Nodes(self._plan.source.environment) as nodes, reading(some_node(nodes), backup, "database") as stream:
            server.run(["sh", "-ec", UNPACK, "sh", directory], stdin=stream, timeout=STATEMENT_SECONDS)
        server.start()
        name = _name(self._plan.source, self._plan)
        server.sql(f"CREATE DATABASE {DATA} CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci; CREATE DATABASE {OWN}")
        ignore_options = self._without_broken(server.sql(broken_views(name)), name)
        dump = ["mariadb-dump", *DUMP, "--skip-triggers", *ignore_options, name]
        with server.stream(dump) as process, _into(server, DATA) as stream:
            assert process.stdout is not None
            while block := process.stdout.read(BLOCK_BYTES):
                stream.write(block)
        return _undefined(
            server.run(["mariadb-dump", *DUMP, "--no-data", "--no-create-info", *ignore_options, name]).encode()
        )

    def _without_broken(self, views: str, database: str) -> list[str]:
        """Log the broken views and return the dump options that skip them."""
        for view in views.splitlines():
            self._tell(f"skipping the view {view}: it refers to something that does not exist")
        return [f"--ignore-table={database}.{view}" for view in views.splitlines()]

    def _clean(self, server: ScratchDatabase) -> None:
        rules = self._plan.rules
        self._tell("sanitizing the data")
        clean(server, DATA, rules, self._tell)
        count = check_addresses(server, DATA, rules)
        self._run.result["columns_searched"] = count
        self._tell(f"checked {count} columns: no e-mail addresses remain")

    def _keep_own(self, server: ScratchDatabase) -> None:
        """Apply the target's preserved rows and settings to the scratch database."""
        rules = self._plan.rules
        target, relationship = self._plan.target, self._plan.relationship
        data, target_tables = schema_of(server, DATA), target.tables(relationship)
        for table, (rule, _place) in rules.kept.items():
            if table not in data:
                continue
            if table not in target_tables:
                server.sql(leave(table, rule), DATA, timeout=STATEMENT_SECONDS)
                continue
            choice = DumpChoice((table,), options=("--skip-triggers", f"--where={condition(rule)}"))
            with _into(server, OWN) as stream:
                target.dump(relationship, stream, lambda _count: None, choice)
            server.sql(merge(table, rule, data, schema_of(server, OWN), OWN), DATA, timeout=STATEMENT_SECONDS)
            self._tell(f"{table}: preserved {'all' if rule == 'all' else 'some'} rows of {target.environment.name}")
        if rules.settings:
            server.sql(settings(rules.settings, f"https://{target.environment.domain}/", data), DATA)

    def _place(self, server: ScratchDatabase) -> None:
        """Load the tables into a temporary database on the target."""
        self._lease.check()
        self._tell(f"writing the data to {self._plan.target.environment.name}")
        ignore_options = [f"--ignore-table={DATA}.{view}" for view in self._view_names(server)]
        argv = ["mariadb-dump", *DUMP, "--skip-triggers", *ignore_options, DATA]
        with server.stream(argv) as process:
            assert process.stdout is not None
            self._database.load(self._counted(process.stdout))

    def _verify(self, server: ScratchDatabase) -> None:
        self._tell("verifying the row counts")
        sent = row_counts(lambda sql: server.sql(sql, timeout=STATEMENT_SECONDS), DATA)
        arrived = row_counts(self._database.server.sql, self._database.source)
        if differences := count_differences(sent, arrived):
            raise RemoteError(f"the copy is incomplete: {differences}", "the database is unchanged; run it again")

    def _views(self, server: ScratchDatabase) -> str:
        names = self._view_names(server)
        if not names:
            return ""
        dump = server.run(["mariadb-dump", *DUMP, "--no-data", "--skip-triggers", DATA, *names])
        return _undefined(dump.encode())

    @staticmethod
    def _view_names(server: ScratchDatabase) -> list[str]:
        query = "SELECT TABLE_NAME FROM information_schema.VIEWS WHERE TABLE_SCHEMA = DATABASE()"
        return server.sql(query, DATA).split()

    def _replace(self, extras: str) -> None:
        """Swap the new database in and run the ``after`` commands. Restore the old database if that fails."""
        target = self._plan.target
        self._tell("swapping in the new database")
        try:
            with shielded():
                self._database.exchange(extras)
            for command in self._plan.rules.after:
                self._tell(f"{target.environment.name}: {command}")
                target.run(command, self._tell)
        except BaseException:
            if self._database.kept:
                self._tell("restoring the old database")
                with shielded():
                    self._database.take_back()
            raise

    def _counted(self, stream: IO[bytes]) -> Iterator[bytes]:
        log, count = self._progress("MiB written"), 0
        while block := stream.read(BLOCK_BYTES):
            yield block
            count += len(block)
            log(count)
        self._run.result["bytes"] = count

    def _progress(self, unit: str) -> Callable[[int], None]:
        last_logged = time.monotonic()

        def log(count: int) -> None:
            nonlocal last_logged
            if time.monotonic() - last_logged > TOLD_EVERY_SECONDS:
                last_logged = time.monotonic()
                self._tell(f"{count // MIB} {unit}")

        return log


@contextmanager
def _into(server: ScratchDatabase, database: str) -> Iterator[Sink]:
    """Yield a sink that runs SQL in a database of the scratch server."""
    argv = ["mariadb", "--binary-mode", "--max-allowed-packet=1G", database]
    with server.stream(argv, stdin=subprocess.PIPE) as process:
        assert process.stdin is not None
        sink = DefinersRemoved(process.stdin)
        yield sink
        sink.finish()


def _undefined(dump: bytes) -> str:
    return b"".join(without_definers(dump.splitlines(keepends=True))).decode()
