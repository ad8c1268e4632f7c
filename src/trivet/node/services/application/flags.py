# SPDX-License-Identifier: GPL-3.0-or-later
"""Crons that a change has paused, on all nodes at once."""

from __future__ import annotations

from trivet.node.common.listed_flags import CLUSTER, Config, FlagKind, Listed
from trivet.node.health.config import NodeConfig
from trivet.node.services.application.cron.state import CHANGE_PAUSE, CronState
from trivet.node.services.application.releases import Store


def look_pauses(config: Config) -> list[Listed]:
    """Who has paused the crons. Nothing where the shared volume is not mounted: nothing can be read there."""
    flag = _state(config).pauses.read(CHANGE_PAUSE)
    if flag is None:
        return []
    return [
        Listed(
            kind="cron pause",
            subject=CHANGE_PAUSE,
            owner=flag.owner,
            since=flag.since,
            expires=flag.expires,
            what="no node begins a cron of the application",
            scope=CLUSTER,
        )
    ]


def undo_pause(name: str, config: Config) -> str:
    """Have crons begun again when they are due."""
    return "begun again" if _state(config).pauses.clear(name) else "was gone already"


def _state(config: Config) -> CronState:
    return CronState(Store(NodeConfig.from_mapping(config)).directory)


FLAGS = {"cron pause": FlagKind(look_pauses, undo_pause)}
