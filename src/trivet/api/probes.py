# SPDX-License-Identifier: GPL-3.0-or-later
"""The probe by itself, and beside a change; what a measurement is kept as."""

from __future__ import annotations

from trivet.api.measure import PATIENCE_SECONDS, at_entrances, measured, reported
from trivet.changes.report.figures import customers
from trivet.probe import BackgroundProbe, ProbeReport, ProbeSettings
from trivet.probe.arguments import mix_of
from trivet.probe.capacity import Capacity, Step, climb
from trivet.probe.contracts import CONTRACTS, DEFAULT, contract_named
from trivet.probe.contracts.pages import PAGES
from trivet.results import ResultKind
from trivet.results import leave as leave_result

__all__ = [
    "CONTRACTS",
    "DEFAULT",
    "PAGES",
    "PATIENCE_SECONDS",
    "BackgroundProbe",
    "Capacity",
    "ProbeReport",
    "ProbeSettings",
    "ResultKind",
    "Step",
    "at_entrances",
    "climb",
    "contract_named",
    "customers",
    "leave_result",
    "measured",
    "mix_of",
    "reported",
]
