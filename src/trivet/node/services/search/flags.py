# SPDX-License-Identifier: GPL-3.0-or-later
"""The flag for a limit on the search cluster's shard allocation."""

from __future__ import annotations

from trivet.node.common.flag_files import UNKNOWN_OWNER
from trivet.node.common.listed_flags import CLUSTER, Config, FlagKind, ListedFlag
from trivet.node.services.search import command


def list_allocation_limit(config: Config) -> list[ListedFlag]:
    setting, flag = command.allocation(config)
    if setting == "all":
        return []
    description = f"shard allocation in the search cluster is limited to {setting.replace('_', ' ')}"
    return [
        ListedFlag(
            kind="allocation",
            subject=setting,
            owner=flag.owner if flag else UNKNOWN_OWNER,
            since=flag.since if flag else None,
            expires=flag.expires if flag else None,
            what=description,
            scope=CLUSTER,
        )
    ]


def undo_allocation(_which: str, config: Config) -> str:
    command.allow_all(config)
    return "allocation enabled for all shards"


FLAGS = {"allocation": FlagKind(list_allocation_limit, undo_allocation)}
