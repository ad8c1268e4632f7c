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
SCHEDULING_SECONDS = 0.01
"""On a busy core, each process that a request passes through may wait for the end of another's time slice."""
BUSY_LOOP = "while :; do :; done"
LOOPS_PER_CORE = 6


def latency(grid: Grid, branch: str) -> float:
    """Return the median response time of a page, in seconds. Every request must succeed."""
    seconds = []
    for _ in range(REQUESTS):
        began = time.monotonic()
        assert grid.page(branch, "/health_check.php")[0] == 200
        seconds.append(time.monotonic() - began)
    return statistics.median(seconds)


def cpu_percent(grid: Grid, branch: str) -> float:
    """Return the percentage of a core that one busy process gets in an environment."""
    timed = f'TIMEFORMAT=%P; time timeout 3 sh -c "{BUSY_LOOP}"; true'
    return float(grid.ask(branch, "app", f"bash -c '{timed}' 2>&1"))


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
    loops = LOOPS_PER_CORE * int(grid.ask(feature.branch, "app", "nproc"))
    burn = f"timeout 60 bash -c 'for n in $(seq {loops}); do {BUSY_LOOP} & done; wait'"
    burning = threading.Thread(target=grid.tried, args=(feature.branch, "app", burn), kwargs={"seconds": 90})
    burning.start()
    try:
        grid.ask(feature.branch, "app", f"timeout 20 sh -c 'until [ $(pgrep -cx bash) -gt {loops} ]; do sleep 1; done'")
        beside = latency(grid, "main")
        same, other = cpu_percent(grid, feature.branch), cpu_percent(grid, "main")
    finally:
        grid.ask(feature.branch, "app", "pkill -x bash || true")
        burning.join(timeout=90)
    idle = max(before, latency(grid, "main"))
    print(f"a page takes {idle * 1000:.0f} ms, and {beside * 1000:.0f} ms beside {loops} busy loops")
    print(f"a process gets {same:.0f} % of a core in the busy environment, and {other:.0f} % in another")
    assert same < 100 / LOOPS_PER_CORE * 1.5, "the loops did not use every core"
    assert other > 2 * same
    assert beside <= MAX_SLOWDOWN * idle + SCHEDULING_SECONDS
