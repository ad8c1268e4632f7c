# SPDX-License-Identifier: GPL-3.0-or-later
"""Keys, the log of purges, and what verdict and healer make of a page cache."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.unit.agent_views import healthy, stopped, view
from trivet.node.common.symptom import Remedy
from trivet.node.health.cluster import Cluster
from trivet.node.health.desired_state import DesiredState, NodeExpectation
from trivet.node.health.facts import NodeFacts, ServiceFacts, by_name
from trivet.node.health.findings import State
from trivet.node.services.cache.facts import CacheFacts, edges_away
from trivet.node.services.cache.keys import ALL, of_pattern
from trivet.node.services.cache.log import ENTRY_BYTES, Log, Purge
from trivet.node.services.cache.repair import symptoms
from trivet.node.services.cache.rules import findings
from trivet.node.services.cache.warm import Page, most_wanted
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
    assert of_pattern(pattern) == keys


def test_a_log_says_when_it_has_forgotten() -> None:
    log, purges = Log(2 * (ENTRY_BYTES + 1)), [Purge(name, name) for name in "abc"]
    assert [log.take(purge, now) for now, purge in enumerate([*purges, purges[2]])] == [True, True, True, False]
    assert [log.after(number) for number in range(5)] == [None, purges[:0:-1], purges[2:], [], None]
    assert log.take(Purge("d", "d", hops=2), 9) and log.since(1) == purges[2:]


@pytest.mark.parametrize(
    ("cache", "state", "words"),
    [
        (CacheFacts(error="refuses", down=True), State.BROKEN, "varnish does not run"),
        (CacheFacts(relay=ServiceFacts(error="refuses", down=True)), State.BROKEN, "trivet-purge does not run"),
        (CacheFacts(current=False, unheard=("n2", "n3")), State.BROKEN, "from n2, n3"),
        (CacheFacts(release_purges=False), State.HEALTHY, "deployed without the cache"),
        (CacheFacts(cdn_failure="takes no purge"), State.HEALTHY, "takes no purge"),
    ],
)
def test_the_verdict_tells_why_nothing_is_kept(cache: CacheFacts, state: State, words: str) -> None:
    expected = DesiredState("test", (NodeExpectation("n1", "192.0.2.1"),))
    (found,) = findings(Cluster(expected, {"n1": NodeFacts(node="n1", services=by_name(cache))}))
    assert found.state is state and words in found.reason and found.next_command


def test_the_healer_mends_only_a_cache_that_the_environment_has() -> None:
    off = view(stopped(healthy(), "n1", "varnish"), "n1")
    host = replace(off.own.host, units={**off.own.host.units, "trivet-purge": "active"})
    off = replace(off, own=replace(off.own, host=host).having(CacheFacts(relay=ServiceFacts(error="timed out"))))
    on = replace(off, config=replace(off.config, terms=terms_of({"cache_enabled": True})))
    assert list(symptoms(off)) == []
    assert [item.remedy for item in symptoms(on)] == [Remedy("start", ("varnish",)), Remedy("kill", ("trivet-purge",))]


def test_an_edge_is_away_when_no_node_hears_it_and_a_human_is_told() -> None:
    one, other = CacheFacts(edges_away=("a", "b")), CacheFacts(edges=("a",), edges_away=("b",))
    assert "the edge b:" in edges_away([one, other, CacheFacts()]) and edges_away([CacheFacts(edges=("a",))]) == ""
    seen = view(healthy(), "n1")
    seen = replace(seen, config=replace(seen.config, terms=terms_of({"cache_enabled": True})))
    seen = replace(seen, own=seen.own.having(replace(other, cdn_failure="refused")))
    assert [(item.subject, item.remedy) for item in symptoms(seen)][-2:] == [("cdn", None), ("edges", None)]


def test_only_whole_addresses_that_were_wanted_twice_are_warmed() -> None:
    lines = ["https a /once", *["http a /b\\\\x"] * 2, *["https a /first"] * 3, *["https a /" + "x" * 2000, "-"] * 5]
    assert most_wanted("\n".join(lines), 9) == [Page("https", "a", "/first"), Page("http", "a", "/b\\x")]
    assert len(most_wanted("\n".join(lines), 1)) == 1
