# SPDX-License-Identifier: GPL-3.0-or-later
"""The flag that is set while a node's database is out of flow control for a backup."""

from __future__ import annotations

from trivet.node.common.listed_flags import Config, FlagKind, ListedFlag, list_flag_files
from trivet.node.services.backup.database import flags, rejoin_flow_control


def list_flags(_config: Config) -> list[ListedFlag]:
    return list_flag_files(flags(), "backup", "the database is out of flow control for a backup")


def clear_flag(_name: str, _config: Config) -> str:
    rejoin_flow_control()
    return "rejoined flow control"


FLAGS = {"backup": FlagKind(list_flags, clear_flag)}
