# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect and update the shop's database for the deploy hook."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from enum import Enum, auto

from trivet.node.common.errors import AgentError
from trivet.node.common.sql import identifier, literal
from trivet.node.services.application.sql import Database

CONFIG_TABLE = "core_config_data"
INSTALLING = "trivet_installing"
"""A table that exists from the start of an installation to its end. Loading or restoring a database removes it."""
KEY_FLAG = "trivet_key"
"""A row in Magento's table ``flag``, with a checksum of the key that the shop was installed with."""
CUSTOMER_DATA = ("sales_order", "customer_entity")


class State(Enum):
    """How far Magento is installed."""

    EMPTY = auto()
    INTERRUPTED = auto()
    INSTALLED = auto()


class ShopDatabase:
    """The database of a shop.

    Args:
        preferred_prefix: The table prefix to use if the database is empty or has several installations.
    """

    def __init__(self, database: Database, preferred_prefix: str) -> None:
        self._database = database
        self._kinds = dict(line.split("\t") for line in database.ask("SHOW FULL TABLES").splitlines())
        prefixes = [name.removesuffix(CONFIG_TABLE) for name in self._kinds if name.endswith(CONFIG_TABLE)]
        self.prefix = preferred_prefix if not prefixes or preferred_prefix in prefixes else min(prefixes, key=len)

    def state(self) -> State:
        """Classify the database.

        Raises:
            AgentError: Its tables are not a Magento installation, and are not safe to remove.
        """
        name = self._database.name
        if not self._kinds:
            return State.EMPTY
        if INSTALLING in self._kinds:
            if filled := next(filter(self._has_rows, CUSTOMER_DATA), None):
                raise AgentError(
                    f"an installation in the database {name} was interrupted, but {filled} has rows, so nothing was"
                    f" removed; if the data is complete, run DROP TABLE {INSTALLING} and deploy again"
                )
            return State.INTERRUPTED
        if self.prefix + CONFIG_TABLE not in self._kinds:
            raise AgentError(
                f"the database {name} has {len(self._kinds)} tables and no {CONFIG_TABLE}, so it is neither empty nor"
                " a Magento database; load a complete dump with `trivet db load ENV FILE --replace`"
            )
        return State.INSTALLED

    def start_installation(self) -> None:
        """Remove what an interrupted installation left, and mark the start of this one."""
        drops = [
            f"DROP {'VIEW' if kind == 'VIEW' else 'TABLE'} {identifier(name)};"
            for name, kind in self._kinds.items()
            if name != INSTALLING
        ]
        mark = f"CREATE TABLE IF NOT EXISTS {INSTALLING} (id INT PRIMARY KEY);"
        self._database.ask("\n".join(["SET foreign_key_checks = 0;", mark, *drops]))

    def finish_installation(self, key: str) -> None:
        row = f"'{KEY_FLAG}', '{_checksum(key)}'"
        self._database.ask(f"INSERT INTO {self._table('flag')} (flag_code, flag_data) VALUES ({row})")
        self._database.ask(f"DROP TABLE {INSTALLING}")

    def was_installed_with(self, key: str) -> bool:
        recorded = self._database.ask(f"SELECT flag_data FROM {self._table('flag')} WHERE flag_code = '{KEY_FLAG}'")
        return recorded.strip() == _checksum(key)

    def rename_hosts(self, renamed: Mapping[str, str]) -> None:
        """Replace host names in the base URLs and the cookie domain, all in one statement."""
        cases = "".join(
            f" WHEN LOCATE({literal(f'//{old}/')}, value) THEN REPLACE(value, {literal(f'//{old}/')},"
            f" {literal(f'//{new}/')}) WHEN value = {literal(old)} THEN {literal(new)}"
            for old, new in renamed.items()
        )
        paths = "^(web/(un)?secure/base_|web/cookie/cookie_domain|admin/url/custom$)"
        self._database.ask(
            f"UPDATE {self._table(CONFIG_TABLE)} SET value = CASE{cases} ELSE value END WHERE path REGEXP '{paths}'"
        )

    def _has_rows(self, name: str) -> bool:
        exists = self.prefix + name in self._kinds
        return exists and bool(self._database.ask(f"SELECT 1 FROM {self._table(name)} LIMIT 1"))

    def _table(self, name: str) -> str:
        return identifier(self.prefix + name)


def _checksum(key: str) -> str:
    """Magento expects JSON in ``flag_data``."""
    return f'"{hashlib.sha256(f"{KEY_FLAG}:{key}".encode()).hexdigest()}"'
