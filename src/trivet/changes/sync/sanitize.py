# SPDX-License-Identifier: GPL-3.0-or-later
"""Sanitize personal data in a scratch database, and check that no e-mail addresses remain."""

from __future__ import annotations

import secrets
from collections.abc import Callable
from typing import Protocol

from trivet.changes.sync.email_scan import scan_queries
from trivet.changes.sync.schema import SCHEMA_QUERY, Schema, parse_schema
from trivet.changes.sync.statements import EMPTIED, SALT, sanitize_steps
from trivet.errors import InputError
from trivet.node.common.sql import literal
from trivet.release.project.cleaning import FILE, Rules

STATEMENT_SECONDS = 7200.0
TABLES_PER_BATCH = 50
"""Tables scanned per client process, since starting one takes longer than scanning most tables."""

LogFunction = Callable[[str], None]
"""Receives a progress message."""


class Server(Protocol):
    """The interface of a scratch database."""

    def sql(self, statement: str, database: str = "", *, timeout: float = STATEMENT_SECONDS) -> str:
        """Run statements and return their rows."""


def schema_of(server: Server, database: str) -> Schema:
    return parse_schema(server.sql(SCHEMA_QUERY, database))


def sanitize(server: Server, database: str, rules: Rules, log: LogFunction) -> None:
    """Apply the sanitization rules to a database.

    Raises:
        InputError: a rule does not match the database. Nothing was changed.
        GridError: a statement failed, for example because of an invalid condition in a rule.
    """
    setup = f"SET {SALT} = {literal(secrets.token_hex(32))}, SESSION foreign_key_checks = OFF"
    all_steps = sanitize_steps(rules, schema_of(server, database))
    emptied = [step for step in all_steps if step.what == EMPTIED]
    if emptied:
        log(f"emptied: {', '.join(step.table for step in emptied)}")
        server.sql("; ".join([setup, *(step.sql for step in emptied)]), database, timeout=STATEMENT_SECONDS)
    for step in all_steps[len(emptied) :]:
        log(f"{step.table}: {step.what}")
        # Enable foreign keys, so that deletions cascade.
        checks = "SET SESSION foreign_key_checks = ON; " if step.sql.startswith("DELETE") else ""
        server.sql(f"{setup}; {checks}{step.sql}", database, timeout=STATEMENT_SECONDS)


def check_addresses(server: Server, database: str, rules: Rules) -> int:
    """Scan every text column for e-mail addresses, and return the number of columns scanned.

    Raises:
        InputError: addresses remain. The message names the columns but not the addresses.
    """
    remaining = []
    queries = list(scan_queries(schema_of(server, database), rules.addresses))
    for first in range(0, len(queries), TABLES_PER_BATCH):
        batch = queries[first : first + TABLES_PER_BATCH]
        output = server.sql("; ".join(query.sql for query in batch), database, timeout=STATEMENT_SECONDS)
        for query, row in zip(batch, output.splitlines(), strict=True):
            remaining += [f"{query.table}.{column} ({count} rows)" for column, count in query.found(row)]
    if remaining:
        raise InputError(
            f"the sanitized data still contains e-mail addresses and was not copied: {', '.join(remaining)}",
            f"add a method such as `text` for these columns in {FILE}, or list the allowed addresses under `addresses`",
        )
    return sum(len(query.columns) for query in queries)
