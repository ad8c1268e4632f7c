# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether a failed deploy is undone or left halted."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any, cast

import pytest

from tests.unit.deploy.test_deploy_plan import PLAN
from tests.unit.deploy.test_deploy_run import Lines, World
from tests.unit.environments import environment
from trivet.changes.deploy import runner
from trivet.changes.run.events import ignore_event
from trivet.changes.run.stop import StopRequest
from trivet.errors import ChangeHalted, LeaseHeld


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    """The fake nodes, shared by every ``DeploySteps``."""
    made = World(hold=True)
    monkeypatch.setattr(runner, "DeploySteps", lambda *_arguments: made)
    return made


def failed(error: BaseException, *, held: bool, beyond_return: bool) -> Lines:
    journal = Lines()
    run = SimpleNamespace(held=held, past_point_of_no_return=beyond_return)
    made = runner.DeployRunner(environment(), cast(Any, None), "owner", ignore_event, StopRequest())
    made._handle_failure(cast(Any, journal), PLAN, cast(Any, run), error)
    return journal


def test_undoes_a_deploy_that_users_have_not_seen(world: World) -> None:
    journal = failed(ChangeHalted("the deploy hook failed"), held=True, beyond_return=False)
    assert world.done == ["release", "discard", "start_workers", "request_pages"]
    assert journal.lines[-1] == {"kind": "run failed", "error": "the deploy hook failed", "by": journal.lines[-1]["by"]}


@pytest.mark.parametrize(
    ("error", "beyond_return"),
    [(LeaseHeld("the lease is another one's"), False), (ChangeHalted("nginx refuses"), True)],
)
def test_undoes_nothing_without_the_lease_or_after_the_record_step(
    world: World, error: Exception, beyond_return: bool
) -> None:
    journal = failed(error, held=True, beyond_return=beyond_return)
    assert world.done == []
    assert journal.lines[-1]["kind"] == "halted"
