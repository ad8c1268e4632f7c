# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for gdnsd and the DNS watcher."""

from __future__ import annotations

from trivet.chaos.faults.kinds import NO_FAILURE, Daemon, Faults
from trivet.node.specs.dns import SERVER_UNIT, WATCHER_UNIT

FAULTS = Faults(
    daemons=(
        Daemon("gdnsd", "gdnsd", f"{SERVER_UNIT}.service", goal=NO_FAILURE, optional=True),
        Daemon("dns-watcher", "DNS watcher", f"{WATCHER_UNIT}.service", goal=NO_FAILURE, optional=True),
    )
)
