# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a sync, for example from Production to Staging."""

from __future__ import annotations

import io
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import IO, Any

from trivet.changes.backup.backups import reachable_node
from trivet.changes.backup.verify import stream_backup
from trivet.changes.run.remote import flush_shared_files
from trivet.changes.run.tracked_run import TrackedRun, track_run
from trivet.changes.sync.dumps import DefinerFilter, without_definers
from trivet.changes.sync.email_scan import has_address_in_name
from trivet.changes.sync.plan import SyncPlan
from trivet.changes.sync.preserved_data import condition, discard_rows_sql, merge_rows_sql, settings_sql
from trivet.changes.sync.sanitize import STATEMENT_SECONDS, LogFunction, check_addresses, sanitize, schema_of
from trivet.changes.sync.schema import broken_views
from trivet.changes.sync.server import NodeMachine
from trivet.changes.sync.target import TargetDatabase
from trivet.errors import LeaseHeld, RemoteError, TrivetError
from trivet.machines.app_access.application import ApplicationClient, DumpChoice, first_reachable_node
from trivet.machines.app_access.streams import Sink
from trivet.machines.remote import Nodes, observe
from trivet.machines.scratch import ScratchDatabase, scratch_database, scratch_image
from trivet.model import Environment, Node
from trivet.node.common.row_counts import count_differences, row_counts
from trivet.node.health.facts import LeaseMode
from trivet.node.services.backup.catalogue import Backup
from trivet.node.services.database.roles import writer
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.signals import defer_signals

MIB = 1024 * 1024
PROGRESS_INTERVAL_SECONDS = 5.0
DUMP = (
    *("mariadb-dump", "--quick", "--no-tablespaces", "--hex-blob", "--skip-lock-tables", "--skip-add-locks"),
    "--max-allowed-packet=1G",
)
DATA, PRESERVED = "data", "own"
"""Databases on the scratch server: the source's data, and the target's preserved rows."""
CREATE_DATABASES = (
    f"CREATE DATABASE {DATA} CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci; CREATE DATABASE {PRESERVED}"
)
MEMORY_MIB = 2048
UNPACK_SCRIPT = """
rm -rf "$1"/*
mbstream --extract --directory "$1"
ulimit -n "$(ulimit -Hn)"
mariadb-backup --prepare --target-dir="$1" 2>/tmp/prepare || { tail -n 3 /tmp/prepare >&2; exit 1; }
"""
"""Unpacks and prepares a database backup in a server's data directory."""


def sync(plan: SyncPlan, log: LogFunction) -> dict[str, Any]:
    """Run a sync under the target's lease and return its statistics. A failure leaves its database unchanged.

    Files are copied first. They overwrite files of the same name, and none is deleted.
    """
    environment = plan.target.environment
    started = time.monotonic()
    with (
        Nodes(environment) as nodes,
        track_run(nodes, "sync", plan.purpose, mode=LeaseMode.NO_CHANGE) as run,
    ):
        for mount in plan.mounts:
            run.result["files"] = run.result.get("files", 0) + _copy_files(plan, mount, log)
            flush_shared_files(nodes)
            run.lease.check()
        if plan.database:
            database = TargetDatabase(NodeMachine(nodes, writer_of(nodes)), _database_name(plan.target, plan))
            _DatabaseSync(plan, run, database, log).do()
        return {**run.result, "seconds": round(time.monotonic() - started, 1)}


def _copy_files(plan: SyncPlan, mount: str, log: LogFunction) -> int:
    log(f"copying the files of {mount}")

    def should_copy(name: str) -> bool:
        return not (plan.cleaned and has_address_in_name(name, plan.rules.addresses))

    count = plan.source.copy_mount(mount, plan.target, plan.rules.left_out, should_copy)
    log(f"copied {count} files of {mount}")
    return count


def writer_of(nodes: Nodes) -> Node:
    """Return the database writer, or any reachable node if the proxies do not agree on one."""
    name = writer(observe(nodes).facts)
    return nodes.environment.node(name) if name else first_reachable_node(nodes)


def _database_name(client: ApplicationClient, plan: SyncPlan) -> str:
    return str(client.relationships[plan.relationship]["path"])


