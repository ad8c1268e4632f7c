# SPDX-License-Identifier: GPL-3.0-or-later
"""Forwarded and released gateway addresses, listed as flags."""

from __future__ import annotations

import time
from functools import partial

from trivet.node.common.listed_flags import Config, FlagKind, ListedFlag
from trivet.node.services.gateway import command


def list_switchover_flags(records: str, kind: str, description: str, _config: Config) -> list[ListedFlag]:
    return [
        ListedFlag(
            kind=kind,
            subject=address,
            owner=str(record["owner"]),
            since=record["since"],
            expires=record["expires"],
            what=description.format(address, record.get("next")),
            ending=bool(record.get("retained")) and record["expires"] > time.time(),
        )
        for address, record in command.read_state()[records].items()
    ]


def undo_release(address: str, config: Config) -> str:
    command.allow(address, command.address_number(config, address))
    return "eligible again"


FLAGS = {
    "forward": FlagKind(
        partial(list_switchover_flags, "forwards", "forward", "new connections to {0} are forwarded to {1}"),
        command.end_forward,
    ),
    "release": FlagKind(
        partial(list_switchover_flags, "releases", "release", "this node is not eligible for {0}"), undo_release
    ),
}
