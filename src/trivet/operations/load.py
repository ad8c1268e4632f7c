# SPDX-License-Identifier: GPL-3.0-or-later
"""Load a dump into an application's database, and manage the tables that the last load replaced."""

from __future__ import annotations

import hashlib
import shutil
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import IO

from trivet.changes.load import previous
from trivet.changes.load.dump import Dump, Summary, Target
from trivet.changes.load.plan import Plan
from trivet.changes.load.previous import Previous
from trivet.changes.load.run import Connection, TableLoad, run_script
from trivet.changes.run.tracked_run import track_run
from trivet.changes.sync.dumps import decompressed
from trivet.changes.sync.exchange import Contents, contents_query
from trivet.changes.sync.run import writer_of
from trivet.changes.sync.server import Machine, NodeMachine
from trivet.containers.locks import locked
from trivet.errors import InputError
from trivet.machines.app_access.application import ApplicationClient
from trivet.machines.remote import Nodes
from trivet.node.health.facts import LeaseMode
from trivet.paths import ensure_directory, state_directory
from trivet.signals import interrupt_on_termination
from trivet.text import abbreviate

SHOWN_TABLES = 20

Count = Callable[[int], None]
"""Called with the number of bytes read so far."""


@dataclass
class LoadResult:
    """The result of a load.

    Attributes:
        changes: How often each change was made to the dump, by description.
        removed_tables: The tables that were dropped.
        previous: The databases that hold the replaced tables.
    """

    tables: int = 0
    changes: Counter[str] = field(default_factory=Counter)
    removed_tables: list[str] = field(default_factory=list)
    previous: list[str] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Load:
    """A dump and its target.

    Attributes:
        name: The dump's file name, for messages.
        replace: Also drop the tables that are not in the dump.
        partial: Accept a truncated dump.
        progress: Called with a message when a step starts.
    """

    inside: ApplicationClient
    relationship: str
    name: str
    replace: bool = False
    partial: bool = False
    progress: Callable[[str], None] = lambda _line: None

    def __post_init__(self) -> None:
        """Fail if the application has no such database."""
        self.inside.client(self.relationship, terminal=False)

    @property
    def database(self) -> str:
        """The database's name on the server."""
        return Connection(self.inside, self.relationship).database

    def examine(self, stream: IO[bytes], count: Count) -> list[Plan]:
        """Read a seekable dump to its end, and change nothing. Return a plan for each database that it writes to.

        Raises:
            InputError: It cannot be loaded.
        """
        plans = [self._examine(stream, count, self.database)]
        plans += [self._examine(stream, count, name) for name in sorted(plans[0].summary.databases - {self.database})]
        return plans

    def run(self, stream: IO[bytes], count: Count, plans: Sequence[Plan] | None = None) -> LoadResult:
        """Load the dump. With ``replace``, the stream need not be seekable.

        Args:
            plans: The result of :meth:`examine`, if that has run.

        Raises:
            TrivetError: The dump is invalid, the server rejects a statement, or the verification fails.
        """
        if plans is None:
            plans = [self._plan(self.database)] if self.replace else self.examine(stream, count)
        loaded = LoadResult()
        for plan in plans:
            if stream.seekable():
                stream.seek(0)
            with interrupt_on_termination(), decompressed(stream, count, self.name) as sql:
                self._run(plan, sql, loaded)
        return loaded

    def _run(self, plan: Plan, sql: IO[bytes], loaded: LoadResult) -> None:
        connection = self._connections()[plan.target.name]
        is_script = plan.is_script and not self.replace
        one_transaction = is_script and not plan.summary.rolls_back
        dump = Dump(sql, self.name, plan.target, partial=self.partial, one_transaction=one_transaction)
        if is_script:
            run_script(connection, plan, dump)
        else:
            with _exclusive(connection, f"load {self.name}") as (machine, check_lease):
                plan = TableLoad(connection, machine, self.progress, check_lease).run(plan, dump)
            loaded.removed_tables += plan.removed_tables
            loaded.previous.append(previous.previous_name(connection.database))
        loaded.tables += len(dump.summary.rows)
        loaded.changes += dump.summary.changes

    def _examine(self, stream: IO[bytes], count: Count, database: str) -> Plan:
        plan = self._plan(database)
        stream.seek(0)
        with decompressed(stream, count, self.name) as sql:
            dump = Dump(sql, self.name, plan.target, partial=self.partial)
            for _block in dump.blocks():
                pass
        plan = replace(plan, summary=dump.summary)
        plan.check()
        return plan

    def _plan(self, database: str) -> Plan:
        connections = self._connections()
        live = Contents.read(self.inside.query(connections[database].relationship, contents_query(database)))
        target = Target(database)
        if not self.replace:
            target = Target(database, {*live.tables, *live.views}, self.database, connections.keys())
        return Plan(self.name, target, live, Summary(), self.replace, self.partial)

    def _connections(self) -> dict[str, Connection]:
        """Return the application's databases by name, each with a relationship that can write."""
        names = [name for name, item in self.inside.relationships.items() if item["scheme"] == "mysql"]
        names.sort(key=lambda name: (name == self.relationship, not name.endswith("-slave")))
        return {item.database: item for item in (Connection(self.inside, name) for name in names)}


