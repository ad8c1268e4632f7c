# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a load, which either completes or leaves the live database unchanged."""

from __future__ import annotations

import io
import itertools
import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, replace

from trivet.changes.load import previous, scratch
from trivet.changes.load.dump import Dump, Target
from trivet.changes.load.plan import Plan
from trivet.changes.sync.exchange import Contents, drop, swap_database_names
from trivet.changes.sync.server import Machine
from trivet.changes.sync.target import TargetDatabase
from trivet.errors import LeaseHeld, RemoteError, TrivetError
from trivet.machines.app_access.application import ApplicationClient
from trivet.node.common.sql import literal
from trivet.signals import defer_signals
from trivet.text import abbreviate

DUMP_SESSION = b"SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+00:00', foreign_key_checks = 0;\n"
"""The settings from mysqldump's header. NO_AUTO_VALUE_ON_ZERO preserves id 0 of Magento's admin store."""
SCRIPT_SESSION = b"SET sql_mode = CONCAT(@@sql_mode, ',NO_AUTO_VALUE_ON_ZERO'), autocommit = %d;\n"
UNCHANGED = "the database is unchanged; fix the cause, and load it again"


@dataclass(frozen=True)
class Connection:
    """An application's connection to the database with this relationship name."""

    inside: ApplicationClient
    relationship: str

    @property
    def database(self) -> str:
        """The database's name on the server."""
        return str(self.inside.relationships[self.relationship]["path"])

    @property
    def user(self) -> str:
        return str(self.inside.relationships[self.relationship]["username"])

    def run(self, name: str, session: bytes, blocks: Iterable[bytes], remedy: str, **login: str) -> None:
        """Run SQL after one line of session settings, and correct the line number in any error for that line."""
        try:
            self.inside.load(self.relationship, itertools.chain([session], blocks), **login)
        except RemoteError as error:
            message = re.sub(r"(?<= at line )\d+", lambda line: str(int(line[0]) - 1), error.message, count=1)
            raise RemoteError(f"{name}: {message}", remedy) from error


def run_script(connection: Connection, plan: Plan, dump: Dump) -> None:
    """Run SQL that defines no table in the live database, in one transaction unless it contains a ROLLBACK."""
    session = SCRIPT_SESSION % plan.summary.rolls_back
    remedy = "changes up to the last CREATE, ALTER, DROP or TRUNCATE remain, and later ones were undone; fix the cause"
    if plan.summary.rolls_back:
        remedy = "committed changes remain; fix the cause"
    connection.run(plan.name, session, itertools.chain(dump.blocks(), [b"COMMIT;\n"]), remedy)


@dataclass(frozen=True)
class TableLoad:
    """Loads tables through a scratch database.

    Attributes:
        machine: The machine of the database writer.
        check_lease: Raises if the lease is lost.
    """

    connection: Connection
    machine: Machine
    progress: Callable[[str], None]
    check_lease: Callable[[], None]

    def run(self, plan: Plan, dump: Dump) -> Plan:
        """Load, verify and swap, and return the updated plan. On failure, the live database is unchanged."""
        name = self.connection.database
        target = TargetDatabase(self.machine, name, (swap_database_names(name)[0], previous.previous_name(name)))
        try:
            self.progress("loading into a scratch database")
            scratch.create(target, plan.placeholders)
            # Views resolve only while their definer exists.
            with scratch.loading_account(target, self.connection.user) as user:
                self.connection.run(plan.name, DUMP_SESSION, dump.blocks(), UNCHANGED, schema=target.source, user=user)
                plan = replace(plan, summary=dump.summary, live=target.contents(name))
                plan.check()
                self.progress("verifying the scratch database")
                loaded = self._verify(target, plan)
                definitions = scratch.take_definitions(target, plan.placeholders)
            self.check_lease()
            self.progress("swapping it with the live database")
            with defer_signals():
                with previous.set_aside(target):
                    self._swap(target, plan, loaded, definitions)
                target.server.sql(drop(target.source))
        except LeaseHeld:
            # The scratch database may now be another run's.
            raise
        except BaseException as error:
            if target.was_undone and isinstance(error, TrivetError):
                error.next_command = (
                    "the old tables were restored; fix the cause, and load it again. Writes made during the swap are "
                    f"in the database {target.source} until the next load or sync"
                )
            elif not (target.kept or target.was_undone):
                with suppress(TrivetError):
                    target.server.sql(drop(target.source))
            raise
        return plan

    def _verify(self, target: TargetDatabase, plan: Plan) -> Contents:
        loaded = target.contents(target.source)
        databases = {
            item["path"] for item in self.connection.inside.relationships.values() if item["scheme"] == "mysql"
        }
        problems = [
            *scratch.missing_objects(target, target.source, plan.summary),
            *scratch.table_problems(target, plan.summary, plan.placeholders),
            *scratch.broken_triggers(plan.summary, {*loaded.tables, *loaded.views}, databases),
        ]
        _require_none(plan, problems)
        return replace(loaded, tables=tuple(table for table in loaded.tables if table not in plan.placeholders))

    def _swap(self, target: TargetDatabase, plan: Plan, loaded: Contents, definitions: str) -> None:
        source = f"information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = {literal(target.name)}"
        triggers = dict(map(tuple, target.server.rows("TRIGGER_NAME, EVENT_OBJECT_TABLE", source)))
        target.exchange("", plan.leaving(triggers, loaded), loaded.tables, record=previous.record)
        try:
            # Create them with the application's account, so that it becomes their definer.
            blocks = Dump(io.BytesIO(definitions.encode()), plan.name, Target(target.name)).blocks()
            self.connection.run(f"the triggers and views of {plan.name}", DUMP_SESSION, blocks, UNCHANGED)
            _require_none(plan, list(scratch.missing_objects(target, target.name, plan.summary)))
        except BaseException:
            target.undo_swap()
            raise


def _require_none(plan: Plan, problems: list[str]) -> None:
    if problems:
        summary = abbreviate(problems, "; ", conjunction="; and")
        raise RemoteError(f"{plan.name} failed verification: {summary}", UNCHANGED)
