# SPDX-License-Identifier: GPL-3.0-or-later
"""A row in Magento's ``flag`` table that records the setup files for which ``setup:upgrade`` last completed.

The stamp is part of the data, so a loaded, synced or restored database that does not match the release is detected.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from trivet.node.common.errors import AgentError
from trivet.node.services.application import schema, sql
from trivet.node.services.application.instance import Instance

CODE = "trivet_setup"


def fits(found: Instance, database: sql.Database) -> bool:
    return _read(database) == f"{_of(found)}\n"


@contextlib.contextmanager
def renewed(found: Instance) -> Iterator[None]:
    """Remove the stamp before a hook that runs ``setup:upgrade``, and write a new one if the hook succeeds.

    Raises:
        AgentError: The existing stamp cannot be removed. The hook has not run.
    """
    _remove(found)
    yield
    # Without a stamp, the next deploy runs setup:upgrade and reports why.
    with contextlib.suppress(AgentError):
        database = sql.database_in(sql.settings_of(found), found.user)
        database.ask(f"INSERT INTO {database.table('flag')} (flag_code, flag_data) VALUES ('{CODE}', '{_of(found)}')")


def _of(found: Instance) -> str:
    return f'"{schema.setup_checksum(found.code)}"'


def _read(database: sql.Database) -> str:
    return database.ask(f"SELECT flag_data FROM {database.table('flag')} WHERE flag_code = '{CODE}'")


def _remove(found: Instance) -> None:
    try:
        database = sql.database_in(sql.settings_of(found), found.user)
        _read(database)
    except AgentError:
        # Magento is not installed yet, or env.php belongs to another environment until the hook has run.
        return
    database.ask(f"DELETE FROM {database.table('flag')} WHERE flag_code = '{CODE}'")
