# SPDX-License-Identifier: GPL-3.0-or-later
"""An application's databases and accounts: names, passwords, and the SQL that creates them."""

from __future__ import annotations

import base64
import hashlib
import hmac
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from trivet.node.common.sql import identifier, literal

PRIVILEGES: Mapping[str, str] = {
    "ro": "SELECT",
    "rw": "SELECT, INSERT, UPDATE, DELETE",
    "admin": "ALL PRIVILEGES",
}
"""The grants for each value of an endpoint's ``privileges`` (Adobe's guide, services/mysql.md)."""
MAX_USER_LENGTH = 80
WRITE_PRIVILEGES = frozenset({"INSERT", "UPDATE", "DELETE"})
ADMIN_PRIVILEGES = frozenset(
    {
        *("CREATE", "DROP", "REFERENCES", "INDEX", "ALTER", "CREATE TEMPORARY TABLES", "LOCK TABLES", "EXECUTE"),
        *("CREATE VIEW", "SHOW VIEW", "CREATE ROUTINE", "ALTER ROUTINE", "EVENT", "TRIGGER", "DELETE HISTORY"),
    }
)
"""What ``ALL PRIVILEGES`` on a database includes besides reading and writing (MariaDB 10.11, GRANT)."""


@dataclass(frozen=True, slots=True)
class Account:
    """A database account. ``rights`` maps each database name to ``ro``, ``rw`` or ``admin``."""

    user: str
    password: str
    rights: Mapping[str, str]


def user_name(application: str, service: str, endpoint: str) -> str:
    return re.sub(r"[^a-z0-9_]", "_", f"app_{application}_{service}_{endpoint}".lower())[:MAX_USER_LENGTH]


def derive_password(key: str, *names: str) -> str:
    """Derive a password from the secret ``application_key``, so that it need not be stored."""
    digest = hmac.new(key.encode(), "/".join(names).encode(), hashlib.sha256).digest()
    return base64.urlsafe_b64encode(digest).decode().rstrip("=")


def accounts_script(accounts: Sequence[Account]) -> str:
    """Return idempotent SQL, with the delimiter ``//``, that creates the databases and accounts.

    Every statement is guarded by a read. Galera replicates even a no-op ``CREATE DATABASE IF NOT EXISTS`` with
    priority, which aborts transactions that are committing in that database (error 1213 on MariaDB 10.11.19).

    The active release uses the same accounts, so privileges are granted before any are revoked.
    """
    names = sorted({name for account in accounts for name in account.rights})
    return "\n".join([*map(_database_script, names), *map(_account_script, accounts)]) + "\n"


def _database_script(name: str) -> str:
    missing = f"NOT EXISTS (SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = {literal(name)})"
    create = f"CREATE DATABASE IF NOT EXISTS {identifier(name)} CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci"
    return _only_if(missing, create)


def _account_script(account: Account) -> str:
    user, password = literal(account.user), literal(account.password)
    grantee = f"{user}@'%'"
    known = f"SELECT 1 FROM mysql.global_priv WHERE User = {user} AND Host = '%'"
    secret = f"JSON_VALUE(Priv, '$.authentication_string') = PASSWORD({password})"
    names = ", ".join(literal(name) for name in sorted(account.rights))
    surplus = f"SELECT Db FROM mysql.db WHERE User = {user} AND Host = '%' AND Db NOT IN ({names})"
    return "\n".join(
        [
            _only_if(f"NOT EXISTS ({known})", f"CREATE USER IF NOT EXISTS {grantee} IDENTIFIED BY {password}"),
            *(_grant_script(grantee, name, right) for name, right in sorted(account.rights.items())),
            _only_if(f"NOT EXISTS ({known} AND {secret})", f"ALTER USER {grantee} IDENTIFIED BY {password}"),
            f"""BEGIN NOT ATOMIC
  FOR surplus IN ({surplus}) DO
    EXECUTE IMMEDIATE CONCAT('REVOKE ALL PRIVILEGES ON `', surplus.Db, '`.* FROM ', {literal(grantee)});
  END FOR;
END//""",
        ]
    )


def _grant_script(grantee: str, database: str, right: str) -> str:
    """Return SQL that grants an access level and then revokes any excess, unless the privileges already match."""
    excess = ADMIN_PRIVILEGES | (WRITE_PRIVILEGES if right == "ro" else frozenset())
    statements = [f"GRANT {PRIVILEGES[right]} ON {identifier(database)}.* TO {grantee}"]
    if right == "admin":
        wanted = ADMIN_PRIVILEGES | WRITE_PRIVILEGES | {"SELECT"}
    else:
        wanted = (WRITE_PRIVILEGES | {"SELECT"}) - excess
        statements.append(f"REVOKE {', '.join(sorted(excess))} ON {identifier(database)}.* FROM {grantee}")
    count_query = (
        "SELECT COUNT(*) FROM information_schema.SCHEMA_PRIVILEGES"
        f" WHERE GRANTEE = {literal(grantee)} AND TABLE_SCHEMA = {literal(database)}"
    )
    wanted_list = ", ".join(literal(item) for item in sorted(wanted))
    differs = (
        f"({count_query}) <> {len(wanted)} OR ({count_query} AND PRIVILEGE_TYPE IN ({wanted_list})) <> {len(wanted)}"
    )
    return _only_if(differs, *statements)


def _only_if(condition: str, *statements: str) -> str:
    body = "".join(f"    {statement};\n" for statement in statements)
    return f"BEGIN NOT ATOMIC\n  IF {condition} THEN\n{body}  END IF;\nEND//"
