# SPDX-License-Identifier: GPL-3.0-or-later
"""Merging and drawing the metric details of several machines."""

from __future__ import annotations

from xml.etree import ElementTree

from trivet.metrics import export, merge
from trivet.metrics.flame import flame_graph, hot_spots
from trivet.metrics.plot import LEFT, RIGHT, plot


def error(place: str, first: float, count: int, shared: bool = False) -> dict[str, object]:
    texts = {"kind": "E", "place": place, "message": "", "stack": "", "request": ""}
    return {**texts, "first": first, "at": 1000 - first, "count": count, "shared": shared}


def test_an_error_is_new_only_if_no_node_had_it_before_and_a_shared_log_counts_once() -> None:
    found = merge.errors(
        {
            "a": {"deployed": 100, "errors": [error("old", 50, 1), error("new", 150, 7, True)]},
            "b": {"deployed": 101, "errors": [error("old", 150, 2), error("new", 151, 6, True)]},
        }
    )
    assert [(item["place"], item["new"], item["count"]) for item in found] == [("new", True, 7), ("old", False, 3)]


def test_matches_statements_to_requests_by_time() -> None:
    figures = {"count": 1, "seconds": 1, "longest_seconds": 1, "rows_examined": 1, "full_scan": 0}
    ran = {"a": {"statements": [{**figures, "text": text, "runs": [at]} for text, at in (("in", 100), ("out", 103))]}}
    assert [item["text"] for item in merge.statements(ran, [{"at": 100.9, "seconds": 2}])] == ["in"]


def test_hot_spot_names_the_calling_module() -> None:
    stack = r"/app/pub/index.php;Acme\Feed::load;Acme\Feed\Interceptor::x;Magento\Framework\DB::query;Zend_Db::_execute"
    first, _ = hot_spots({stack: 90, "/app/pub/index.php": 10})
    assert first == {"function": "Zend_Db::_execute", "for": r"Acme\Feed::load", "milliseconds": 90, "share": 0.9}


def test_flame_graph_escapes_names_at_any_depth() -> None:
    graph = ElementTree.fromstring(flame_graph({"main;<script>&\x1b": 75, "main": 24, ";".join("r" * 5000): 1}, 1000))
    boxes = {group[0].text: float(group[1].get("width")) for group in graph}
    assert boxes["main: 99.0%"] == 989.5 and boxes["<script>&\\x1b: 75.0%"] == 749.5
    assert ElementTree.fromstring(flame_graph({})).tag.endswith("svg")


def test_a_plot_leaves_a_gap_and_marks_a_change() -> None:
    marks = [{"began": 30, "seconds": 500, "what": "deploy"}, {"began": 61, "seconds": 1, "what": "later"}]
    chart = {"title": "t", "unit": "seconds", "lines": {"p95": [0.1, 0.2, None, None, 0.35], "none": [None] * 5}}
    drawn = plot(chart, {"start": 0, "step": 15, "seconds": 60, "marks": marks})
    ((name, path, last),) = drawn.lines
    assert (name, path.count("M"), last, drawn.levels[-1][1]) == ("p95", 2, "350 ms", "400 ms")
    assert drawn.marks == (((LEFT + RIGHT) / 2, (RIGHT - LEFT) / 2, "deploy"),)


def test_export_is_restricted_to_one_environment() -> None:
    query = 'rate(trivet_a_total{b="c"}[1m]) / trivet_d'
    assert (
        export.restrict_to_environment(query, "x")
        == 'rate(trivet_a_total{environment="x",b="c"}[1m]) / trivet_d{environment="x"}'
    )
