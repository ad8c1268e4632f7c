# SPDX-License-Identifier: GPL-3.0-or-later
"""Loads a dump: into the database that serves, or beside it and then in its place."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import IO

from trivet.api.dumps import plain, without_definers
from trivet.api.inside import Inside
from trivet.changes.run.recorded import recorded
from trivet.changes.sync.foreign import ForeignDump
from trivet.changes.sync.run import writer_of
from trivet.changes.sync.target import OnNode, TargetDatabase
from trivet.errors import InputError, LeaseHeld, RemoteError, TrivetError
from trivet.machines.remote import Nodes
from trivet.node.common.sql import identifier
from trivet.node.health.facts import LeaseMode
from trivet.signals import ended_by_signals, shielded


@dataclass(frozen=True, slots=True)
class Load:
    """How a dump gets into a database of an application.

    Attributes:
        name: of the dump's file, for messages.
        replace: the dump takes the place of the whole database, in one moment or not at all.
        partial: it may lack its end.
        say: takes a line when a step of a replacement begins.
    """

    inside: Inside
    relationship: str
    name: str
    replace: bool = False
    partial: bool = False
    say: Callable[[str], None] = lambda _line: None

    def __post_init__(self) -> None:
        """Refuse a database that the application has not, or that cannot be replaced."""
        self.inside.client(self.relationship, terminal=False)
        if self.replace and self.inside.node.door is not None:
            raise InputError("the database of a branch cannot be replaced as a whole", "leave --replace out")

    @property
    def database(self) -> str:
        """Its name on the server."""
        return str(self.inside.relationships[self.relationship]["path"])

    def examine(self, stream: IO[bytes], count: Callable[[int], None]) -> None:
        """Read a dump to its end, and touch nothing.

        Raises:
            InputError: it cannot be loaded.
        """
        for _line in self._lines(self._dump(), stream, count):
            pass

    def run(self, stream: IO[bytes], count: Callable[[int], None]) -> ForeignDump:
        """Load it; what it had.

        Args:
            count: takes how many bytes were read so far.

        Raises:
            TrivetError: the dump is faulty, or the server refuses a line of it.
        """
        dump = self._dump()
        lines = self._lines(dump, stream, count)
        if not self.replace:
            self.inside.load(self.relationship, lines)
            return dump
        with (
            ended_by_signals(),
            Nodes(self.inside.environment) as nodes,
            recorded(nodes, "load", f"load {self.name}", mode=LeaseMode.NO_CHANGE) as run,
        ):
            self.put_in_place(TargetDatabase(OnNode(nodes, writer_of(nodes)), self.database), lines, run.lease.check)
        return dump

    def put_in_place(self, target: TargetDatabase, lines: Iterable[bytes], check: Callable[[], None]) -> None:
        """Have a database be what SQL makes, or stay as it is. The SQL has the application's rights alone.

        Args:
            check: raises when another run has the environment by now.
        """
        try:
            with target.beside_for(str(self.inside.relationships[self.relationship]["username"])) as beside:
                self.say("loading the tables beside the database")
                self._fill(beside, lines)
                check()
                self.say("putting them in its place, with their triggers and views")
                extras = target.take_extras()
            with shielded():
                self._exchange(target, extras)
                target.forget()
        except LeaseHeld:
            # What is beside the database by now may be another run's.
            raise
        except BaseException:
            if not target.kept:
                with suppress(TrivetError):
                    target.forget()
            raise

    def _fill(self, database: str, lines: Iterable[bytes]) -> None:
        try:
            # In the dump's first line, so that the server counts lines as the file does.
            self.inside.load(self.relationship, itertools.chain([f"USE {identifier(database)}; ".encode()], lines))
        except RemoteError as error:
            raise RemoteError(
                f"{self.name}: {error.message}", "the database is as it was: mend the cause, and load it again"
            ) from error

    def _exchange(self, target: TargetDatabase, extras: str) -> None:
        target.exchange("")
        try:
            self.inside.load(self.relationship, without_definers(extras.encode().splitlines(keepends=True)))
        except BaseException:
            target.take_back()
            raise

    def _dump(self) -> ForeignDump:
        own = [item["path"] for item in self.inside.relationships.values() if item["scheme"] == "mysql"]
        return ForeignDump(self.name, () if self.replace else own, partial=self.partial)

    def _lines(self, dump: ForeignDump, stream: IO[bytes], count: Callable[[int], None]) -> Iterator[bytes]:
        with plain(stream, count, self.name) as sql:
            yield from without_definers(dump.fitted(sql))
        if self.replace and not dump.tables:
            raise InputError(f"{self.name} makes no table: the database would be empty", "leave --replace out")
