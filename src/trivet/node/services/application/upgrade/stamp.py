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
    return (
        database.ask(f"SELECT flag_data FROM {database.table('flag')} WHERE flag_code = '{CODE}'") == f"{_of(found)}\n"
    )


@contextlib.contextmanager
def renewed(found: Instance) -> Iterator[None]:
    """Around a hook that runs ``setup:upgrade``. One that fails leaves no stamp."""
    _write(found, f"DELETE FROM {{}} WHERE flag_code = '{CODE}'")
    yield
    _write(found, f"INSERT INTO {{}} (flag_code, flag_data) VALUES ('{CODE}', '{_of(found)}')")


def _of(found: Instance) -> str:
    return f'"{schema.setup_checksum(found.code)}"'


def _write(found: Instance, statement: str) -> None:
    # A Magento that is not installed has no such table. Without a stamp the next deploy upgrades, and says why.
    with contextlib.suppress(AgentError):
        database = sql.database_in(sql.settings_of(found), found.user)
        database.ask(statement.format(database.table("flag")))
