# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the health of an environment."""

from __future__ import annotations

import time
from collections.abc import Generator
from dataclasses import replace

from trivet.machines.remote import Nodes, observe, observe_cached
from trivet.model import Environment
from trivet.node.health.findings import State
from trivet.node.services.guard.rules import MAINTENANCE_REASON
from trivet.node.status.assess import HealthReport


def watch(
    environment: Environment, interval_seconds: float, *, fresh: bool = True
) -> Generator[HealthReport, None, None]:
    """Yield a health report now, and after each interval. The connections stay open until the generator is closed."""
    with Nodes(environment) as nodes:
        while True:
            yield _busy_in_maintenance((observe(nodes) if fresh else observe_cached(nodes)).verdict)
            time.sleep(interval_seconds)


def _busy_in_maintenance(report: HealthReport) -> HealthReport:
    findings = (
        replace(item, state=State.BUSY) if item.reason == MAINTENANCE_REASON else item for item in report.findings
    )
    return replace(report, findings=tuple(findings))
