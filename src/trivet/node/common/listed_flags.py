# SPDX-License-Identifier: GPL-3.0-or-later
"""A common representation for the flags of all kinds, as ``flags list`` prints them."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass
from typing import Any

from trivet.node.common.flag_files import UNKNOWN_OWNER, FlagFiles

Config = Mapping[str, Any]
NODE, CLUSTER = "node", "cluster"


@dataclass(frozen=True, kw_only=True)
class ListedFlag:
    """A flag in a listing. Times are epoch seconds, or None if the flag does not record them."""

    kind: str
    subject: str
    owner: str
    what: str
    """A description of its effect."""
    since: float | None = None
    expires: float | None = None
    scope: str = NODE
    """Whether it applies to this node or to the whole cluster."""
    ending: bool = False
    """Already cleared as far as possible without interrupting clients. The rest is removed at ``expires``."""

    @property
    def expired(self) -> bool:
        return self.expires is not None and self.expires <= time.time()


@dataclass(frozen=True)
class FlagKind:
    """Functions to list the flags of one kind and to clear one. ``undo`` returns a description of what it did."""

    look: Callable[[Config], list[ListedFlag]]
    undo: Callable[[str, Config], str]


def list_flag_files(flags: FlagFiles, kind: str, description: str) -> list[ListedFlag]:
    """List file-based flags. An unreadable one is listed with an unknown owner and no expiry."""
    listed = []
    for name in flags.names():
        flag = flags.read(name)
        recorded: dict[str, Any] = asdict(flag) if flag else {"owner": UNKNOWN_OWNER}
        listed.append(ListedFlag(kind=kind, subject=name, what=description.format(name), **recorded))
    return listed
