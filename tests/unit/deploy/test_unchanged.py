# SPDX-License-Identifier: GPL-3.0-or-later
"""When a deploy has nothing to do."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.unit.deploy import test_deploy_plan
from trivet.changes.deploy.planner import repeated_deploy

PLAN = replace(test_deploy_plan.PLAN, fingerprint="same")
SERVED = {name: {"current": PLAN.before, "instances": {PLAN.before: True}} for name in PLAN.nodes}


def run(kind, state="done", complete=True, **change):
    change = {"kind": kind, "instance": PLAN.before, "fingerprint": "same", **change}
    return {"id": kind, "state": state, "change": change, "result": {"complete": complete}}


@pytest.mark.parametrize("later", [[], [run("converge", "run failed"), run("resize"), run("backup")]])
def test_a_repeated_deploy_is_skipped(later):
    assert repeated_deploy(PLAN, SERVED, [*later, run("deploy"), run("load")]) == "deploy"


@pytest.mark.parametrize(
    "later",
    [
        *map(run, ("load", "restore", "sync", "key", "exclusive", "rollback", "unknown")),
        run("resize", "halted"),
        run("deploy", "run failed"),
        run("deploy", complete=False),
        run("deploy", fingerprint="other"),
        run("deploy", instance="other"),
        {**run("deploy"), "result": None},
    ],
)
def test_a_deploy_runs_after_anything_else(later):
    assert not repeated_deploy(PLAN, SERVED, [later, run("deploy")])


@pytest.mark.parametrize(
    "listing", [{}, {"current": "other", "instances": {}}, {"current": PLAN.before, "instances": {PLAN.before: False}}]
)
def test_a_deploy_runs_if_a_node_does_not_serve_the_instance(listing):
    assert not repeated_deploy(PLAN, {**SERVED, PLAN.nodes[-1]: listing}, [run("deploy")])
