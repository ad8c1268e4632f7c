# SPDX-License-Identifier: GPL-3.0-or-later
"""Create the scratch database of a load and an account that can access only it, and verify what was loaded."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Collection, Iterator
from contextlib import contextmanager

from trivet.changes.load.dump import Summary
from trivet.changes.sync.exchange import qualified, recreate_database
from trivet.changes.sync.schema import broken_views
from trivet.changes.sync.target import TargetDatabase
from trivet.errors import RemoteError
from trivet.node.common.sql import identifier, literal
from trivet.node.services.database.tables import MOVABLE_TABLES

MEMORY = "MEMORY"
"""Magento's indexers use this engine. The rows are temporary and are not replicated."""
COUNT_SECONDS = 6 * 3600.0


def create(target: TargetDatabase, placeholders: Collection[str]) -> None:
    """Create the scratch database with the live database's collation.

    Args:
        placeholders: Live tables and views that the dump's views and triggers use. Each gets an empty copy.
    """
    live, scratch = identifier(target.name), identifier(target.source)
    collation = target.server.sql(f"USE {live}; SELECT @@collation_database").strip()
    copies = [
        f"CREATE TABLE {scratch}.{identifier(name)} AS SELECT * FROM {live}.{identifier(name)} LIMIT 0"
        for name in sorted(placeholders)
    ]
    target.server.sql(
        "; ".join([recreate_database(target.source), f"ALTER DATABASE {scratch} COLLATE {collation}", *copies])
    )


@contextmanager
def loading_account(target: TargetDatabase, like: str) -> Iterator[str]:
    """Yield the name of a temporary account with the same hosts and password as the account ``like``."""
    user = f"trivet_load_{hashlib.sha256(target.name.encode()).hexdigest()[:16]}"
    logins = target.server.rows("Host, authentication_string", f"mysql.user WHERE User = {literal(like)}")
    if not logins:
        raise RemoteError(f"the database server has no account {like}", "trivet redeploy ENV")
    accounts = [f"{literal(user)}@{literal(host)}" for host, _ in logins]
    # In GRANT, the name of a database is a pattern.
    pattern = identifier(re.sub(r"[_%\\]", r"\\\g<0>", target.source))
    statements = [
        f"CREATE OR REPLACE USER {account} IDENTIFIED BY PASSWORD {literal(password)};"
        f" GRANT ALL ON {pattern}.* TO {account}"
        for account, (_, password) in zip(accounts, logins, strict=True)
    ]
    try:
        target.server.sql("; ".join(statements))
        yield user
    finally:
        target.server.sql(f"DROP USER IF EXISTS {', '.join(accounts)}")


def take_definitions(target: TargetDatabase, placeholders: Collection[str]) -> str:
    """Return the SQL of all objects but tables, then drop triggers and placeholders so that the tables can move."""
    contents = target.contents(target.source)
    definitions = target.definitions(target.source, contents.views)
    drops = [f"DROP TRIGGER {identifier(name)};" for name in contents.triggers]
    drops += [f"DROP TABLE {identifier(name)};" for name in placeholders]
    target.server.script("\n".join(["SET foreign_key_checks = 0;", *drops]), target.source)
    return definitions


def missing_objects(target: TargetDatabase, database: str, summary: Summary) -> Iterator[str]:
    """Describe each table, view and trigger that is missing or broken."""
    contents = target.contents(database)
    for kind, names, present in (
        ("table", summary.rows.keys() - summary.renamed, contents.tables),
        ("view", summary.views, contents.views),
        ("trigger", summary.triggers.keys(), contents.triggers),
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
            counts[name] = f"SELECT COUNT(*) FROM {qualified(target.source, name)}{history}"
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
