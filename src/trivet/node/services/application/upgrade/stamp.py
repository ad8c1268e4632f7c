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

FLAG_CODE = "trivet_setup"


def matches(instance: Instance, database: sql.Database) -> bool:
    return _read(database) == f"{_stamp_value(instance)}\n"


@contextlib.contextmanager
def renew(instance: Instance) -> Iterator[None]:
    """Remove the stamp before a hook that runs ``setup:upgrade``, and write a new one if the hook succeeds.

    Raises:
        AgentError: The existing stamp cannot be removed. The hook has not run.
    """
    _remove(instance)
    yield
    # Without a stamp, the next deploy runs setup:upgrade and reports why.
    with contextlib.suppress(AgentError):
        database = sql.database_of(instance)
        database.ask(
            f"INSERT INTO {database.table('flag')} (flag_code, flag_data) VALUES ('{FLAG_CODE}', "
            f"'{_stamp_value(instance)}')"
        )


def _stamp_value(instance: Instance) -> str:
    return f'"{schema.setup_checksum(instance.code)}"'


def _read(database: sql.Database) -> str:
    return database.ask(f"SELECT flag_data FROM {database.table('flag')} WHERE flag_code = '{FLAG_CODE}'")


def _remove(instance: Instance) -> None:
    try:
        database = sql.database_of(instance)
        _read(database)
    except AgentError:
        # Magento is not installed yet, or env.php belongs to another environment until the hook has run.
        return
    database.ask(f"DELETE FROM {database.table('flag')} WHERE flag_code = '{FLAG_CODE}'")
