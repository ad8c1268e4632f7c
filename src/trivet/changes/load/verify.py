# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a loaded database contains everything that the dump should have produced."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from trivet.changes.load.dump import Summary
from trivet.changes.sync.schema import broken_views
from trivet.changes.sync.target import TargetDatabase
from trivet.node.common.sql import identifier, literal
from trivet.node.services.database.tables import MOVABLE_TABLES

MEMORY = "MEMORY"
"""Magento's indexers use this engine. The rows are temporary and are not replicated."""
COUNT_SECONDS = 6 * 3600.0


def missing_objects(target: TargetDatabase, database: str, summary: Summary) -> Iterator[str]:
    """Describe each table, view and trigger that is missing or broken."""
    contents = target.contents(database)
    expected = {"table": summary.rows.keys() - summary.renamed, "view": summary.views, "trigger": summary.triggers}
    for (kind, names), present in zip(
        expected.items(), (contents.tables, contents.views, contents.triggers), strict=True
    ):
        yield from (f"the {kind} {name} is missing" for name in sorted(set(names) - set(present)))
    for name in sorted(summary.views.intersection(target.server.sql(broken_views(database)).splitlines())):
        yield f"the view {name} refers to something that does not exist"


def table_problems(target: TargetDatabase, summary: Summary, placeholders: Collection[str]) -> Iterator[str]:
    """Describe each table of the scratch database that would not be replicated or lacks rows."""
    counts = {}
    source = f"information_schema.TABLES WHERE TABLE_SCHEMA = {literal(target.source)} AND {MOVABLE_TABLES}"
    for name, engine, kind in target.server.rows("TABLE_NAME, ENGINE, TABLE_TYPE", source):
        if engine not in ("InnoDB", MEMORY):
            yield f"the table {name} uses the engine {engine}, which Galera does not replicate"
        elif name in placeholders or (engine != MEMORY and summary.rows.get(name) and name not in summary.renamed):
            history = " FOR SYSTEM_TIME ALL" if kind == "SYSTEM VERSIONED" else ""
            counts[name] = f"SELECT COUNT(*) FROM {identifier(target.source)}.{identifier(name)}{history}"
    results = target.server.sql("; ".join(counts.values()), COUNT_SECONDS).split() if counts else []
    for name, count in zip(counts, map(int, results), strict=True):
        if name in placeholders and count:
            yield f"the dump writes to the table {name}, which it does not create"
        elif count < summary.rows.get(name, 0):
            yield f"the table {name} has {count} of the dump's {summary.rows[name]} rows"


def broken_triggers(summary: Summary, tables: Collection[str], databases: Collection[str]) -> Iterator[str]:
    """Describe each trigger that writes to a missing table. MariaDB accepts it, but fails every write that fires it.

    Args:
        databases: The application's databases. Tables qualified with one of them are not checked.
    """
    for table, line in summary.trigger_writes.items():
        if table not in tables and table.rpartition(".")[0] not in databases:
            yield f"the trigger in line {line} writes to the table {table}, which does not exist"
