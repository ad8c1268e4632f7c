# SPDX-License-Identifier: GPL-3.0-or-later
"""The controller is killed in each step of a growth."""

from __future__ import annotations

import subprocess

import pytest

from tests.failures.commands import Run, describe_failures, incus, on, trivet
from tests.grow.server import STEPS, Server, wait_for_first_changes
from tests.labs import wait_until_healthy
from trivet.changes.grow.plan import Step
from trivet.containers.power import power_off

pytestmark = pytest.mark.piece(number=2)


def kill(server: Server, run: Run) -> None:
    """Kill the run, and drop its lease, for whose expiry the next run would otherwise wait."""
    run.kill()
    for name in server.names:
        on(name, "rm -f /var/lib/trivet/lease.json")


def test_an_abort_returns_to_one_node_although_a_new_one_is_off(server: Server) -> None:
    files, variables = set(server.inventory.rglob("*.yml")), server.load().variables

    def grow_and_abort() -> None:
        run = Run(*server.grow)
        run.until("step begins", step=Step.FILES)
        run.process.terminate()
        assert run.ended() != 0 and "--abort" in run.error, run.error
        assert "Number of Bricks: 1 x 3" in on(server.names[0], "gluster volume info")
        converge = subprocess.run(["trivet", "converge", server.env], capture_output=True, timeout=300)
        assert converge.returncode != 0
        power_off(server.names[2])
        trivet("grow", server.env, "--abort", "--yes")

    server.assert_serves(grow_and_abort)
    incus("delete", "--force", *server.names[1:])
    wait_until_healthy(server.env)
    assert (set(server.inventory.rglob("*.yml")), server.load().variables) == (files, variables)
    assert server.status_variable(0, "wsrep_cluster_size") == "1"


def test_the_growth_is_finished_without_a_failed_request(server: Server) -> None:
    trivet("lab", "up", server.lab.name, "--like", "production")

    def grow_with_kills() -> None:
        run = Run(*server.grow)
        for step in STEPS:
            run.until("step begins", step=step)
            wait_for_first_changes(step)
            kill(server, run)
            ended = [event["step"] for event in run.events if event["event"] == "step ends"]
            assert step not in ended, f"{step} ended before the kill"
            run = Run("grow", server.env, "--resume", "--yes")
        assert run.ended() == 0, run.error

    report = server.under_load(grow_with_kills)
    assert report.total.failures == 0, describe_failures(report)
    assert server.status_variable(0, "wsrep_cluster_weight") == "3"
    wait_until_healthy(server.env)
    server.assert_equal_bricks()