@dataclass(frozen=True, slots=True)
class PreviousDatabase:
    """The tables that the last load into a database replaced."""

    inside: ApplicationClient
    relationship: str

    def __post_init__(self) -> None:
        """Fail if the application has no such database."""
        self.inside.client(self.relationship, terminal=False)

    @property
    def _connection(self) -> Connection:
        return Connection(self.inside, self.relationship)

    def find(self) -> Previous | None:
        """Describe the previous database, or return None if there is none."""
        with Nodes(self.inside.environment) as nodes:
            return previous.find(_server_machine(self._connection, nodes), self._connection.database)

    def remove(self) -> None:
        """Drop the previous database, if it exists."""
        with _exclusive(self._connection, "remove the previous database") as (machine, _check):
            previous.remove(machine, self._connection.database)

    def restore(self) -> None:
        """Swap it with the tables that replaced it. A second call undoes the first.

        Raises:
            InputError: There is none, or it is incomplete.
        """
        with (
            interrupt_on_termination(),
            _exclusive(self._connection, "restore the previous database") as (machine, _check),
        ):
            previous.restore(machine, self._connection.database)


@contextmanager
def seekable(stream: IO[bytes]) -> Iterator[IO[bytes]]:
    """Copy a pipe to a temporary file. Avoid ``/tmp``, which Debian 13 keeps in memory."""
    directory = ensure_directory(state_directory())
    with tempfile.TemporaryFile(dir=directory) as file:
        try:
            shutil.copyfileobj(stream, file)
            file.flush()
        except OSError as error:
            raise InputError(
                f"standard input cannot be stored in {directory}: {error}", "pass a file instead"
            ) from error
        yield file


@contextmanager
def _exclusive(connection: Connection, purpose: str) -> Iterator[tuple[Machine, Callable[[], None]]]:
    """Lock the environment. Yield the database server's machine, and a function that checks that the lock is held."""
    environment = connection.inside.environment
    with Nodes(environment) as nodes:
        if connection.inside.node.door is None:
            with track_run(nodes, "load", purpose, mode=LeaseMode.NO_CHANGE) as run:
                yield _server_machine(connection, nodes), run.lease.check
        else:
            # A branch environment has no lease.
            name = hashlib.sha256(str(environment.inventory).encode()).hexdigest()[:16]
            with locked(ensure_directory(state_directory()) / f"load-{name}.lock"):
                yield _server_machine(connection, nodes), lambda: None


def _server_machine(connection: Connection, nodes: Nodes) -> Machine:
    node = connection.inside.node
    if node.door is None:
        return NodeMachine(nodes, writer_of(nodes))
    service = str(connection.inside.relationships[connection.relationship]["service"])
    return NodeMachine(nodes, replace(node, door=replace(node.door, program=(*node.door.program[:-1], service))))


def load_warnings(plan: Plan) -> Iterator[str]:
    """Yield the warnings to show before a load."""
    database = plan.target.name
    if plan.is_script:
        yield f"{plan.name} creates no table, so it runs directly in {database}, and no previous version is kept"
    elif plan.removed_tables:
        yield f"{database} will lose {describe_removed(plan.removed_tables)}"
        if not plan.summary.is_verifiable:
            yield f"{plan.name} has no end marker, so it may be truncated"


def describe_removed(tables: Sequence[str]) -> str:
    """Format the number and the first names of the tables that a load drops."""
    return f"{len(tables)} tables that are not in the dump: {abbreviate(tables, limit=SHOWN_TABLES)}"
