# SPDX-License-Identifier: GPL-3.0-or-later
"""Determine what loading a dump would change in a live database."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.changes.load.dump import Summary, Target
from trivet.changes.sync.exchange import Contents
from trivet.errors import InputError


@dataclass(frozen=True)
class Plan:
    """A fully read dump and its target.

    Attributes:
        name: The dump's file name, for messages.
        live: The target's current contents.
        replace: Also remove everything that is not in the dump.
        partial: Accept a truncated dump.
    """

    name: str
    target: Target
    live: Contents
    summary: Summary
    replace: bool = False
    partial: bool = False

    @property
    def is_script(self) -> bool:
        """Whether the dump neither creates nor drops a table, and so must run directly in the live database."""
        return not self.summary.defines_tables

    def check(self) -> None:
        """Raise InputError if the dump cannot be loaded atomically, or would leave the database empty."""
        if self.replace and not self.summary.rows:
            raise InputError(f"{self.name} creates no table, so the database would be empty", "omit --replace")
        if not self.is_script and self.summary.target_use is not None:
            line, table = self.summary.target_use
            raise InputError(
                f"{self.name}, line {line}: the dump creates tables but also uses the table {table}, which it does not"
                " create; a failure could not be undone",
                f"move that statement to a separate file, or run the whole file directly: "
                f"trivet db sql ENV < {self.name}",
            )

    @property
    def placeholders(self) -> set[str]:
        """The live tables and views that stay, and that the dump's views and triggers may use."""
        return set() if self.replace else self.summary.mentioned - self._defined - self._dropped("TABLE", "VIEW")

    @property
    def removed_tables(self) -> list[str]:
        """The live tables that are removed without a replacement."""
        return sorted(set(self.leaving({}, Contents()).tables) - self._defined)

    def leaving(self, trigger_tables: dict[str, str], loaded: Contents) -> Contents:
        """Return the objects to move out of the live database.

        Args:
            trigger_tables: The table of each live trigger.
            loaded: The contents of the scratch database, without the placeholders.
        """
        if self.replace:
            return self.live
        replaced = {*self._defined, *loaded.tables, *loaded.views}
        tables = replaced | self._dropped("TABLE")
        views, triggers = replaced | self._dropped("VIEW"), {*loaded.triggers, *self._dropped("TRIGGER")}
        return Contents(
            tuple(name for name in self.live.tables if name in tables),
            tuple(name for name in self.live.views if name in views),
            tuple(name for name, table in trigger_tables.items() if name in triggers or table in tables),
        )

    @property
    def _defined(self) -> set[str]:
        return (self.summary.rows.keys() - self.summary.renamed) | self.summary.views

    def _dropped(self, *kinds: str) -> set[str]:
        # A truncated dump can end between DROP and CREATE.
        return set() if self.partial else {name for kind, name in self.summary.dropped if kind in kinds}
