# SPDX-License-Identifier: GPL-3.0-or-later
"""A rollout is killed during every kind of step. One command resumes it each time, and no request fails."""

from __future__ import annotations

import random
import subprocess
import time

import pytest

from tests.failures.commands import Run, children, healthy, measure, record, sizes
from trivet.api import Environment
from trivet.changes.run.lease import LEASE_SECONDS, RENEW_SECONDS
from trivet.machines.lab import LabState

KILLED_IN = (
    {"drain": 0.3, "stop": 3.0, "start": 0.0}
    | {"hand over": 0.1, "resize": 3.0, "undrain": 2.0}
    | {"gateway": 1.0, "gate": 2.0, "soak": 3.0}
)
"""Three steps per node, in order, each with the maximum delay before the kill, in seconds."""
SECOND_RUNNER_IN = "start"
"""The longest step, because it takes about ten seconds to refuse a second runner."""


def take_over_is_not_early(killed_at: float, run: Run) -> None:
    """Assert that the run waited for the lease to expire. It was renewed at most RENEW_SECONDS before the kill."""
    taken = next(event for event in run.events if event["event"] == "lease" and "took over the" in event["text"])
    assert taken["at"] - killed_at > LEASE_SECONDS - 2 * RENEW_SECONDS, run.events


@pytest.mark.piece(number=2)
def test_killed_rollout_resumes_without_failed_requests(environment: Environment, lab: LabState, size: str) -> None:
    moments = random.Random(20261124)

    def work() -> None:
        run = Run("upscale", lab.name, "--size", size, "--yes")
        killed_at: float | None = None
        for step, seconds in KILLED_IN.items():
            run.until("step begins", step=step)
            if killed_at is not None:
                take_over_is_not_early(killed_at, run)
            if step == SECOND_RUNNER_IN:
                other = subprocess.run(
                    ["trivet", "upscale", lab.name, "--size", size, "--yes"],
                    capture_output=True,
                    text=True,
                    timeout=120,
                    stdin=subprocess.DEVNULL,
                )
                assert other.returncode == 2, other.stdout
                error = " ".join(other.stderr.split())
                assert f"resize to size {size}" in error and "is unfinished" in error, error
            time.sleep(moments.uniform(0.0, seconds))
            killed_at = run.kill()
            assert not children(["ansible-playbook", "rotation/", lab.name]), "a killed runner's playbook survived"
            run = Run("rollout", "resume", lab.name)
        assert run.ended() == 0, run.error
        assert killed_at is not None
        take_over_is_not_early(killed_at, run)

    report = measure(environment, work)
    record(f"runner killed in {', '.join(KILLED_IN)}", report)
    assert report.total.failures == 0, report.failures
    assert report.orders.verified and report.orders.found == report.orders.acknowledged
    assert healthy(lab.name)
    target = LabState.load(lab.name).node_size(size)
    assert sizes(lab.name) == {(target.cpus, target.memory_mib)}
    assert Environment.load(lab.name).rotations().status()["state"] == "done"
