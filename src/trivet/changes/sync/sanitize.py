# SPDX-License-Identifier: GPL-3.0-or-later
"""Cleans a database of personal data, in a scratch database, and looks whether an e-mail address is left."""

from __future__ import annotations

import secrets
from collections.abc import Callable
from typing import Protocol

from trivet.changes.sync.email_scan import questions
from trivet.changes.sync.schema import QUESTION, Schema, read
from trivet.changes.sync.statements import EMPTIED, SALT, steps
from trivet.errors import InputError
from trivet.node.common.sql import literal
from trivet.release.project.cleaning import FILE, Rules

STATEMENT_SECONDS = 7200.0
AT_ONCE = 50
"""How many tables are searched by one client: to start it takes longer than most of them."""

Tell = Callable[[str], None]
"""Takes a line of progress."""


class Server(Protocol):
    """What is needed of a scratch database."""

    def sql(self, statement: str, database: str = "", *, timeout: float = STATEMENT_SECONDS) -> str:
        """Rows that statements give."""


def schema_of(server: Server, database: str) -> Schema:
    """Tables and columns of a database."""
    return read(server.sql(QUESTION, database))


def clean(server: Server, database: str, rules: Rules, tell: Tell) -> None:
    """Do to a database what the rules say.

    Raises:
        InputError: a rule does not fit the database: nothing was done.
        GridError: a statement failed, such as one with a condition of the rules.
    """
    begin = f"SET {SALT} = {literal(secrets.token_hex(32))}, SESSION foreign_key_checks = OFF"
    found = steps(rules, schema_of(server, database))
    emptied = [step for step in found if step.what == EMPTIED]
    if emptied:
        tell(f"emptied: {', '.join(step.table for step in emptied)}")
        server.sql("; ".join([begin, *(step.sql for step in emptied)]), database, timeout=STATEMENT_SECONDS)
    for step in found[len(emptied) :]:
        tell(f"{step.table}: {step.what}")
        # Rows that hang on one that goes, go with it.
        checks = "SET SESSION foreign_key_checks = ON; " if step.sql.startswith("DELETE") else ""
        server.sql(f"{begin}; {checks}{step.sql}", database, timeout=STATEMENT_SECONDS)


def check_addresses(server: Server, database: str, rules: Rules) -> int:
    """Look for e-mail addresses in every column that can have text; how many columns were looked through.

    Raises:
        InputError: there are some: names the columns, and not the addresses.
    """
    left = []
    asked = list(questions(schema_of(server, database), rules.addresses))
    for first in range(0, len(asked), AT_ONCE):
        some = asked[first : first + AT_ONCE]
        answers = server.sql("; ".join(question.sql for question in some), database, timeout=STATEMENT_SECONDS)
        for question, answer in zip(some, answers.splitlines(), strict=True):
            left += [f"{question.table}.{column} ({count} rows)" for column, count in question.found(answer)]
    if left:
        raise InputError(
            f"the cleaned data still have e-mail addresses, and went nowhere: {', '.join(left)}",
            f"give these columns a method in {FILE}, such as `text`, or name the addresses that may stay: `addresses`",
        )
    return sum(len(question.columns) for question in asked)
