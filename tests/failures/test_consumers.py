# SPDX-License-Identifier: GPL-3.0-or-later
"""A rollout with four consumers and a cron job: no request fails, and no stop waits for them.

Like Magento's consumers, each one holds a database lock for as long as it runs.
"""

from __future__ import annotations

import json
import time
from pathlib import Path
from typing import Any

import pytest

from tests.failures.commands import Run, describe_failures, healthy, measure, on, record, trivet
from trivet.api import Environment
from trivet.machines.lab import LabState
from trivet.paths import shop_directory

CONSUMERS = 4
WORKER = """    {name}:
        commands:
            start: "exec php bin/store queue:consumers:start {name}-$(hostname)"
"""


def with_consumers(shop: Path) -> None:
    file = shop / ".magento.app.yaml"
    head, rest = (shop_directory() / file.name).read_text(encoding="utf-8").split("workers:\n")
    web = rest[rest.index("web:\n") :]
    workers = "".join(WORKER.format(name=f"consumer{one}") for one in range(CONSUMERS))
    file.write_text(f"{head}workers:\n{workers}{web}", encoding="utf-8")


@pytest.mark.piece(number=3)
def test_consumers_do_not_delay_a_rollout(environment: Environment, lab: LabState, shop: Path) -> None:
    with_consumers(shop)
    trivet("deploy", lab.name, str(shop), "--yes")
    # The writer has the locks of all consumers, and runs consumers like any other node.
    writer = json.loads(on(lab.nodes[0].name, "trivet-agent proxy states"))["writer"]
    began = int(time.time())
    events: list[dict[str, Any]] = []

    def work() -> None:
        run = Run("node", "restart", lab.name, "--node", writer, "--yes")
        assert run.ended(1800) == 0, run.error
        events.extend(run.events)

    report = measure(environment, work)
    record(f"restart of the writer, with {CONSUMERS} consumers on each node", report)
    assert report.total.failures == 0, describe_failures(report)
    assert report.orders is not None and report.orders.found == report.orders.acknowledged > 0
    stopped = [event["node"] for event in events if event["event"] == "step ends" and event["step"] == "stop"]
    assert stopped == [writer]
    assert any("release their database locks" in event.get("text", "") for event in events)
    for node in lab.nodes:
        units = on(node.name, "systemctl list-units --plain --no-legend 'trivet-worker@*'")
        assert len(units.splitlines()) == CONSUMERS, units
        # systemd logs this when it gives up waiting for a unit to stop.
        assert "timed out" not in on(node.name, f"journalctl _PID=1 --output=cat --since=@{began}")
    assert healthy(lab.name)
