# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the symptoms of this node from the facts of one health check. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import Symptom, View
from trivet.node.health.flaps import flapping, journal_unit
from trivet.node.services.parts import parts
from trivet.node.specs.registry import service_of_unit

ORDER = (
    "gateway",
    "database",
    "redis",
    "search",
    "rabbitmq",
    "files",
    "solr",
    "web",
    "application",
    "cache",
    "backup",
    "dns",
    "acme",
    "metrics",
)
"""The repair order after ``host``: dependencies first."""
OVERLOAD_THRESHOLD = 3
"""If this many services hang at once, the node is overloaded, and restarts would make that worse."""

REPAIRS = parts("repair", Repair)
NO_REPAIR = Repair(symptoms=lambda _view: iter(()))
"""For services without a ``repair`` module."""


def symptoms(view: View) -> list[Symptom]:
    """Return all symptoms on this node, in repair order."""
    detected = [*REPAIRS["host"].symptoms(view), *_flapping(view)]
    detected += [symptom for service in ORDER for symptom in REPAIRS[service].symptoms(view)]
    hanging = [symptom for symptom in detected if symptom.problem == "hangs"]
    if len(hanging) < OVERLOAD_THRESHOLD:
        return detected
    explanation = "too many services are not responding: the node is overloaded"
    return [
        replace(item, remedy=None, reason=f"{item.reason}; {explanation}") if item in hanging else item
        for item in detected
    ]


def _flapping(view: View) -> Iterator[Symptom]:
    """Yield the units in a restart loop. systemd keeps restarting them, so a check never finds them down."""
    for unit, flap in flapping(view.own.host).items():
        service = service_of_unit(unit, view.config.terms)
        repair = REPAIRS.get(service, NO_REPAIR)
        if not repair.waits_for_others(view, unit):
            command = f"ssh {view.config.address} journalctl -u {journal_unit(unit)}"
            yield Symptom(
                service=service,
                subject=unit,
                problem="flapping",
                reason=f"{unit} {flap}",
                # A restart loop has already lasted a while, so one check is enough.
                looks=1,
                remedy=repair.after_falls(view, unit),
                alone=True,
                next_command=f"{command} -n 50 --no-pager{repair.advice_after_falls(view, unit)}",
            )
