# SPDX-License-Identifier: GPL-3.0-or-later
"""A rollout is killed during every kind of step. One command resumes it each time, and no request fails."""

from __future__ import annotations

import random
import subprocess
import time

import pytest

from tests.failures.commands import Run, describe_failures, healthy, measure, record, sizes
from trivet.api import Environment
from trivet.changes.run.lease import LEASE_SECONDS, RENEW_SECONDS
from trivet.machines.lab import LabState
from trivet.node.common.wait import wait_until

KILLED_IN = (
    {"drain": 0.3, "stop": 3.0, "start": 4.0}
    | {"hand over": 0.1, "resize": 3.0, "undrain": 2.0}
    | {"gateway": 1.0, "gate": 2.0, "soak": 3.0}
)
"""Three steps per node, in order, each with the maximum delay before the kill, in seconds."""
SECOND_RUNNER_IN = "start"
EXIT_SECONDS = 30.0
"""How long the playbook of a killed runner may take to exit. This is well before its lease expires."""


def playbooks() -> dict[int, int]:
    """Return the parent's PID for each process of a rollout's playbook, by PID."""
    listed = subprocess.run(["ps", "-ww", "-eo", "pid,ppid,args"], capture_output=True, text=True, check=True).stdout
    rows = [line.split() for line in listed.splitlines() if "ansible-playbook" in line and "rotation/" in line]
    return {int(row[0]): int(row[1]) for row in rows}


def kill(run: Run) -> float:
    """Kill a runner, assert that its playbook exits too, and return the time of the kill.

    Ansible's workers have their own sessions. They finish their current task, and get no other.
    """
    own = {pid for pid, parent in playbooks().items() if parent == run.process.pid}
    killed_at = run.kill()
    assert wait_until(lambda: own.isdisjoint(playbooks()), EXIT_SECONDS, 0.2), "a killed runner's playbook survived"
    return killed_at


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
                # Its plan may wait for the drained node for longer than the step takes, so check its result later.
                other = Run("upscale", lab.name, "--size", size, "--yes")
            time.sleep(moments.uniform(seconds / 2, seconds))
            killed_at = kill(run)
            run = Run("rollout", "resume", lab.name)
        assert run.ended() == 0, run.error
        assert killed_at is not None
        take_over_is_not_early(killed_at, run)
        assert other.ended() == 2, other.events
        assert f"resize to size {size}" in other.error and "is unfinished" in other.error, other.error

    report = measure(environment, work)
    record(f"runner killed in {', '.join(KILLED_IN)}", report)
    assert report.total.failures == 0, describe_failures(report)
    assert report.orders.verified and report.orders.found == report.orders.acknowledged
    assert healthy(lab.name)
    target = LabState.load(lab.name).node_size(size)
    assert sizes(lab.name) == {(target.cpus, target.memory_mib)}
    assert Environment.load(lab.name).rotations().status()["state"] == "done"
