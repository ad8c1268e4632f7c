# SPDX-License-Identifier: GPL-3.0-or-later
"""An environment that fills its disk or uses every CPU core does not affect the others."""

from __future__ import annotations

import statistics
import threading
import time

from tests.branches.conftest import Grid
from trivet.branches.containers import IMAGE_MIB
from trivet.branches.state import BranchEnvironment

REQUESTS = 60
MAX_SLOWDOWN = 2.0


def latency(grid: Grid, branch: str) -> float:
    """Return the median response time of a page, in seconds. Every request must succeed."""
    seconds = []
    for _ in range(REQUESTS):
        began = time.monotonic()
        assert grid.page(branch, "/health_check.php")[0] == 200
        seconds.append(time.monotonic() - began)
    return statistics.median(seconds)


def test_full_disk_is_contained(grid: Grid, main: BranchEnvironment, feature: BranchEnvironment) -> None:
    # `disk` of the demo shop is 2048.
    fill = f"dd if=/dev/zero of=/srv/shared/store/pub/media/full bs=1M count={IMAGE_MIB + 2048}"
    try:
        assert not grid.tried(feature.branch, "app", f"timeout 120 {fill}", seconds=150)
        written = int(grid.ask(feature.branch, "app", "stat --format %s /srv/shared/store/pub/media/full"))
        assert 2048 * 2**20 <= written < (IMAGE_MIB + 2048) * 2**20
        assert grid.page("main")[0] == 200
        grid.ask("main", "app", "touch /srv/shared/store/pub/media/room && rm /srv/shared/store/pub/media/room")
    finally:
        grid.ask(feature.branch, "app", "rm -f /srv/shared/store/pub/media/full")
    assert grid.page(feature.branch)[0] == 200


def test_cpu_load_does_not_slow_down_other_environments(
    grid: Grid, main: BranchEnvironment, feature: BranchEnvironment
) -> None:
    before = latency(grid, "main")
    burn = "timeout 60 bash -c 'for n in 1 2 3 4 5 6 7 8; do while :; do :; done & done; wait'"
    burning = threading.Thread(target=grid.tried, args=(feature.branch, "app", burn), kwargs={"seconds": 90})
    burning.start()
    try:
        time.sleep(1)
        beside = latency(grid, "main")
    finally:
        grid.ask(feature.branch, "app", "pkill -x bash || true")
        burning.join(timeout=90)
    after = latency(grid, "main")
    print(f"a page takes {before * 1000:.0f} ms, {beside * 1000:.0f} ms beside eight busy loops, {after * 1000:.0f} ms")
    assert beside <= MAX_SLOWDOWN * max(before, after)
