# SPDX-License-Identifier: GPL-3.0-or-later
"""Warn about tables that Galera does not replicate consistently, which a switchover would expose.

Galera replicates only InnoDB. Without a primary key, row order can differ between members and DELETE is unsupported
(Galera Cluster, "Differences from a Standalone MySQL Server"). Imported shops may have both problems: Magento's index
tables used the MEMORY engine until 2.4.1.
"""

from __future__ import annotations

from trivet.machines.remote import Nodes
from trivet.text import abbreviate

SYSTEM_SCHEMAS = ("mysql", "sys", "information_schema", "performance_schema")
_IS_USER_TABLE = f"t.TABLE_TYPE = 'BASE TABLE' AND t.TABLE_SCHEMA NOT IN ({', '.join(map(repr, SYSTEM_SCHEMAS))})"
QUERY = (
    "SELECT t.TABLE_SCHEMA, t.TABLE_NAME, t.ENGINE, COUNT(c.CONSTRAINT_NAME)"
    " FROM information_schema.TABLES t LEFT JOIN information_schema.TABLE_CONSTRAINTS c"
    " ON c.TABLE_SCHEMA = t.TABLE_SCHEMA AND c.TABLE_NAME = t.TABLE_NAME AND c.CONSTRAINT_TYPE = 'PRIMARY KEY'"
    f" WHERE {_IS_USER_TABLE} GROUP BY t.TABLE_SCHEMA, t.TABLE_NAME, t.ENGINE"
    " HAVING t.ENGINE <> 'InnoDB' OR COUNT(c.CONSTRAINT_NAME) = 0"
)


def table_warnings(nodes: Nodes) -> tuple[str, ...]:
    """Return the warnings from the first node that responds, or none if no node does."""
    for node in nodes.environment.nodes:
        result = nodes.run(
            node, ["mariadb", "--no-defaults", "--batch", "--skip-column-names", "-e", QUERY], timeout=20
        )
        if result.code == 0:
            rows = (line.split("\t") for line in result.output.splitlines())
            return _format_warnings([row for row in rows if len(row) == 4])
    return ()


def _format_warnings(rows: list[list[str]]) -> tuple[str, ...]:
    """Return one warning per kind of problem. Each row has the schema, table, engine and number of primary keys."""
    non_innodb = [f"{schema}.{table} ({engine})" for schema, table, engine, _ in rows if engine != "InnoDB"]
    keyless = [f"{schema}.{table}" for schema, table, engine, keys in rows if engine == "InnoDB" and not int(keys)]
    warnings = []
    if non_innodb:
        warnings.append(f"Galera does not replicate these non-InnoDB tables: {abbreviate(non_innodb)}")
    if keyless:
        warnings.append(
            f"Galera cannot keep these tables consistent because they have no primary key: {abbreviate(keyless)}"
        )
    return tuple(warnings)
