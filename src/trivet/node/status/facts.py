# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse the facts that a node reports."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from trivet.node.health.decode import decode
from trivet.node.health.facts import NOT_COLLECTED, Facts, HostFacts, IdentityFacts, NodeFacts, ServiceFacts, by_name
from trivet.node.services.parts import parts

KINDS = {kind.NAME: kind for kind in parts("facts", type).values() if issubclass(kind, ServiceFacts)}
"""The facts class of each service, by the name under which nodes report it."""


def facts_from_dict(
    data: Mapping[str, Any], *, asked_at: float | None = None, answered_at: float | None = None
) -> NodeFacts:
    """Parse the output of ``collect_node``.

    Unknown keys are ignored, because the node may run another agent version. Invalid facts of one service set that
    service's ``error``, and do not affect the others.

    Raises:
        ValueError: ``data`` has no node name.
    """
    if not isinstance(data.get("node"), str):
        raise ValueError("the facts have no node name")
    return NodeFacts(
        node=data["node"],
        address=str(data.get("address", "")),
        seconds=_seconds(data.get("seconds")),
        age_seconds=_seconds(data.get("age_seconds")),
        services=by_name(*(_read(kind, data) for name, kind in KINDS.items() if name in data)),
        host=_read(HostFacts, data),
        identity=_read(IdentityFacts, data),
        asked_at=asked_at,
        answered_at=answered_at,
    )


def _seconds(value: object) -> float:
    return float(value) if isinstance(value, int | float) else 0.0


def _read(kind: type[Facts], data: Mapping[str, Any]) -> Facts:
    if kind.NAME not in data:
        return kind(error=NOT_COLLECTED)
    try:
        facts: Facts = decode(kind, data[kind.NAME])
    except (TypeError, ValueError) as error:
        return kind(error=f"invalid facts: {error}")
    return facts
