# SPDX-License-Identifier: GPL-3.0-or-later
"""The probe's workloads, with one module per kind of application."""

from __future__ import annotations

from collections.abc import Mapping

from trivet.errors import InputError
from trivet.probe.workload import Workload
from trivet.probe.workloads.demo import DEMO
from trivet.probe.workloads.magento import MAGENTO
from trivet.probe.workloads.pages import PAGES

DEFAULT = DEMO.name
CONTRACTS: Mapping[str, Workload] = {workload.name: workload for workload in (DEMO, MAGENTO, PAGES)}


def get_workload(name: str) -> Workload:
    if name not in CONTRACTS:
        raise InputError(f"unknown probe workload {name!r}; choose from {', '.join(CONTRACTS)}")
    return CONTRACTS[name]