class _DatabaseSync:
    """Copies the source's database through a scratch database and swaps it into the target."""

    def __init__(self, plan: SyncPlan, run: TrackedRun, database: TargetDatabase, log: LogFunction) -> None:
        self._plan = plan
        self._run = run
        self._database = database
        self._log = log

    def do(self) -> None:
        """Run the copy. On failure, the target keeps its old database."""
        try:
            target = self._plan.target.environment
            image = scratch_image(target.terms[DEBIAN_RELEASE], target.database_source)
            with scratch_database(self._log, memory_mib=MEMORY_MIB, label="sync", image=image) as server:
                extras = self._fetch(server)
                if self._plan.cleaned:
                    self._sanitize(server)
                self._preserve_target_data(server)
                self._upload(server)
                self._verify(server)
                extras += self._views(server)
            self._run.lease.check()
            self._replace(extras)
        except LeaseHeld:
            # The temporary databases may now belong to another run.
            raise
        except BaseException:
            if self._database.kept:
                self._log(f"the old database is kept as {self._database.kept} until the next sync")
            else:
                # If this fails too, the next run removes the temporary databases.
                with suppress(TrivetError):
                    self._database.forget()
            raise
        self._database.forget()

    def _fetch(self, server: ScratchDatabase) -> str:
        """Copy the source into the scratch database, and return the SQL of its triggers."""
        source, relationship = self._plan.source, self._plan.relationship
        name = _database_name(source, self._plan)
        if self._plan.backup is not None:
            return restore_backup(server, source.environment, self._plan.backup, name, self._log)
        self._log(f"reading {self._plan.size_bytes / MIB:.0f} MiB from {source.environment.name}")
        server.sql(CREATE_DATABASES)
        ignore_options = _skip_broken_views(source.query(relationship, broken_views(name)), name, self._log)
        with _sql_sink(server, DATA) as stream:
            choice = DumpChoice(options=("--skip-triggers", *ignore_options))
            source.dump(relationship, stream, self._progress("MiB read"), choice)
        triggers = io.BytesIO()
        choice = DumpChoice(options=("--no-create-info", "--triggers", *ignore_options), schema_only=True)
        source.dump(relationship, triggers, lambda _count: None, choice)
        return _strip_definers(triggers.getvalue())

    def _sanitize(self, server: ScratchDatabase) -> None:
        rules = self._plan.rules
        self._log("sanitizing the data")
        sanitize(server, DATA, rules, self._log)
        count = check_addresses(server, DATA, rules)
        self._run.result["columns_searched"] = count
        self._log(f"checked {count} columns: no e-mail addresses remain")

    def _preserve_target_data(self, server: ScratchDatabase) -> None:
        """Apply the target's preserved rows and settings to the scratch database."""
        rules = self._plan.rules
        target, relationship = self._plan.target, self._plan.relationship
        data, target_tables = schema_of(server, DATA), target.tables(relationship)
        for table, (rule, _place) in rules.kept.items():
            if table not in data:
                continue
            if table not in target_tables:
                server.sql(discard_rows_sql(table, rule), DATA, timeout=STATEMENT_SECONDS)
                continue
            choice = DumpChoice((table,), options=("--skip-triggers", f"--where={condition(rule)}"))
            with _sql_sink(server, PRESERVED) as stream:
                target.dump(relationship, stream, lambda _count: None, choice)
            merge = merge_rows_sql(table, rule, data, schema_of(server, PRESERVED), PRESERVED)
            server.sql(merge, DATA, timeout=STATEMENT_SECONDS)
            self._log(f"{table}: preserved {'all' if rule == 'all' else 'some'} rows of {target.environment.name}")
        if rules.settings:
            server.sql(settings_sql(rules.settings, f"https://{target.environment.domain}/", data), DATA)

    def _upload(self, server: ScratchDatabase) -> None:
        """Load the tables into a temporary database on the target."""
        self._run.lease.check()
        self._log(f"writing the data to {self._plan.target.environment.name}")
        ignore_options = [f"--ignore-table={DATA}.{view}" for view in self._view_names(server)]
        argv = [*DUMP, "--skip-triggers", *ignore_options, DATA]
        with server.stream(argv) as process:
            assert process.stdout is not None
            self._database.load(self._read_with_progress(process.stdout))

    def _verify(self, server: ScratchDatabase) -> None:
        self._log("verifying the row counts")
        sent = row_counts(lambda sql: server.sql(sql, timeout=STATEMENT_SECONDS), DATA)
        arrived = row_counts(self._database.server.sql, self._database.source)
        if differences := count_differences(sent, arrived):
            raise RemoteError(f"the copy is incomplete: {differences}", "the database is unchanged; run it again")

    def _views(self, server: ScratchDatabase) -> str:
        names = self._view_names(server)
        if not names:
            return ""
        dump = server.run([*DUMP, "--no-data", "--skip-triggers", DATA, *names])
        return _strip_definers(dump.encode())

    @staticmethod
    def _view_names(server: ScratchDatabase) -> list[str]:
        query = "SELECT TABLE_NAME FROM information_schema.VIEWS WHERE TABLE_SCHEMA = DATABASE()"
        return server.sql(query, DATA).splitlines()

    def _replace(self, extras: str) -> None:
        """Swap the new database in and run the ``after`` commands. Restore the old database if that fails."""
        target = self._plan.target
        self._log("swapping in the new database")
        try:
            with defer_signals():
                self._database.exchange(extras)
            for command in self._plan.rules.after:
                self._log(f"{target.environment.name}: {command}")
                target.run(command, self._log)
        except BaseException:
            if self._database.kept:
                self._log("restoring the old database")
                with defer_signals():
                    self._database.undo_swap()
            raise

    def _read_with_progress(self, stream: IO[bytes]) -> Iterator[bytes]:
        log, count = self._progress("MiB written"), 0
        while block := stream.read(MIB):
            yield block
            count += len(block)
            log(count)
        self._run.result["bytes"] = count

    def _progress(self, unit: str) -> Callable[[int], None]:
        last_logged = time.monotonic()

        def log(count: int) -> None:
            nonlocal last_logged
            if time.monotonic() - last_logged > PROGRESS_INTERVAL_SECONDS:
                last_logged = time.monotonic()
                self._log(f"{count // MIB} {unit}")

        return log


