# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for the page cache."""

from __future__ import annotations

from trivet.chaos.faults.kinds import NO_FAILURE, Daemon, Faults
from trivet.node.specs.cache import RELAY_UNIT, VARNISH_UNIT

FAULTS = Faults(
    daemons=(
        Daemon("varnish", "Varnish", f"{VARNISH_UNIT}.service", goal=NO_FAILURE, optional=True),
        Daemon("purge-relay", "purge relay", f"{RELAY_UNIT}.service", goal=NO_FAILURE, optional=True),
    )
)
