# SPDX-License-Identifier: GPL-3.0-or-later
"""What a dump would do to a live database. Pure."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.changes.load.dump import Summary, Target
from trivet.changes.sync.exchange import Contents
from trivet.errors import InputError


@dataclass(frozen=True)
class Plan:
    """A dump that was read to its end, and its target.

    Attributes:
        name: Of the dump's file, for messages.
        live: What the target has now.
        replace: Everything that the dump lacks leaves the target too.
        partial: The dump may lack its end.
    """

    name: str
    target: Target
    live: Contents
    summary: Summary
    replace: bool = False
    partial: bool = False

    @property
    def is_script(self) -> bool:
        """Whether it neither creates nor drops a table, and so can only run in the live database."""
        return not self.summary.defines_tables

    def check(self) -> None:
        """Refuse what cannot be loaded as a whole or not at all.

        Raises:
            InputError: With the reason.
        """
        if self.replace and not self.summary.rows:
            raise InputError(f"{self.name} makes no table: the database would be empty", "leave --replace out")
        if not self.is_script and self.summary.target_use is not None:
            line, table = self.summary.target_use
            raise InputError(
                f"{self.name}, line {line}: it creates tables, and also uses the table {table}, which it does not"
                " create; a failure could not be undone",
                f"move that statement to a file of its own, or run all of it directly: trivet db sql ENV < {self.name}",
            )

    @property
    def placeholders(self) -> set[str]:
        """The live tables and views that stay, and that its views and triggers may use."""
        return set() if self.replace else self.summary.mentioned - self._defined - self._dropped("TABLE", "VIEW")

    @property
    def removed_tables(self) -> list[str]:
        """The live tables that leave and get no successor."""
        return sorted(set(self.leaving({}, Contents()).tables) - self._defined)

    def leaving(self, trigger_tables: dict[str, str], loaded: Contents) -> Contents:
        """What leaves the live database.

        Args:
            trigger_tables: The table of each live trigger.
            loaded: What the scratch database has, without the placeholders.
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
        # A fragment can end between DROP and CREATE.
        return set() if self.partial else {name for kind, name in self.summary.dropped if kind in kinds}
