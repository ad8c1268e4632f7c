# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect this machine's WireGuard state."""

from __future__ import annotations

import time

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NotRunning, run, unit_state
from trivet.node.services.mesh.facts import MeshFacts
from trivet.node.specs.mesh import INTERFACE, UNIT

REJECT_SECONDS = 180
"""WireGuard rejects session keys older than this (REJECT_AFTER_TIME, section 6.2 of its paper)."""
_ALLOWED, _HANDSHAKE = 3, 4
"""Columns of ``wg show INTERFACE dump``."""


def collect(_config: NodeConfig, deadline: Deadline) -> MeshFacts:
    unit = unit_state(f"{UNIT}.service", deadline)
    output = run(["wg", "show", INTERFACE.default, "dump"], deadline)
    if output.code != 0:
        raise NotRunning(f"wg: {output.complaint}")
    return MeshFacts(unit=unit, unheard=disconnected_peers(output.stdout, time.time()))


def disconnected_peers(dump: str, now: float) -> tuple[str, ...]:
    """Return the addresses of the peers without a valid handshake.

    Args:
        dump: The output of ``wg show INTERFACE dump``. Its first line describes this machine.
        now: Epoch seconds.
    """
    members = [line.split("\t") for line in dump.splitlines()[1:]]
    return tuple(
        sorted(
            member[_ALLOWED].partition("/")[0] for member in members if now - int(member[_HANDSHAKE]) > REJECT_SECONDS
        )
    )


COLLECT = Collect(facts=MeshFacts, full=collect)
