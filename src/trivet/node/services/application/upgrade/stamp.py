# SPDX-License-Identifier: GPL-3.0-or-later
"""A row in Magento's table ``flag`` that says for which files ``setup:upgrade`` last ran to its end.

It travels with the data. So a database that was loaded, synced or restored is known not to be set up for a release.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from trivet.node.common.errors import AgentError
from trivet.node.services.application import schema, sql
from trivet.node.services.application.instance import Instance

CODE = "trivet_setup"


def fits(found: Instance, database: sql.Database) -> bool:
    """Whether a database was set up for what a release has.

    Raises:
        AgentError: it does not say.
    """
    return _read(database) == f"{_of(found)}\n"


@contextlib.contextmanager
def renewed(found: Instance) -> Iterator[None]:
    """Around a hook that runs ``setup:upgrade``. One that fails leaves no stamp.

    Raises:
        AgentError: the stamp that is there cannot be removed; the hook has not run.
    """
    _remove(found)
    yield
    # Without a stamp the next deploy upgrades, and says why.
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
        # Magento is not installed yet, or its settings are those of another place until the hook has run.
        return
    database.ask(f"DELETE FROM {database.table('flag')} WHERE flag_code = '{CODE}'")
