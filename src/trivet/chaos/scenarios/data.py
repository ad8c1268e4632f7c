# SPDX-License-Identifier: GPL-3.0-or-later
"""Scenarios with corrupt or inconsistent state, as defined by each service's faults."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.chaos.faults import FAULTS
from trivet.chaos.scenario import Scenario

ORDER = ("database", "redis", "files")


def scenarios() -> Iterator[Scenario]:
    for service in ORDER:
        yield from FAULTS[service].damages()
