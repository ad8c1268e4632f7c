# SPDX-License-Identifier: GPL-3.0-or-later
"""Swap tables between a live database and a scratch database on the same server, and undo the swap."""

from __future__ import annotations

import subprocess
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from trivet.changes.sync.exchange import (
    SESSION,
    Contents,
    MovedKey,
    contents_query,
    drop,
    exchange,
    recreate_database,
    split_keys,
    swap_database_names,
)
from trivet.changes.sync.schema import broken_views
from trivet.changes.sync.server import CLIENT, ROOT, Machine, Server
from trivet.errors import RemoteError
from trivet.node.common.definitions import base64_command, decode_definitions
from trivet.node.common.sql import identifier, literal
from trivet.node.services.application.shell import STREAMING_REPLICATION


@dataclass(frozen=True, slots=True)
class Swap:
    """The data needed to undo a swap.

    Attributes:
        outgoing: The tables that left the live database.
        incoming: The tables that entered it.
        definitions: SQL that recreates its previous triggers, views, routines and events.
        broken_views: Views that cannot be dumped, and therefore cannot be restored.
    """

    outgoing: tuple[str, ...] = ()
    incoming: tuple[str, ...] = ()
    definitions: str = ""
    broken_views: tuple[str, ...] = ()
    keys: tuple[MovedKey, ...] = ()


class TargetDatabase:
    """A live database, and the two temporary databases that a swap needs.

    Args:
        machine: Where its server runs.
        others: The databases for the incoming and the outgoing tables; by default :func:`swap_database_names`.

    Attributes:
        kept: After a swap, the database that holds the outgoing tables; otherwise empty.
        was_undone: Whether the incoming tables were briefly live, and so may contain new writes.
    """

    def __init__(self, machine: Machine, name: str, others: tuple[str, str] | None = None) -> None:
        self.kept = ""
        self.was_undone = False
        self.server = Server(machine)
        self.name = name
        self.source, self._outgoing = others or swap_database_names(name)
        self.swap = Swap()

    def load(self, blocks: Iterable[bytes]) -> None:
        """Fill the scratch database with trusted SQL, as the administrator."""
        self.server.sql(recreate_database(self.source))
        argv = [*CLIENT, f"--init-command={STREAMING_REPLICATION}", self.source]
        with self.server.machine.stream(argv, stdin=subprocess.PIPE) as process:
            assert process.stdin is not None
            # The client's own error explains a broken pipe.
            with suppress(BrokenPipeError):
                process.stdin.writelines(blocks)

    def exchange(
        self,
        extras: str,
        leaving: Contents | None = None,
        incoming: Sequence[str] | None = None,
        record: Callable[[str, Swap], str] = lambda _away, _swap: "",
    ) -> None:
        """Move the new tables in and the old ones out, in one statement. A failure restores the old ones.

        Args:
            extras: SQL of the new triggers and views.
            leaving: What leaves the live database; by default everything.
            incoming: The tables that enter it; by default all of the scratch database.
            record: Returns SQL for the database of the outgoing tables. It runs if the tables have moved.
        """
        live = self.contents(self.name)
        leaving = live if leaving is None else leaving
        incoming = self.contents(self.source).tables if incoming is None else tuple(incoming)
        broken = tuple(self.server.sql(broken_views(self.name)).splitlines())
        keys = (
            *split_keys(self.server, self.name, leaving.tables, self._outgoing),
            *split_keys(self.server, self.source, incoming, self.name),
        )
        definitions = self.definitions(self.name, [view for view in live.views if view not in broken])
        self.swap = Swap(leaving.tables, incoming, definitions, broken, keys)
        self.server.sql(recreate_database(self._outgoing))
        self.kept = self._outgoing
        try:
            script = exchange(self.name, leaving, self._outgoing, incoming, self.source, keys)
            self.server.script(script + record(self._outgoing, self.swap))
            self.server.script(extras, self.name)
        except BaseException:
            self.undo_swap()
            raise

    def undo_swap(self) -> None:
        """Restore the live database after a complete or partial swap."""
        swap, current = self.swap, self.contents(self.name)
        current = replace(current, tables=swap.incoming, views=tuple(set(current.views) - set(swap.broken_views)))
        if self.contents(self._outgoing).tables or set(swap.incoming) - set(self.contents(self.source).tables):
            self.was_undone = True
            keys = [replace(key, before=key.after, after=key.before) for key in swap.keys]
            self.server.script(exchange(self.name, current, self.source, swap.outgoing, self._outgoing, keys))
        else:
            # No table has moved, but some triggers, views and foreign keys may be gone.
            drops = [f"DROP TRIGGER {identifier(name)};" for name in current.triggers]
            self.server.script("\n".join([SESSION, *drops, *(key.add(key.before) for key in swap.keys)]), self.name)
        self.server.script(f"{self.drop_routines()}\n{swap.definitions}", self.name)
        self.server.sql(drop(self._outgoing))
        self.kept = ""

    def drop_routines(self) -> str:
        name = literal(self.name)
        routines = self.server.rows(
            "ROUTINE_TYPE, ROUTINE_NAME", f"information_schema.ROUTINES WHERE ROUTINE_SCHEMA = {name}"
        )
        routines += self.server.rows("'EVENT', EVENT_NAME", f"information_schema.EVENTS WHERE EVENT_SCHEMA = {name}")
        return "\n".join(f"DROP {kind} IF EXISTS {identifier(routine)};" for kind, routine in routines)

    def forget(self) -> None:
        """Drop the two temporary databases, if they exist."""
        self.server.sql(f"{drop(self.source)}; {drop(self._outgoing)}")

    def contents(self, database: str) -> Contents:
        return Contents.read(self.server.sql(contents_query(database)))

    def definitions(self, database: str, views: Sequence[str]) -> str:
        """Return SQL that creates a database's triggers, routines and events, and the given views."""
        run, dump = self.server.machine.run, ["mariadb-dump", *ROOT, "--no-data", "--skip-lock-tables"]
        commands = [[*dump, "--no-create-info", "--triggers", "--routines", "--events", database]]
        commands += [[*dump, "--skip-triggers", "--", database, *views]] if views else []
        try:
            return "".join(decode_definitions(run(base64_command(command))) for command in commands)
        except ValueError as problem:
            raise RemoteError(f"{database}: {problem}", "create it again with a UTF-8 client") from problem
