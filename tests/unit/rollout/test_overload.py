# SPDX-License-Identifier: GPL-3.0-or-later
"""Slow health checks block a rollout, at its start and at each node, unless it adds capacity."""

from __future__ import annotations

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from tests.unit.environments import NAMES, environment
from tests.unit.health.clusters import change, expectation, healthy
from tests.unit.rollout.simulation import change_of
from tests.unit.rollout.test_readiness_check import Clock, FakeNodes
from trivet.changes.rollout import engine, steps
from trivet.changes.rollout.change import Change, Kind
from trivet.changes.rollout.cluster_state import build_cluster_state
from trivet.errors import ChangeHalted
from trivet.machines.remote import Observation
from trivet.node.services.web.facts import Page
from trivet.node.status.assess import assess

DOWNSCALE = Change(Kind.RESIZE, NAMES, size="6", size_before="12")
ROLLOUTS = {
    "upscale": (change_of(Kind.RESIZE), True),
    "replacement": (change_of(Kind.REPLACE), True),
    "rollback of a downscale": (DOWNSCALE.rolled_back("journal", NAMES), True),
    "downscale": (DOWNSCALE, False),
    "restart": (change_of(Kind.RESTART), False),
    "patch": (change_of(Kind.PATCH), False),
}
TIMEOUTS = {
    "files.heal_error": "gluster did not end in 3.0 s",
    "database.error": "mariadb did not end in 3.0 s",
    "web.proxied": Page(error="timed out", late=True),
}

pytestmark = pytest.mark.parametrize(("rollout", "passes"), ROLLOUTS.values(), ids=ROLLOUTS)


@pytest.fixture(params=TIMEOUTS)
def observe(request):
    """A health check that passes only with the extended timeout."""
    slow = change(healthy(), f"node-2.{request.param}", TIMEOUTS[request.param])
    normal, extended = (Observation(facts, assess(expectation(), facts)) for facts in (slow, healthy()))
    return lambda _heal_from, extended_timeout: extended if extended_timeout else normal


def test_start(rollout, passes, observe, monkeypatch):
    def view(recent=False, extended_timeout=False):
        return build_cluster_state(environment(), observe(None, extended_timeout))

    monkeypatch.setattr(engine, "attempts", lambda *_seconds: range(2))
    assert bool(engine.wait_until_settled(SimpleNamespace(view=view), rollout).blocking()) != passes


@pytest.mark.parametrize("step", [steps.NodeSteps.check_readiness, steps.NodeSteps.stabilize])
def test_return_of_a_node(rollout, passes, step, observe, monkeypatch):
    monkeypatch.setattr(steps, "time", clock := Clock())
    monkeypatch.setattr(steps, "BUSY_TIMEOUT_SECONDS", 60)
    monkeypatch.setattr(steps.NodeSteps, "_finish_return", lambda _steps: None)
    shop, cache = environment(), SimpleNamespace(look=observe)
    with nullcontext() if passes else pytest.raises(ChangeHalted, match="node-2"):
        step(steps.NodeSteps(shop, FakeNodes(clock), cache, shop.node("node-2"), rollout, "us", print))
