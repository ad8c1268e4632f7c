# SPDX-License-Identifier: GPL-3.0-or-later
"""The report of any change that runs under the probe includes the probe's results."""

from __future__ import annotations

import json
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from types import TracebackType
from typing import Any

import pytest

from trivet.changes.run.directories import journals_directory
from trivet.changes.run.events import Noted, ProbeProgress, ProbeStarted, Reported, RunStarted, StepEnded
from trivet.errors import ChangeHalted, RemoteError
from trivet.model import Environment, Node
from trivet.model.application import Application
from trivet.node.services.proxy.hold import REQUEST_SECONDS
from trivet.operations import load_test as measure
from trivet.operations.deploy import DEPLOY_TIMEOUT_SECONDS
from trivet.probe import LiveStats, ProbeReport, ProbeSettings
from trivet.probe.report import Gap, Latency, Mark, Orders, RequestStats
from trivet.probe.workloads.demo import DEMO

ENVIRONMENT = Environment(
    name="shop",
    inventory=Path("inventories/shop"),
    nodes=tuple(Node(f"shop-{n}", n, f"192.0.2.{10 + n}") for n in (1, 2, 3)),
    gateways=("192.0.2.21",),
    size="6",
    domains=("shop.example",),
)
JOURNAL = "20261124-080000-operator@desk:1"
FIGURES = RequestStats(100, 0, {}, Latency(8.0, 20.0, 40.0, 120.0))


class FakeProbe:
    """A probe that ran over the whole change."""

    settings: ProbeSettings
    stopped: list[str]

    def __init__(self, settings: ProbeSettings, events: Path) -> None:
        FakeProbe.settings = settings
        FakeProbe.stopped = []
        self.events = events
        self.marks: list[str] = []

    def start(self) -> None:
        self.marks.append("before")

    def mark(self, phase: str) -> None:
        self.marks.append(phase)

    def live(self) -> LiveStats:
        return LiveStats(50, 0, 12.0)

    def stop(self, *, hurry: bool = False) -> ProbeReport:
        FakeProbe.stopped.append("hurry" if hurry else "stop")
        return ProbeReport(
            contract=DEMO.described,
            started="2026-11-24T07:59:00.000+00:00",
            seconds=300.0,
            rate=25.0,
            urls=("http://192.0.2.21",),
            total=FIGURES,
            kinds={"home": FIGURES},
            phases={"before": FIGURES, "during": FIGURES},
            marks=(Mark("before", 0.0), Mark("during", 60.0)),
            failures=(),
            longest_gap=Gap(0.1, 10.0),
            gateway_gaps={"http://192.0.2.21": Gap(0.1, 10.0)},
            timeline=(),
            orders=Orders(10, 10, 0, 0, 0, True, ()),
            served_by={},
            own_lag_ms=1.0,
            unfinished=0,
        )


class FakeTunnels:
    urls = ("http://127.0.0.1:1",)

    def __init__(self, _environment: Environment) -> None:
        return None

    def check(self) -> None:
        self.__enter__()

    def __enter__(self) -> FakeTunnels:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        return None


