# SPDX-License-Identifier: GPL-3.0-or-later
"""Parsing of the lab host's btrfs output by the fault injector."""

from __future__ import annotations

import pytest

from trivet.chaos.injector import referenced_bytes
from trivet.errors import GridError

# Printed by `btrfs qgroup show --raw --sync -f` of btrfs-progs 6.2.
SHOWN = """Qgroupid    Referenced    Exclusive   Path
--------    ----------    ---------   ----
0/260       2457014272   2176610304   containers/demo-3
"""


def test_reads_disk_usage_from_the_quota() -> None:
    assert referenced_bytes(SHOWN, "260") == 2457014272


def test_rejects_an_unknown_subvolume() -> None:
    with pytest.raises(GridError, match="no usage for subvolume 26"):
        referenced_bytes(SHOWN, "26")
