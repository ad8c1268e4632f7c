# SPDX-License-Identifier: GPL-3.0-or-later
"""Ten consecutive deploys, to reveal leaks that accumulate."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from tests.failures.commands import Run, describe_failures, healthy, measure, on, record
from tests.failures.projects import change_page, change_schema, leaves_nothing, serving
from trivet.api import Environment
from trivet.machines.lab import LabState
from trivet.operations.deploy import DEPLOY_TIMEOUT_SECONDS
from trivet.operations.load_test import REQUEST_TIMEOUT_SECONDS

DEPLOYS = 10
KEPT = 6
"""Releases on a node: the active one, and five for rollbacks."""


@pytest.mark.piece(number=8)
@pytest.mark.parametrize("schema", [False, True], ids=["without-a-schema-change", "with-a-schema-change"])
def test_ten_consecutive_deploys_fail_no_request(
    environment: Environment, lab: LabState, shop: Path, schema: bool
) -> None:
    change_page(shop, f"first {time.time()}")
    first = Run("deploy", lab.name, str(shop), "--yes")
    assert first.ended() == 0, first.error

    def work() -> None:
        for number in range(DEPLOYS):
            change_page(shop, f"release {number} of {time.time()}")
            if schema:
                change_schema(shop)
            run = Run("deploy", lab.name, str(shop), "--yes")
            assert run.ended() == 0, run.error
            done = next(event for event in run.events if event["event"] == "done")
            assert (done["held_seconds"] is not None) == schema
            assert serving(lab) == {done["instance"]}

    report = measure(environment, work, DEPLOY_TIMEOUT_SECONDS if schema else REQUEST_TIMEOUT_SECONDS)
    record(f"{DEPLOYS} deploys in a row {'with' if schema else 'without'} a schema change", report)
    assert report.total.failures == 0, describe_failures(report)
    assert report.orders is not None and report.orders.found == report.orders.acknowledged > 0
    leaves_nothing(lab)
    for node in lab.nodes:
        assert int(on(node.name, "ls /srv/releases | wc -l")) <= KEPT
    assert healthy(lab.name)