@pytest.fixture(autouse=True)
def quick(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setattr(measure, "BackgroundProbe", FakeProbe)
    monkeypatch.setattr(measure, "WebTunnels", FakeTunnels)
    monkeypatch.setattr(measure, "base_urls", lambda addresses, _host: tuple(f"https://{one}" for one in addresses))
    monkeypatch.setattr(measure, "AFTER_SECONDS", 0)


def scale_out(listener: Any, *, fails: bool) -> str:
    """Emit the events and write the journal of a scale-out."""
    listener(RunStarted(JOURNAL, "scale-out of shop-web-1"))
    change = {"kind": "scale-out", "nodes": ["shop-web-1"], "web_nodes_before": 0, "web_nodes_after": 1}
    step = {"node": "shop-web-1", "nodes": ["shop-web-1"], "step": "create"}
    plan = {"environment": "shop", "change": change, "nodes": [{"name": "shop-web-1"}], "steps": [{"step": "create"}]}
    at = 1_795_507_200.0  # 2026-11-24 08:00 UTC
    lines = [
        {"seq": 1, "at": at, "kind": "plan", "plan": plan},
        {"seq": 2, "at": at, "kind": "begin", **step},
        {"seq": 3, "at": at + 9, "kind": "failed" if fails else "end", "error": "no answer", "seconds": 9.0, **step},
        {"seq": 4, "at": at + 10, "kind": "halted" if fails else "done", "error": "no answer", "seconds": 10.0},
    ]
    path = journals_directory("shop") / f"{JOURNAL}.jsonl"
    path.parent.mkdir(parents=True)
    path.write_text("".join(json.dumps(line) + "\n" for line in lines), encoding="utf-8")
    listener(StepEnded("create", 9.0))
    if fails:
        raise ChangeHalted("no answer")
    return "made"


@pytest.mark.parametrize("fails", [False, True])
def test_scale_out_report_has_the_probe_results(fails: bool) -> None:
    events: list[Any] = []
    partial: list[ProbeReport] = []

    def run() -> tuple[ProbeReport, str]:
        return measure.measured(
            ENVIRONMENT,
            25.0,
            # Like an API method, which writes its own report if no probe runs.
            lambda heard: measure.reported(
                ENVIRONMENT, lambda listener: scale_out(listener, fails=fails), listener=heard
            ),
            before=0,
            listener=events.append,
            partial=partial.append,
        )

    if fails:
        with pytest.raises(ChangeHalted):
            run()
        assert len(partial) == 1
    else:
        assert run()[1] == "made"
    (told,) = [event for event in events if isinstance(event, Reported)]
    document = json.loads(Path(told.json).read_text())
    assert document["probe"]["total"]["requests"] == 100
    assert document["change"]["outcome"] == ("halted" if fails else "done")
    assert document["change"]["web_nodes_after"] == 1
    assert [type(event) for event in events] == [ProbeStarted, RunStarted, StepEnded, ProbeProgress, Reported]


def test_probe_lasts_for_a_change_that_takes_a_day() -> None:
    measure.measured(ENVIRONMENT, 25.0, lambda heard: scale_out(heard, fails=False), before=0)
    assert FakeProbe.settings.duration >= 24 * 3600


@pytest.mark.parametrize("fails", [False, True])
def test_stops_the_probe_if_the_nodes_are_unreachable(fails: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    reached = iter([True])

    def enter(_self: FakeTunnels) -> None:
        if not next(reached, False):
            raise RemoteError("shop-1 cannot be reached")

    monkeypatch.setattr(FakeTunnels, "__enter__", enter)
    events: list[Any] = []
    with pytest.raises(ChangeHalted) if fails else nullcontext():
        measure.measured(
            ENVIRONMENT, 25.0, lambda heard: scale_out(heard, fails=fails), before=0, listener=events.append
        )
    assert FakeProbe.stopped == ["hurry"]
    assert fails or any("shop-1 cannot be reached" in event.text for event in events if isinstance(event, Noted))


@pytest.mark.parametrize("fails", [False, True])
def test_report_without_a_probe_has_no_probe_results(fails: bool) -> None:
    events: list[Any] = []
    with pytest.raises(ChangeHalted) if fails else nullcontext():
        measure.reported(ENVIRONMENT, lambda listener: scale_out(listener, fails=fails), listener=events.append)
    assert [type(event) for event in events] == [RunStarted, StepEnded, Reported]
    document = json.loads(Path(events[-1].json).read_text())
    assert document["probe"] is None
    assert document["change"]["outcome"] == ("halted" if fails else "done")


def test_change_refused_before_its_journal_writes_no_report() -> None:
    def refused(listener: Any) -> None:
        raise ChangeHalted("not healthy")

    events: list[Any] = []
    with pytest.raises(ChangeHalted):
        measure.reported(ENVIRONMENT, refused, listener=events.append)
    assert events == []


def test_each_change_under_one_probe_writes_a_report() -> None:
    events: list[Any] = []

    def both(listener: Any) -> None:
        listener(RunStarted("20200101-000000-first", "resize"))
        scale_out(listener, fails=False)

    measure.reported(ENVIRONMENT, both, listener=events.append)
    kinds = [type(event) for event in events]
    assert kinds == [RunStarted, Noted, RunStarted, StepEnded, Reported], "the first has no journal here, and says so"


def test_failure_to_write_the_report_does_not_hide_the_result() -> None:
    events: list[Any] = []

    def without_journal(listener: Any) -> str:
        listener(RunStarted("20200101-000000-nobody", "resize"))
        return "made"

    assert measure.reported(ENVIRONMENT, without_journal, listener=events.append) == "made"
    assert isinstance(events[-1], Noted) and "could not write the report" in events[-1].text


@pytest.mark.parametrize(
    ("application", "given", "contract"),
    [
        (None, None, "demo"),
        (Application("blog", "/up", probe="magento"), None, "magento"),
        (Application("blog", "/up", probe="magento"), "pages", "pages"),
        (Application("blog", "/up"), None, "demo"),
    ],
)
def test_workload_defaults_to_that_of_the_application(
    application: Application | None, given: str | None, contract: str
) -> None:
    environment = replace(ENVIRONMENT, application=application)
    measure.measured(environment, 25.0, lambda listener: "made", contract=given, before=0)
    assert FakeProbe.settings.contract == contract


def test_deploy_request_timeout_exceeds_the_hold_time() -> None:
    """A held request with a late response is not a failure: a Magento schema change can take over 20 s."""
    measure.measured(ENVIRONMENT, 25.0, lambda listener: None, patience=DEPLOY_TIMEOUT_SECONDS, before=0)
    assert FakeProbe.settings.timeout == DEPLOY_TIMEOUT_SECONDS > REQUEST_SECONDS
    assert FakeProbe.settings.max_in_flight == round(25.0 * DEPLOY_TIMEOUT_SECONDS)
    measure.measured(ENVIRONMENT, 25.0, lambda listener: None, before=0)
    assert FakeProbe.settings.timeout == measure.REQUEST_TIMEOUT_SECONDS == 10.0
    assert FakeProbe.settings.max_in_flight == 500