def restore_backup(server: ScratchDatabase, source: Environment, backup: Backup, name: str, log: LogFunction) -> str:
    """Copy a database of a backup into the scratch database :data:`DATA`, and return the SQL of its triggers."""
    log(f"restoring the database of {backup.id}")
    server.stop()
    directory = server.data_directory
    with Nodes(source) as nodes, stream_backup(reachable_node(nodes), backup, "database") as stream:
        server.run(["sh", "-ec", UNPACK_SCRIPT, "sh", directory], stdin=stream, timeout=STATEMENT_SECONDS)
    server.start()
    server.sql(CREATE_DATABASES)
    ignore_options = _skip_broken_views(server.sql(broken_views(name)), name, log)
    dump = [*DUMP, "--skip-triggers", *ignore_options, name]
    with server.stream(dump) as process, _sql_sink(server, DATA) as sink:
        assert process.stdout is not None
        while block := process.stdout.read(MIB):
            sink.write(block)
    triggers = server.run([*DUMP, "--no-data", "--no-create-info", *ignore_options, name])
    return _strip_definers(triggers.encode())


def _skip_broken_views(views: str, database: str, log: LogFunction) -> list[str]:
    for view in views.splitlines():
        log(f"skipping the view {view}: it refers to something that does not exist")
    return [f"--ignore-table={database}.{view}" for view in views.splitlines()]


@contextmanager
def _sql_sink(server: ScratchDatabase, database: str) -> Iterator[Sink]:
    """Yield a sink that runs SQL in a database of the scratch server."""
    argv = ["mariadb", "--binary-mode", "--max-allowed-packet=1G", database]
    with server.stream(argv, stdin=subprocess.PIPE) as process:
        assert process.stdin is not None
        sink = DefinerFilter(process.stdin)
        yield sink
        sink.finish()


def _strip_definers(dump: bytes) -> str:
    return b"".join(without_definers(dump.splitlines(keepends=True))).decode()
