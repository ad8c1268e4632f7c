# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a machine's mesh connections."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts


@dataclass(frozen=True, kw_only=True)
class MeshFacts(ServiceFacts):
    NAME = "mesh"

    unit: str = "unknown"
    unheard: tuple[str, ...] = ()
    """The addresses of the peers without valid session keys. No traffic passes in either direction."""


FACTS = MeshFacts
