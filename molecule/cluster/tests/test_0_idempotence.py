# SPDX-License-Identifier: GPL-3.0-or-later
"""The converge is idempotent. The second one runs through Trivet, which records it for the rollouts of later tests."""

from __future__ import annotations

import pytest

from trivet.api import Environment
from trivet.machines.lab import LabState

pytestmark = [pytest.mark.core, pytest.mark.every_piece]


def test_second_converge_changes_only_the_copy_of_the_inventory(lab: LabState) -> None:
    # Backups include a copy of the inventory, which was the scenario's and is now the lab's.
    assert Environment.load(lab.name).converge(full=True).changed == 1
