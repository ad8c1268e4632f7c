# SPDX-License-Identifier: GPL-3.0-or-later
"""The database of a node that is out of flow control while a backup is made of it."""

from __future__ import annotations

from trivet.node.common.listed_flags import Config, FlagKind, Listed, look_files
from trivet.node.services.backup.database import flags, take_part


def look_copies(_config: Config) -> list[Listed]:
    """Whose backup it is."""
    return look_files(flags(), "backup", "the database holds no writer back: a backup is made of it")


def undo_copy(_name: str, _config: Config) -> str:
    """Have it take part in flow control again."""
    take_part()
    return "takes part in flow control again"


FLAGS = {"backup": FlagKind(look_copies, undo_copy)}
