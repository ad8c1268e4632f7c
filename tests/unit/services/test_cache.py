# SPDX-License-Identifier: GPL-3.0-or-later
"""Cache keys, the purge log, and the page cache's health and repair rules."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.unit.agent_views import healthy, stopped, view, with_services
from trivet.node.common.symptom import RepairAction
from trivet.node.health.cluster import Cluster
from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.health.facts import NodeFacts, ServiceFacts, by_name
from trivet.node.health.findings import State
from trivet.node.services.cache.cdn import Cdn
from trivet.node.services.cache.facts import CacheFacts, describe_missing_edges
from trivet.node.services.cache.keys import ALL, from_pattern
from trivet.node.services.cache.log import ENTRY_BYTES, Purge, PurgeLog
from trivet.node.services.cache.repair import symptoms
from trivet.node.services.cache.rules import findings
from trivet.node.services.cache.settings import Settings
from trivet.node.services.cache.warm import Page, most_requested
from trivet.node.specs.registry import terms_of


@pytest.mark.parametrize(
    ("pattern", "keys"),
    [
        ("((^|,)cat_p_1(,|$))|((^|,)cms_b_a-b.c(,|$))", ["cat_p_1", "cms_b_a-b.c"]),
        ("(^|,)FPC(,|$)", ["FPC"]),
        ("((^|,)cms_b_my block(,|$))|((^|,)(,|$))", ["cms_b_my", "block"]),
        (".*", [ALL]),
        ("((^|,)a(,|$))|((^|,)cat_.*(,|$))", [ALL]),
        ("((^|,)gr\xfcn(,|$))", [ALL]),
    ],
)
def test_a_pattern_never_purges_too_little(pattern: str, keys: list[str]) -> None:
    assert from_pattern(pattern) == keys


def test_purge_log_detects_evicted_entries() -> None:
    log, purges = PurgeLog(2 * (ENTRY_BYTES + 1)), [Purge(name, name) for name in "abc"]
    assert [log.add(purge, now) for now, purge in enumerate([*purges, purges[2]])] == [True, True, True, False]
    assert [log.after(number) for number in range(5)] == [None, purges[:0:-1], purges[2:], [], None]
    assert log.add(Purge("d", "d", hops=2), 9) and log.since(1) == purges[2:]


@pytest.mark.parametrize(
    ("cache", "state", "words"),
    [
        (CacheFacts(error="refuses", down=True), State.BROKEN, "varnish is not running"),
        (CacheFacts(relay=ServiceFacts(error="refuses", down=True)), State.BROKEN, "trivet-purge is not running"),
        (CacheFacts(current=False, unheard=("n2", "n3")), State.BROKEN, "from n2, n3"),
        (CacheFacts(release_purges=False), State.HEALTHY, "deployed without the cache"),
        (CacheFacts(cdn_failure="rejected a purge"), State.HEALTHY, "rejected a purge"),
    ],
)
def test_health_report_explains_why_pages_are_not_cached(cache: CacheFacts, state: State, words: str) -> None:
    expected = DesiredState("test", (ExpectedNode("n1", "192.0.2.1"),))
    (found,) = findings(Cluster(expected, {"n1": NodeFacts(node="n1", services=by_name(cache))}))
    assert found.state is state and words in found.reason and found.next_command


def test_repairs_the_cache_only_if_it_is_enabled() -> None:
    off = view(stopped(healthy(), "n1", "varnish"), "n1")
    host = replace(off.own.host, units={**off.own.host.units, "trivet-purge": "active"})
    off = replace(
        off, own=with_services(replace(off.own, host=host), CacheFacts(relay=ServiceFacts(error="timed out")))
    )
    on = replace(off, config=replace(off.config, terms=terms_of({"cache_enabled": True})))
    assert list(symptoms(off)) == []
    assert [item.remedy for item in symptoms(on)] == [
        RepairAction("start", ("varnish",)),
        RepairAction("kill", ("trivet-purge",)),
    ]


def test_alerts_when_an_edge_polls_no_node() -> None:
    one, other = CacheFacts(edges_away=("a", "b")), CacheFacts(edges=("a",), edges_away=("b",))
    assert (
        "edge b is not polling" in describe_missing_edges([one, other, CacheFacts()])
        and describe_missing_edges([CacheFacts(edges=("a",))]) == ""
    )
    seen = view(healthy(), "n1")
    seen = replace(seen, config=replace(seen.config, terms=terms_of({"cache_enabled": True})))
    seen = replace(seen, own=with_services(seen.own, replace(other, cdn_failure="refused")))
    assert [(item.subject, item.remedy) for item in symptoms(seen)][-2:] == [("cdn", None), ("edges", None)]


def test_warms_only_complete_urls_requested_twice() -> None:
    lines = ["https a /once", *["http a /b\\\\x"] * 2, *["https a /first"] * 3, *["https a /" + "x" * 2000, "-"] * 5]
    assert most_requested("\n".join(lines), 9) == [Page("https", "a", "/first"), Page("http", "a", "/b\\x")]
    assert len(most_requested("\n".join(lines), 1)) == 1


def test_a_cdn_error_without_a_message_is_reported_by_type(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_arguments: object) -> None:
        raise TimeoutError

    monkeypatch.setattr("http.client.HTTPConnection.request", fail)
    cdn = Cdn(Settings(cdn="fastly", cdn_api="http://cdn.invalid"))
    assert cdn._call([ALL]) == "purge request to cdn.invalid failed: TimeoutError"
