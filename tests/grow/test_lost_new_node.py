# SPDX-License-Identifier: GPL-3.0-or-later
"""A new node loses power in each step of a growth."""

from __future__ import annotations

import subprocess
import time

import pytest

from tests.failures.commands import Run, on
from tests.grow.server import STEPS, Server, wait_for_first_changes
from tests.labs import wait_until_healthy
from trivet.changes.grow.plan import Step
from trivet.containers import instances
from trivet.containers.power import power_off
from trivet.node.specs.files import BRICK

pytestmark = pytest.mark.piece(number=3)
OFF_SECONDS = 20
FREEZE_BETWEEN_WEIGHT_CHANGES = """
until mariadb --skip-ssl -Ne "SHOW STATUS LIKE 'wsrep_cluster_weight'" | grep -qw '[34]'; do sleep 0.02; done
kill -STOP "$(systemctl show --value -p MainPID mariadb)"
"""
FREEZE_DURING_ADD_BRICK = f"""
until [ -d {BRICK.default}/.glusterfs ]; do sleep 0.01; done
sleep 0.1
systemctl kill --kill-whom=main --signal=STOP glusterd
"""
"""The validation of add-brick creates that directory, and the commit follows."""


def test_the_shop_serves_and_the_growth_is_finished(server: Server) -> None:
    health_page = ["curl", "-fsm10", "-o/dev/null", f"http://{server.lab.nodes[0].address}/health_check.php"]
    served = {}

    def grow_with_power_cuts() -> None:
        run = Run(*server.grow)
        for number, step in enumerate(STEPS):
            run.until("step begins", step=step)
            name = server.names[1 + number % 2]
            if step is Step.VOTES:
                on(name, FREEZE_BETWEEN_WEIGHT_CHANGES)
            if step is Step.FILES:
                on(name, FREEZE_DURING_ADD_BRICK)
            wait_for_first_changes(step)
            # The run stops after this step, even if the step succeeds. The next step gets its own power cut.
            run.process.terminate()
            ended = [event["step"] for event in run.events if event["event"] == "step ends"]
            assert step not in ended, f"{step} ended before the power cut"
            power_off(name)
            time.sleep(OFF_SECONDS)
            served[step] = subprocess.run(health_page).returncode == 0
            instances.start(name)
            if run.ended() == 0:
                return
            print(f"{step}: {run.error}")
            assert "Error while evaluating" not in run.error
            run = Run("grow", server.env, "--resume", "--yes")
        assert run.ended() == 0, run.error

    server.assert_serves(grow_with_power_cuts)
    assert served == dict.fromkeys(STEPS, True)
    assert '"bootstrapped": true' in on(server.names[0], "journalctl --unit trivet-database-weights")
    wait_until_healthy(server.env)
    assert server.status_variable(0, "wsrep_cluster_weight") == "3"
    server.assert_equal_bricks()
