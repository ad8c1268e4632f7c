# SPDX-License-Identifier: GPL-3.0-or-later
"""One node and a grid machine, with what they get from others: `bin/test third-parties`. Tests follow one another.

The lab is the one that TRIVET_THIRD_PARTIES_LAB names, by default ``third-parties``. It is made where it is not there,
and left standing.
"""

from __future__ import annotations

import os
from typing import Any

import pytest

from tests.failures.commands import trivet
from trivet.api import converge, load_environment
from trivet.machines.ansible.secrets import write_vault
from trivet.paths import labs_directory

LAB = os.environ.get("TRIVET_THIRD_PARTIES_LAB", "third-parties")
NODE, GRID = f"{LAB}-1", f"{LAB}-grid"


def converged(variables: dict[str, Any], *, check: bool = False) -> int:
    """With these in a vault file of the inventory; how many tasks changed something."""
    write_vault(labs_directory() / LAB / "inventory/group_vars/all/third-parties.yml", variables)
    return converge(load_environment(LAB), check=check).changed


@pytest.fixture(scope="session", autouse=True)
def lab() -> None:
    if not (labs_directory() / LAB).is_dir():
        trivet("lab", "up", LAB, "--like", "integration", "--grid", timeout=1800)
    converged({})
