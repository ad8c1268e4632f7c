# SPDX-License-Identifier: GPL-3.0-or-later
"""A second converge changes nothing. It runs through Trivet, which records it for the rollouts of later tests."""

from __future__ import annotations

import pytest

from trivet.api import Environment
from trivet.machines.lab import LabState

pytestmark = [pytest.mark.core, pytest.mark.every_piece]


def test_second_converge_changes_nothing(lab: LabState) -> None:
    environment = Environment.load(lab.name)
    # Backups include a copy of the inventory, which was the scenario's and is now the lab's.
    assert environment.converge(tags=["backup"]).changed == 1
    assert environment.converge(full=True).changed == 0
