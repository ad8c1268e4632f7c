# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster-wide flag with which a change pauses the crons."""

from __future__ import annotations

from trivet.node.common.listed_flags import CLUSTER, Config, FlagKind, ListedFlag
from trivet.node.services.application.cron.state import CHANGE_PAUSE, CronState
from trivet.node.services.application.releases import Store


def list_pauses(config: Config) -> list[ListedFlag]:
    """List the cron pause, if set. The list is empty if the shared volume is not mounted."""
    flag = CronState(Store.of(config).directory).pauses.read(CHANGE_PAUSE)
    if flag is None:
        return []
    return [
        ListedFlag(
            kind="cron pause",
            subject=CHANGE_PAUSE,
            owner=flag.owner,
            since=flag.since,
            expires=flag.expires,
            what="no node starts application crons",
            scope=CLUSTER,
        )
    ]


def clear_pause(name: str, config: Config) -> str:
    return "resumed" if CronState(Store.of(config).directory).pauses.clear(name) else "already cleared"


FLAGS = {"cron pause": FlagKind(list_pauses, clear_pause)}
