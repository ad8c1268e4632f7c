# SPDX-License-Identifier: GPL-3.0-or-later
"""A deploy is killed in each step in turn. One command resumes it each time, and no request fails."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from tests.failures.commands import Run, describe_failures, healthy, measure, record
from tests.failures.projects import change_page, change_schema, leaves_nothing, serving
from trivet.api import Environment
from trivet.machines.lab import LabState
from trivet.operations.deploy import DEPLOY_TIMEOUT_SECONDS

UNDONE_IN = ("ship", "prepare")
"""In these steps nothing is visible yet, and only the killed process knew the deploy's inputs."""
RESUMED_IN = ("hook", "warm", "record", "switch", "retire")
HELD_IN = ("hold", *RESUMED_IN)


@pytest.mark.piece(number=7)
@pytest.mark.parametrize("held", [False, True], ids=["nobody-waits", "requests-wait"])
def test_killed_deploy_is_resumed_or_undone(environment: Environment, lab: LabState, shop: Path, held: bool) -> None:
    change_page(shop, f"first {time.time()}")
    first = Run("deploy", lab.name, str(shop), "--yes")
    assert first.ended() == 0, first.error

    def work() -> None:
        # The hold is decided after the steps of UNDONE_IN, so they are the same in both cases.
        for step in HELD_IN if held else (*UNDONE_IN, *RESUMED_IN):
            before = serving(lab)
            change_page(shop, f"{step} {time.time()}")
            if held:
                change_schema(shop)
            run = Run("deploy", lab.name, str(shop), "--yes")
            run.until("step begins", step=step)
            run.kill()
            again = Run("deploy", lab.name, "--resume")
            if step in UNDONE_IN:
                assert again.ended() == 2 and "has been undone" in again.error, again.error
                assert serving(lab) == before
            else:
                assert again.ended() == 0, again.error
                assert len(serving(lab)) == 1 and serving(lab) != before
            leaves_nothing(lab)

    # Held requests keep waiting until the deploy is resumed.
    report = measure(environment, work, DEPLOY_TIMEOUT_SECONDS)
    record(f"runner of a deploy killed in every step{', requests wait' if held else ''}", report)
    assert report.total.failures == 0, describe_failures(report)
    assert report.orders is not None and report.orders.found == report.orders.acknowledged > 0
    assert healthy(lab.name)
