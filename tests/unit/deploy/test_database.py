# SPDX-License-Identifier: GPL-3.0-or-later
"""Databases and accounts of an application."""

from __future__ import annotations

import pytest

from trivet.changes.deploy.database import Account, accounts_script, derive_password, user_name
from trivet.errors import InputError
from trivet.release.project.services import Service
from trivet.release.runtime.access import database_name, endpoint_privileges


def service(**configuration: object) -> Service:
    return Service("mysql", "mysql", "10.11", 2048, ("mysql",), dict(configuration), 1)


def test_first_database_is_named_after_the_application() -> None:
    assert database_name("shop", "mysql", "main") == "shop"
    assert database_name("shop", "mysql", "quote") == "shop_quote"
    assert database_name("my-shop", "reports", "main") == "my_shop_reports"


def test_rejects_a_name_that_is_invalid_in_mariadb() -> None:
    with pytest.raises(InputError, match="too long"):
        database_name("shop", "mysql", "x" * 64)


def test_passwords_depend_only_on_key_and_account() -> None:
    one = derive_password("key", "shop", "mysql", "admin")
    assert one == derive_password("key", "shop", "mysql", "admin")
    assert (
        len(
            {one, derive_password("key", "shop", "mysql", "reader"), derive_password("other", "shop", "mysql", "admin")}
        )
        == 3
    )
    assert len(one) >= 40 and "'" not in one


def test_privileges_match_the_endpoint() -> None:
    given = service(
        schemas=["main", "quote"],
        endpoints={"reader": {"default_schema": "main", "privileges": {"main": "ro", "quote": "rw"}}},
    )
    assert endpoint_privileges(given, "reader") == {"main": "ro", "quote": "rw"}
    assert endpoint_privileges(given, "mysql") == {"main": "admin", "quote": "admin"}
    assert endpoint_privileges(service(), "mysql") == {"main": "admin"}


def test_grants_before_revoking() -> None:
    rights = {"shop": "ro", "shop_quote": "rw", "shop_main": "admin"}
    script = accounts_script([Account(user_name("shop", "mysql", "reader"), "secret", rights)])
    lines = [line.strip() for line in script.splitlines()]
    for name in rights:
        assert f"CREATE DATABASE IF NOT EXISTS `{name}` CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci;" in lines
        granted = next(n for n, line in enumerate(lines) if line.startswith("GRANT ") and f"`{name}`" in line)
        taken = [n for n, line in enumerate(lines) if "REVOKE" in line and f"`{name}`" in line]
        assert all(granted < n for n in taken) and bool(taken) == (rights[name] != "admin")
    (read,) = (line for line in lines if line.startswith("REVOKE") and "`shop`" in line)
    (write,) = (line for line in lines if line.startswith("REVOKE") and "`shop_quote`" in line)
    assert "INSERT" in read and "INSERT" not in write and "DROP" in write and "SELECT" not in read
    assert "REVOKE ALL PRIVILEGES ON `shop" not in script


def test_existing_objects_cause_no_writes() -> None:
    """Even a no-op statement is replicated, and aborts concurrent commits."""
    rights = {"shop": "admin", "shop_quote": "rw"}
    script = accounts_script([Account("app_shop_mysql_mysql", "secret", rights)])
    pieces = [piece.strip() for piece in script.split("//") if piece.strip()]
    assert all(piece.startswith("BEGIN NOT ATOMIC") for piece in pieces)
    for piece in pieces:
        first = piece.splitlines()[1].strip()
        assert first.startswith(("IF ", "FOR surplus IN (SELECT "))
    admin = next(piece for piece in pieces if "GRANT ALL PRIVILEGES ON `shop`" in piece)
    assert admin.count("<> 19") == 2 and "'DELETE HISTORY'" in admin and "'SELECT'" in admin
    writer = next(piece for piece in pieces if "GRANT SELECT" in piece)
    assert writer.count("<> 4") == 2 and "IN ('DELETE', 'INSERT', 'SELECT', 'UPDATE')" in writer
