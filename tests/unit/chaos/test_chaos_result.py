# SPDX-License-Identifier: GPL-3.0-or-later
"""Computing scenario results from health samples, detector events and the probe's report, and formatting them."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit import agent_views as views
from tests.unit.chaos.fake_lab import URLS, report, request_stats
from trivet.chaos.load import read_order_times
from trivet.chaos.observer import serving_services
from trivet.chaos.result import ScenarioResult, build_result, empty_result, goal_violations, measure_impact
from trivet.chaos.scenario import Goal, Scenario, Where, possible
from trivet.chaos.table import COLUMNS, cells, markdown, merge_results, read_rows, write
from trivet.chaos.timeline import (
    Detection,
    DetectorEvent,
    HealthSample,
    Recovery,
    find_recovery,
    first_detection,
    is_stable,
    serving_again,
)
from trivet.cli.chaos import results_table
from trivet.errors import InputError
from trivet.node.health.facts import Unreachable
from trivet.node.services.cache.facts import CacheFacts
from trivet.node.services.proxy.facts import ProxiesFacts, ProxyServer
from trivet.node.services.rabbitmq.facts import Queues, RabbitmqFacts
from trivet.node.services.search.facts import SearchFacts
from trivet.probe import FailureKind
from trivet.probe.recorder import Recorder, RequestOutcome
from trivet.probe.report import Gap, Mark, Orders, WorkloadInfo

SCENARIO = Scenario("kill-x", "services", "kill -9 of x", Where.QUIET, lambda _g, _a: None, limit=60)
FIRST = next(iter(URLS))


def health_samples(text: str, start: float = 100.0, every: float = 2.0) -> list[HealthSample]:
    """Build one sample per letter: h is healthy, anything else is not. Each takes one second."""
    return [
        HealthSample(start + every * number, start + every * number + 1, letter == "h")
        for number, letter in enumerate(text)
    ]


def test_uses_the_earliest_detection() -> None:
    seen = [
        DetectorEvent(103.2, "lab-1", "haproxy", "web/lab-2 DOWN"),
        DetectorEvent(101.0, "lab-1", "haproxy", "earlier"),
    ]
    assert first_detection(health_samples("hhhx"), seen, 102.0) == Detection(pytest.approx(1.2), "haproxy")  # type: ignore[arg-type]
    assert first_detection(health_samples("hxx"), [], 101.5) == Detection(pytest.approx(1.5), "verdict")  # type: ignore[arg-type]
    assert first_detection(health_samples("hhh"), [], 101.5) is None


def test_ignores_a_health_check_started_before_the_injection() -> None:
    assert first_detection(health_samples("x"), [], 100.5) is None


def test_recovery_counts_from_the_injection_or_the_revert() -> None:
    assert find_recovery(health_samples("hxxhhh"), 101.0, None) == Recovery(6.0, alone=True)
    assert find_recovery(health_samples("hxxhhh"), 101.0, 112.0) == Recovery(6.0, alone=True)
    # The first healthy sample came after the revert, so the lab may not have recovered without it.
    assert find_recovery(health_samples("hxxhhh"), 101.0, 106.5) == Recovery(0.5, alone=False)
    assert find_recovery(health_samples("hxxxxhh"), 101.0, 105.0) == Recovery(6.0, alone=False)
    assert find_recovery(health_samples("hhhh"), 101.0, None) == Recovery(0.0, alone=True)
    assert find_recovery(health_samples("hxxx"), 101.0, None) is None
    assert find_recovery([], 101.0, None) is None


def test_stability_needs_a_healthy_streak_after_the_given_time() -> None:
    assert is_stable(health_samples("xhhhh"), 100.0, 6.0)
    assert not is_stable(health_samples("xhhh"), 100.0, 6.0)
    assert not is_stable(health_samples("hhhhhx"), 100.0, 2.0)
    assert not is_stable(health_samples("hhhh"), 103.0, 4.0)
    assert not is_stable([], 0.0, 0.0)


def test_counts_reads_writes_and_lost_orders_separately() -> None:
    kinds = {
        "home": request_stats(timeout=2),
        "cart-write": request_stats(status_5xx=1),
        "order": request_stats(reset=3, order_lost=4),
    }
    lost = Orders(300, 296, 4, 1, 0, True, ())
    customers = measure_impact(report(kinds=kinds, orders=lost), URLS, ("lab-1",), [])
    assert (customers.failed_reads, customers.failed_writes) == (2, 4)
    assert customers.failures_by_kind == {"timeout": 2, "status-5xx": 1, "reset": 3}
    assert (customers.orders_lost, customers.orders_double) == (4, 1)
    assert goal_violations(Goal(), customers) == ("4 acknowledged orders lost", "1 duplicate orders")


def test_separates_the_target_gap_from_the_other_gaps() -> None:
    gaps = {FIRST: Gap(4.0, 9.5), "http://192.0.2.22": Gap(1.5, 10.0)}
    customers = measure_impact(report(gaps=gaps), URLS, ("lab-1",), [])
    assert (customers.longest_gap, customers.other_gap, customers.home_gap) == (4.0, 1.5, 4.0)
    calm = measure_impact(report(), URLS, ("lab-1",), [])
    assert calm.home_gap == 0.2
    every = measure_impact(report(gaps=gaps), URLS, tuple(URLS.values()), [])
    assert every.home_gap is None and every.other_gap is None


def test_measures_when_orders_resume_after_the_revert() -> None:
    marks = (Mark("before", 0.0), Mark("during", 10.0), Mark("undone", 30.0))
    assert measure_impact(report(marks=marks), URLS, ("lab-1",), [5.0, 29.9, 42.0, 43.0]).orders_again == 12.0
    never = measure_impact(report(marks=marks), URLS, ("lab-1",), [5.0])
    assert goal_violations(Goal(orders_again=90), never) == ("orders accepted again after never instead of 90 s",)


def test_reports_and_judges_the_last_failed_request_of_each_kind() -> None:
    recorder = Recorder([FIRST], "during", 10.0)
    for request, due, failure in (
        ("search", 95.0, FailureKind.STATUS_5XX),
        ("search", 90.0, FailureKind.TIMEOUT),
        ("search", 99.0, None),
        ("order", 20.0, FailureKind.CONNECT_REFUSED),
        ("home", 99.0, None),
    ):
        recorder.add(RequestOutcome(request, FIRST, "during", due, 100.0, None, failure))
    recorder.add_failure(RequestOutcome("order", FIRST, "during", 99.0, 99.0, None, FailureKind.ORDER_LOST))
    kinds = {request: group.figures() for request, group in recorder.kinds.items()}
    marks = (Mark("before", 0.0), Mark("during", 10.0), Mark("undone", 40.0))
    customers = measure_impact(report(marks, kinds), URLS, (), [])
    assert customers.failures_by_request == {"home": 0, "order": 1, "search": 2}
    assert customers.last_failure_seconds_by_request == {"home": 0.0, "order": 0.0, "search": 55.0}
    assert goal_violations(Goal(last_failure=50), customers) == ("last failed request after 55.0 s instead of 50 s",)
    assert measure_impact(report(marks[:2], kinds), URLS, (), []).last_failure_seconds == 85.0

    scenario = replace(SCENARIO, goal=Goal(last_failure=240, last_failure_target=45))
    row = build_result(scenario, "now", (), customers, None, Recovery(60.0, alone=False))
    row = replace(row, serving_again_seconds={"cache": 0.0, "rabbitmq": None, "search": 56.5})
    assert row.ok and ScenarioResult.from_dict(json.loads(json.dumps(row.to_dict()))) == row
    text = markdown([row])
    assert "| 55.0 s (search), above the target |" in text
    assert "Failed: order 1 (until 0 s), search 2 (until 55 s). Serving again: rabbitmq never, search 56.5 s." in text


def test_records_when_each_service_serves_again() -> None:
    serving = [
        "cache files rabbitmq search",
        "cache files search",
        "files",
        "cache files",
        "files search",
        "cache files",
    ]
    samples = [
        replace(sample, serving=frozenset(names.split()))
        for sample, names in zip(health_samples("hxxxxx"), serving, strict=True)
    ]
    assert serving_again(samples, 101.5, 105.0) == {"cache": 2.0, "files": 0.0, "rabbitmq": None, "search": 4.0}
    assert serving_again(samples, 101.5, None)["search"] == 7.5


def test_a_service_that_runs_does_not_necessarily_serve() -> None:
    proxies = ProxiesFacts(servers=(ProxyServer(backend="cache", server="n1", server_id=1, status="UP"),))
    search = SearchFacts(status="yellow", cluster_uuid="a")
    ready = views.with_services(views.node(1), proxies, search, CacheFacts(), RabbitmqFacts(up=True))
    assert serving_services({"n1": ready, "n2": Unreachable("off")}) == {
        "cache",
        "database",
        "files",
        "rabbitmq",
        "search",
    }
    leaderless = RabbitmqFacts(up=True, leaderless=Queues(count=1))
    starting = views.with_services(ready, replace(search, status="red"), CacheFacts(current=False), leaderless)
    assert serving_services({"n1": starting}) == {"database", "files"}


@pytest.mark.parametrize(
    ("orders", "gap"),
    [
        pytest.param([30.5, 1.0, 2.0, 30.0, 55.0], 28.0, id="between two orders"),
        pytest.param([1.0, 2.0], 58.0, id="orders never resume"),
        pytest.param([55.0, 56.0], 45.0, id="no order before the fault"),
        pytest.param([], 50.0, id="no order at all"),
    ],
)
def test_order_gap_of_a_minute_with_a_fault_at_ten_seconds(orders: list[float], gap: float) -> None:
    customers = measure_impact(report(), URLS, ("lab-1",), orders)
    assert customers.order_gap == gap
    missed = f"longest time without an order {gap} s instead of 20 s"
    assert goal_violations(Goal(order_gap=20), customers) == (missed,)


def test_unverified_orders_miss_the_goal() -> None:
    customers = measure_impact(report(orders=Orders(300, 0, 0, 0, 0, False, ())), URLS, ("lab-1",), [])
    assert customers.orders_lost is None
    assert goal_violations(Goal(), customers) == ("the orders could not be verified on every node",)


def test_ignores_order_goals_for_a_workload_without_orders() -> None:
    reads = WorkloadInfo("pages", "pages", (), None)
    seen = replace(report(kinds={"page": request_stats(reset=2)}), contract=reads, orders=None)
    customers = measure_impact(seen, URLS, ("lab-1",), [])
    assert (customers.failed_reads, customers.failed_writes) == (2, 0)
    assert goal_violations(Goal(order_gap=20, orders_again=90), customers) == ()
    row = build_result(SCENARIO, "now", ("lab-1",), customers, None, Recovery(6.0, alone=True))
    shown = dict(zip(COLUMNS, cells(row), strict=True))
    assert shown["order gap"] == shown["orders lost"] == "–"
    assert ScenarioResult.from_dict(row.to_dict()) == row


def test_lists_the_missed_goals() -> None:
    customers = measure_impact(
        report(gaps={FIRST: Gap(4.0, 9.5)}, kinds={"home": request_stats(reset=1)}), URLS, ("lab-1",), []
    )
    assert goal_violations(Goal(failed=0, gap=1, other_gap=3, home_gap=3), customers) == (
        "1 failed requests instead of 0",
        "longest gap 4.0 s instead of 1 s",
        "longest gap on the target's address 4.0 s instead of 3 s",
    )


def test_expected_manual_repair_needs_a_suggested_command() -> None:
    closed = Scenario("split", "data", "x", Where.ALL, lambda _g, _a: None, human=True, obstacle=possible)
    customers = measure_impact(report(), URLS, ("lab-1",), [])
    assert build_result(closed, "now", (), customers, None, None, ("broken: x; next: gluster …",)).ok
    mute = build_result(closed, "now", (), customers, None, None, ("broken: x",))
    assert mute.missed == ("the health report suggests no command for the operator",)


def sample_results() -> list[ScenarioResult]:
    customers = measure_impact(report(), URLS, ("lab-1",), [])
    good = build_result(SCENARIO, "now", ("lab-1",), customers, Detection(1.04, "haproxy"), Recovery(6.0, alone=True))
    bad = build_result(
        SCENARIO, "now", ("lab-1",), customers, None, None, ("broken: a|b; next: c",), still_unhealthy=True
    )
    clock = Scenario("clock-off", "resources", "the clock", Where.QUIET, lambda _g, _a: None)
    return [
        good,
        ScenarioResult.from_dict({**bad.to_dict(), "scenario": "stop-x"}),
        replace(empty_result(clock, "now"), skipped="one clock"),
    ]


def test_formats_the_markdown_table() -> None:
    text = markdown(sample_results())
    lines = text.splitlines()
    assert lines[2] == (
        "| kill-x | 1.0 s (haproxy) | 6.0 s | 0 | 0 | 0.10 s | 0.20 s | 0.20 s | 50.00 s | – | 0 of 300 | no | met |"
    )
    assert "never" in lines[3] and "missed: not healthy within 60 s" in lines[3] and "| yes |" in lines[3]
    assert "skipped: one clock" in lines[4]
    assert all(line.replace("\\|", "").count("|") == len(COLUMNS) + 1 for line in lines[:5])
    assert "- broken: a\\|b; next: c" in lines
    assert all(len(cells(row)) == len(COLUMNS) for row in sample_results())


def test_results_round_trip_through_json_and_merge_by_scenario(tmp_path: Path) -> None:
    path = tmp_path / "new" / "chaos.json"
    assert read_rows(path) == []
    table = write(path, sample_results(), "lab")
    assert table.name == "chaos.md" and read_rows(path) == sample_results()
    fresh = ScenarioResult.from_dict({**sample_results()[0].to_dict(), "at": "later"})
    rows = merge_results(read_rows(path), [fresh], ["clock-off", "kill-x", "stop-x"])
    assert [(row.scenario, row.at) for row in rows] == [("clock-off", "now"), ("kill-x", "later"), ("stop-x", "now")]


def test_does_not_overwrite_an_unrelated_file(tmp_path: Path) -> None:
    path = tmp_path / "precious.json"
    path.write_text('{"mine": 1}')
    with pytest.raises(InputError, match="not a valid chaos result file"):
        read_rows(path)


def test_reads_orders_from_the_probe_events(tmp_path: Path) -> None:
    events = tmp_path / "events.jsonl"
    rows = [{"event": "order", "order": 7, "key": "k", "at": 1.5}, {"event": "live", "order": 1}]
    text = "".join(json.dumps(row, separators=(",", ":")) + "\n" for row in rows)
    events.write_text(text + '{"event":"order","order":8,"key":"k","at":2.')
    assert read_order_times(events) == [1.5]


def test_skipped_scenario_is_not_shown_as_meeting_its_goal() -> None:
    met = ScenarioResult("kill-x", "services", "kill -9 of x", "0 failed", "now")
    rows = [met, replace(met, missed=("3 failed",)), replace(met, skipped="the lab has no x")]
    assert results_table(rows).title == "1 of 2 met their goal; 1 not applicable to this lab"
