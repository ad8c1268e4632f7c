# SPDX-License-Identifier: GPL-3.0-or-later
"""Which cluster states block a rollout, and which are checked again."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from tests.unit.environments import environment
from tests.unit.health.clusters import address, change, expectation, healthy
from tests.unit.rollout.simulation import change_of
from trivet.changes.rollout import engine
from trivet.changes.rollout.change import Kind
from trivet.changes.rollout.cluster_state import build_cluster_state
from trivet.machines.remote import Observation
from trivet.node.services.database.facts import Client
from trivet.node.services.web.facts import Page
from trivet.node.status.assess import assess

RESTART = change_of(Kind.RESTART)
CONSUMER = Client(number=7, user="shop", host=f"{address(3)}:4711", idle=True, lock="GET_LOCK 5d41", lock_seconds=3600)
IMPORT = Client(number=9, user="shop", host=f"{address(3)}:4712", idle=True, transaction_seconds=90)


@pytest.mark.parametrize(
    ("client", "consumers", "refuses"),
    [(CONSUMER, 1, False), (CONSUMER, 0, True), (IMPORT, 1, True)],
)
def test_only_a_queue_consumer_may_hold_a_lock_for_long(client: Client, consumers: int, refuses: bool) -> None:
    facts = change(healthy(), "node-1.database.lasting", (client,))
    facts = change(facts, "node-3.application.consumers", consumers)
    view = build_cluster_state(environment(), Observation(facts, assess(expectation(), facts)))
    assert bool(view.kept) == refuses
    if refuses:
        assert f"connection {client.number}" in view.kept["node-1"][0]


@pytest.mark.parametrize("way", ["direct", "proxied"])
@pytest.mark.parametrize(("page", "blocks"), [(Page(error="timed out", late=True), False), (Page(status=500), True)])
def test_one_slow_page_does_not_halt_a_change(
    way: str, page: Page, blocks: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(engine, "POLL_SECONDS", 0)
    looks = (change(healthy(), f"node-2.web.{way}", page), healthy())
    views = (build_cluster_state(environment(), Observation(facts, assess(expectation(), facts))) for facts in looks)
    assert (
        bool(
            engine.wait_until_settled(SimpleNamespace(view=lambda *_args, **_options: next(views)), RESTART).blocking()
        )
        == blocks
    )


@pytest.mark.parametrize(("timed_out", "blocks"), [(True, False), (False, True)])
def test_one_slow_write_does_not_halt_a_change(timed_out: bool, blocks: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(engine, "POLL_SECONDS", 0)
    slow = change(change(healthy(), "node-2.files.writable", False), "node-2.files.mount_timed_out", timed_out)
    views = [build_cluster_state(environment(), Observation(f, assess(expectation(), f))) for f in (slow, healthy())]
    assert views[0].blocking() and not any(item.is_slow_page for item in views[0].verdict.findings)
    assert (
        bool(
            engine.wait_until_settled(SimpleNamespace(view=lambda *_args, **_options: views.pop(0)), RESTART).blocking()
        )
        == blocks
    )


@pytest.mark.parametrize(("what", "value"), [("error", "refuses connections"), ("cluster_uuid", "_na_")])
def test_refuses_a_stop_that_leaves_one_search_engine(what: str, value: str) -> None:
    facts = change(healthy(), f"node-1.search.{what}", value)
    view = build_cluster_state(environment(), Observation(facts, assess(expectation(), facts)))
    assert view.stop_blockers("node-2") == ["node-1: its search engine has not joined the cluster"]
    # Stopping that node itself loses no engine, and a dead node can still be replaced.
    assert view.stop_blockers("node-1") == view.not_serving(but="node-2") == []
