# SPDX-License-Identifier: GPL-3.0-or-later
"""The mesh as this machine's WireGuard sees it."""

from __future__ import annotations

import time

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NotRunning, run, unit_state
from trivet.node.services.mesh.facts import MeshFacts
from trivet.node.specs.mesh import INTERFACE, UNIT

REJECT_SECONDS = 180
"""After which WireGuard refuses the keys of a handshake (REJECT_AFTER_TIME of its paper, section 6.2)."""
_ALLOWED, _HANDSHAKE = 3, 4
"""Columns of ``wg show INTERFACE dump``."""


def collect(_config: NodeConfig, deadline: Deadline) -> MeshFacts:
    """Gather the facts of the mesh on this machine."""
    unit = unit_state(f"{UNIT}.service", deadline)
    output = run(["wg", "show", INTERFACE.default, "dump"], deadline)
    if output.code != 0:
        raise NotRunning(f"wg: {output.complaint}")
    return MeshFacts(unit=unit, unheard=unheard(output.stdout, time.time()))


def unheard(dump: str, now: float) -> tuple[str, ...]:
    """Addresses of the members without a handshake that still counts.

    Args:
        dump: of ``wg show INTERFACE dump``; its first line is the machine's own.
        now: epoch seconds.
    """
    members = [line.split("\t") for line in dump.splitlines()[1:]]
    return tuple(
        sorted(
            member[_ALLOWED].partition("/")[0] for member in members if now - int(member[_HANDSHAKE]) > REJECT_SECONDS
        )
    )


COLLECT = Collect(facts=MeshFacts, full=collect)
