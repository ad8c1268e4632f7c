# SPDX-License-Identifier: GPL-3.0-or-later
"""What a machine says of its part of the mesh."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts


@dataclass(frozen=True, kw_only=True)
class MeshFacts(ServiceFacts):
    """The other machines as this one's WireGuard knows them."""

    NAME = "mesh"

    unit: str = "unknown"
    unheard: tuple[str, ...] = ()
    """Addresses of those that it has no valid keys with: nothing goes there, and nothing comes from there."""


FACTS = MeshFacts
