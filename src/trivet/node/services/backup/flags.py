# SPDX-License-Identifier: GPL-3.0-or-later
"""The flag that is set while a node's database is out of flow control for a backup."""

from __future__ import annotations

from trivet.node.common.listed_flags import Config, FlagKind, Listed, look_files
from trivet.node.services.backup.database import flags, take_part


def look_copies(_config: Config) -> list[Listed]:
    return look_files(flags(), "backup", "the database is out of flow control for a backup")


def undo_copy(_name: str, _config: Config) -> str:
    take_part()
    return "rejoined flow control"


FLAGS = {"backup": FlagKind(look_copies, undo_copy)}
