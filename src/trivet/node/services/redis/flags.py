# SPDX-License-Identifier: GPL-3.0-or-later
"""Flags for switchover nominations, during which Sentinel's promotion command may be blocked."""

from __future__ import annotations

from trivet.node.common.flag_files import FlagFiles
from trivet.node.common.listed_flags import Config, FlagKind, ListedFlag, list_flag_files
from trivet.node.health.config import NOMINATION_DIRECTORY, NodeConfig
from trivet.node.services.redis import command


def list_nominations(_config: Config) -> list[ListedFlag]:
    description = "Sentinel has chosen the next primary of {}, and its promotion command may be blocked"
    return list_flag_files(FlagFiles(NOMINATION_DIRECTORY), "nomination", description)


def undo_nomination(instance: str, config: Config) -> str:
    """Unblock promotions and clear the flag. Sentinel aborts an unused nomination by itself."""
    command.allow_promotions(NodeConfig.from_mapping(config), instance)
    return "ended" if FlagFiles(NOMINATION_DIRECTORY).clear(instance) else "was gone already"


FLAGS = {"nomination": FlagKind(list_nominations, undo_nomination)}
