# SPDX-License-Identifier: GPL-3.0-or-later
"""The scratch database of a load, and a temporary account that can access only that database."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Collection, Iterator
from contextlib import contextmanager

from trivet.changes.sync.exchange import recreate_database
from trivet.changes.sync.target import TargetDatabase
from trivet.errors import RemoteError
from trivet.node.common.sql import identifier, literal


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
