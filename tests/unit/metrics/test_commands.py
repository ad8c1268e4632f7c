# SPDX-License-Identifier: GPL-3.0-or-later
"""The metrics commands, and how ``autoscale`` handles a running or failed change."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from tests.console.measured import REQUEST, measured
from tests.unit.deploy.test_compose import environment
from trivet.changes.scaling.record import Progress, WebHost, WebNodeRecord
from trivet.cli.main import app
from trivet.errors import ChangeHalted, InputError, RemoteError
from trivet.metrics.read import Reader
from trivet.model import Node
from trivet.node.services.metrics import trace
from trivet.node.specs.registry import terms_of
from trivet.operations import autoscale
from trivet.operations import metrics as api

RUDE = "[red]\x1b]0;title\x07:smile:"


@pytest.mark.parametrize(
    "line",
    ["metrics x", "metrics x --route kept --flame {}", "errors x", f"trace x {REQUEST}", "profile x / --flame {}"],
)
def test_escapes_terminal_control_codes_in_application_text(
    line: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("trivet.api.load_environment", lambda _name: environment())
    for name in ("metrics", "errors", "trace", "profile_page"):
        monkeypatch.setattr(api, name, lambda *_: measured("x", RUDE, "route", "kept"))
    done = CliRunner().invoke(app, line.format(tmp_path / "a.svg").split())
    assert done.exit_code == 0 and "[red]\\x1b]0;title\\x07:smile:" in done.output and "\x1b" not in done.output
    assert "--flame" not in line or (tmp_path / "a.svg").read_text().startswith("<svg")


def test_names_the_setting_when_metrics_are_disabled() -> None:
    with pytest.raises(InputError) as refused:
        Reader(SimpleNamespace(environment=environment()))
    assert "metrics_enabled: true" in refused.value.next_command


def test_requests_a_hanging_page_only_once() -> None:
    asked = []

    def agent(node: SimpleNamespace, _metrics: str, word: str, *_: str, timeout: float) -> dict[str, object]:
        asked.append((node.name, word))
        if node.name == "dead" or word == "profile":
            raise RemoteError(f"{node.name} timed out")
        return {}

    names = [SimpleNamespace(name=name) for name in ("dead", "a", "b")]
    shop = SimpleNamespace(terms=terms_of({"metrics_enabled": True}), label="shop", nodes=names)
    reader = Reader(
        SimpleNamespace(environment=shop, agent=agent, in_parallel=lambda ask, nodes: list(map(ask, nodes)))
    )
    with pytest.raises(RemoteError, match="a timed out"):
        reader.profiled("https://shop.example/")
    assert [name for name, word in asked if word == "profile"] == ["a"]


@pytest.mark.parametrize(("journalctl", "told"), [("exit 1", 0), ("exec sleep 30", 1)])
def test_reports_an_incomplete_log_search(journalctl, told, monkeypatch, tmp_path) -> None:
    real, problems = trace.run_command, []
    monkeypatch.setattr(trace, "run_command", lambda _words, _seconds: real(["sh", "-c", journalctl], 2))
    monkeypatch.setattr(trace, "FILES", {"access": tmp_path / "none"})
    assert (list(trace.log_lines(REQUEST, 0, problems)), len(problems)) == ([], told)


@pytest.fixture
def planned(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., tuple[int, str]]:
    def plan(load: float, *hosts: WebHost, holder: str | None = None, runs: tuple[object, ...] = ()) -> tuple[int, str]:
        shop = replace(
            environment(),
            inventory=tmp_path,
            variables={"trivet_autoscale": {"max": 4}},
            terms=terms_of({"metrics_enabled": True}),
            web_nodes=tuple(Node(host.name, host.node_id, host.address) for host in hosts),
        )
        WebNodeRecord(shop).add(hosts)
        # The first node was replaced and has no metrics yet.
        stores = [{"now": [], "peak": []}, {"now": [{"value": load * len(shop.nodes)}], "peak": []}]
        monkeypatch.setattr(Reader, "_query_nodes", lambda *_: dict(enumerate({"series": one} for one in stores)))
        monkeypatch.setattr(autoscale, "provider_for", lambda _: None)
        monkeypatch.setattr(autoscale, "lease_holder", lambda _: holder)
        monkeypatch.setattr(autoscale, "list_runs", lambda *_: runs)
        decision = autoscale.plan_autoscale(shop)
        return decision.wanted - decision.web_nodes, decision.reason

    return plan


def web(progress: Progress = Progress.SERVING, given: bool = False) -> WebHost:
    return WebHost("web-1", "192.0.2.31", 11, progress, given)


def failed(seconds_ago: int) -> tuple[object, ...]:
    return (SimpleNamespace(kind="scale-out", state="halted", began=time.time() - seconds_ago, seconds=10),)


@pytest.mark.parametrize(
    ("load", "hosts", "others", "step", "words"),
    [
        (9, (), {"holder": "anna, for a deploy"}, 0, "the lease is held: anna"),
        (9, (), {"runs": failed(60)}, 0, "did not complete"),
        (9, (), {"runs": failed(6000)}, 4, "max is 4"),
        (0, (web(),), {}, -1, "at most 0.0"),
        (0, (web(given=True),), {}, 0, "was added with --host"),
        (9, (web(Progress.JOINING),), {}, -1, "left web-1 unfinished"),
        (9, (web(Progress.JOINING),), {"holder": "anna"}, 0, "the lease is held"),
        (9, (web(Progress.JOINING, given=True),), {}, 0, "was added with --host"),
    ],
)
def test_reports_what_blocks_autoscaling(planned, load, hosts, others, step, words) -> None:
    change, reason = planned(load, *hosts, **others)
    assert change == step and words in reason


@pytest.mark.parametrize(("holder", "removed"), [(None, ["web-1"]), ("anna", [])])
def test_no_machine_is_removed_while_another_run_has_the_lease(holder, removed, monkeypatch, tmp_path) -> None:
    def halt(*_: object, **__: object) -> None:
        raise ChangeHalted("the lease was lost")

    shop, deleted, plan = replace(environment(), inventory=tmp_path), [], SimpleNamespace(names=("web-1",), refusals=())
    aborted = []
    monkeypatch.setattr(autoscale, "ScaleOut", lambda *_: SimpleNamespace(plan=lambda: plan, abort=aborted.append))
    monkeypatch.setattr(autoscale, "reported", halt)
    monkeypatch.setattr(autoscale, "load_environment", lambda _: shop)
    monkeypatch.setattr(autoscale, "lease_holder", lambda _: holder)
    monkeypatch.setattr(
        autoscale, "provider_for", lambda _: SimpleNamespace(delete=lambda one: deleted.append(one.name))
    )
    with pytest.raises(ChangeHalted, match="the lease was lost"):
        autoscale.autoscale(shop, SimpleNamespace(wanted=1, web_nodes=0))
    assert deleted == removed and aborted == [plan] * len(removed)


def test_failed_cleanup_of_a_scale_out_reports_both_errors(monkeypatch, tmp_path) -> None:
    def halt(*_: object, **__: object) -> None:
        raise ChangeHalted("apt failed")

    def refuse(_: object) -> None:
        raise RemoteError("the provider is unreachable")

    shop, plan = replace(environment(), inventory=tmp_path), SimpleNamespace(names=("web-1",), refusals=())
    monkeypatch.setattr(autoscale, "ScaleOut", lambda *_: SimpleNamespace(plan=lambda: plan))
    monkeypatch.setattr(autoscale, "reported", halt)
    monkeypatch.setattr(autoscale, "load_environment", lambda _: shop)
    monkeypatch.setattr(autoscale, "lease_holder", lambda _: None)
    monkeypatch.setattr(autoscale, "provider_for", lambda _: SimpleNamespace(delete=refuse))
    with pytest.raises(ChangeHalted, match=r"apt failed.*the provider is unreachable"):
        autoscale.autoscale(shop, SimpleNamespace(wanted=1, web_nodes=0))
