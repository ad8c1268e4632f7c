# SPDX-License-Identifier: GPL-3.0-or-later
"""Detection of the queue consumers that restart automatically when stopped."""

from __future__ import annotations

from pathlib import Path

import pytest

from trivet.node.services.application.consumers import running_pids

CONSUMER = ("/usr/bin/php8.2", "/app/bin/magento", "queue:consumers:start", "async.operations.all", "--single-thread")
CRON = "0::/system.slice/trivet-cron-cronrun-29968054.service\n"
WORKER = "0::/system.slice/system-trivet\\x2dworker.slice/trivet-worker@shop-1.queue.service\n"


@pytest.mark.parametrize(
    ("words", "units", "found"),
    [
        (CONSUMER, CRON, (7,)),
        (CONSUMER, WORKER, (7,)),
        (CONSUMER, "0::/user.slice/user-0.slice/session-1.scope\n", ()),
        (("sh", "-c", " ".join(CONSUMER)), CRON, ()),
        (("/usr/bin/php8.2", "/app/bin/magento", "cron:run"), CRON, ()),
    ],
)
def test_finds_only_consumers_started_by_crons_and_workers(
    tmp_path: Path, words: tuple[str, ...], units: str, found: tuple[int, ...]
) -> None:
    process = tmp_path / "7"
    process.mkdir()
    (process / "cmdline").write_bytes(b"\0".join(word.encode() for word in words) + b"\0")
    (process / "cgroup").write_text(units, encoding="utf-8")
    (tmp_path / "8").mkdir()
    (tmp_path / "version").write_text("Linux", encoding="utf-8")
    assert running_pids(tmp_path) == found
