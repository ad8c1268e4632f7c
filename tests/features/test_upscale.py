# SPDX-License-Identifier: GPL-3.0-or-later
"""One upscale, started in the console, while every feature is in use. Each test checks one feature."""

from __future__ import annotations

import json
import signal
import subprocess
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from threading import Event

import pytest
from playwright.sync_api import Page, expect

from tests.console.browsing import Visitor
from tests.console_lab.controller import CHANGE_SECONDS, Console, plan_upscale
from tests.failures.commands import healthy, incus, on, record
from tests.failures.store import LOGS_SECONDS, back_up, shipped
from tests.features import solr
from tests.features.brokers import Brokers
from tests.features.edges import status
from tests.features.messages import Figures, Load, die_with, fetch, send
from tests.labs import wait_until_healthy
from tests.metrics.traffic import alerts
from tests.templates.edge import until
from trivet.api import measured
from trivet.containers.instances import list_instances
from trivet.machines.lab import LabState
from trivet.model import Environment
from trivet.operations.metrics import metrics, query
from trivet.probe import ProbeReport

pytestmark = pytest.mark.piece(number=2)

RATE, MESSAGE_RATE = 5.0, 5.0
"""Visits and messages per second. The idle lab already uses one of two cores, and a starting node needs the other."""
RETURNED = [str(number).encode() for number in range(200)]
"""Messages whose consumers are killed, more often than RabbitMQ's default delivery limit of 20."""
KILLS_BEFORE, KILLS_DURING = 5, 25


@dataclass
class Seen:
    """What happened during the upscale."""

    report: ProbeReport = field(init=False)
    messages: Figures = field(init=False)
    documents: dict[str, float] = field(default_factory=dict)
    """The seconds that Solr took to accept each document."""
    refused_documents: list[str] = field(default_factory=list)
    log_ages: list[float] = field(default_factory=list)
    """Samples of the backup repository's lag, in seconds."""
    edge_statuses: list[int] = field(default_factory=list)


def node_in_service(lab: LabState) -> str:
    for node in lab.nodes:
        command = ["incus", "exec", node.name, "--", "sh", "-c", 'test -z "$(ls /var/lib/trivet/drain)"']
        if subprocess.run(command, capture_output=True, timeout=60).returncode == 0:
            return node.name
    raise AssertionError("all nodes are drained")


@contextmanager
def repeating(*jobs: tuple[Callable[[], object], float, int]) -> Iterator[None]:
    """Run each job in its own thread. A job is a function, its interval in seconds, and its maximum number of calls."""
    over = Event()

    def repeat(job: Callable[[], object], seconds: float, times: int) -> None:
        for _ in range(times):
            if over.wait(seconds):
                return
            job()

    with ThreadPoolExecutor(len(jobs)) as pool:
        futures = [pool.submit(repeat, *job) for job in jobs]
        try:
            yield
        finally:
            over.set()
    for future in futures:
        future.result()


def node_sizes(lab: LabState) -> set[tuple[int, int]]:
    machines = list_instances()
    return {(machines[node.name].cpus, machines[node.name].memory_mib) for node in lab.nodes}


def start_upscale(lab: LabState, operator: Visitor) -> None:
    page = operator.page
    plan_upscale(operator, lab.name)
    refusals = page.locator(".notice.bad").all_inner_texts()
    assert not refusals, "\n".join(refusals)
    operator.press("Upscale as planned", "button")
    assert "/activities/" in page.url, page.inner_text("main")


@contextmanager
def in_background(page: Page) -> Iterator[None]:
    """A background tab still follows the log, but does not make the console check all nodes every five seconds."""
    page.evaluate("() => { Object.defineProperty(document, 'hidden', {value: true, configurable: true}); }")
    yield
    page.evaluate("() => { delete document.hidden; }")


def follow_upscale(console: Console, operator: Visitor) -> None:
    """Kill the console during the rollout, and assert that it shows the whole log afterwards."""
    page = operator.page
    with in_background(page):
        expect(page.locator("#log")).to_contain_text("drain done", timeout=300_000)
    expect(page.locator("#chart")).to_contain_text("drain", timeout=120_000)
    console.end(signal.SIGKILL)
    expect(page.locator("#stale")).to_be_visible()
    console.start()
    expect(page.locator("#stale")).to_be_hidden()
    assert page.inner_text("h1 .state") == "running"
    with in_background(page):
        expect(page.locator("#log:not([data-more])")).to_be_attached(timeout=CHANGE_SECONDS * 1000)
    log = operator.sees_done()
    print(log)
    assert log.count("resize done") == 3 and log == page.request.get(f"{page.url}/log").text()


@pytest.fixture(scope="module")
def seen(lab: LabState, environment: Environment, brokers: Brokers) -> Seen:
    result, kills = Seen(), iter(range(KILLS_BEFORE + KILLS_DURING))

    def add_a_document() -> None:
        node, name, began = node_in_service(lab), uuid.uuid4().hex, time.monotonic()
        try:
            solr.add(node, name)
            result.documents[name] = time.monotonic() - began
        except subprocess.CalledProcessError as problem:
            result.refused_documents.append(f"{time.strftime('%T')} {node}: {problem.stderr}")

    def read_the_log_age() -> None:
        if at := shipped(node_in_service(lab)).get("at"):
            result.log_ages.append(time.time() - at)

    def kill_a_consumer() -> None:
        die_with(brokers.proxies, "returned", len(RETURNED), next(kills))

    def work(_listener: object) -> None:
        before = node_sizes(lab)
        start_upscale(lab, operator)
        # Each document makes Solr write a segment to the shared volume. More of them saturate two cores.
        with repeating(
            (add_a_document, 10, 300),
            (read_the_log_age, 15, 200),
            (lambda: result.edge_statuses.append(status(environment, environment.edges[0].address)), 2, 1500),
            (kill_a_consumer, 12, KILLS_DURING),
        ):
            follow_upscale(console, operator)
        assert len(after := node_sizes(lab)) == 1 and after != before
        # Under load, one health check may time out.
        until(lambda: healthy(lab.name), 90)

    back_up(lab)
    send(brokers.proxies, "returned", RETURNED)
    for _ in range(KILLS_BEFORE):
        kill_a_consumer()
    # Warm up the search engine: its first queries are slow, and time out when the console competes for the cores.
    measured(environment, RATE, lambda _listener: None, before=20)
    # Start the console and the browser before the load: they use the same cores as the nodes.
    with (console := Console(lab.name)).visited() as operator:
        wait_until_healthy(lab.name)
        with Load(brokers.proxies, "rolling", MESSAGE_RATE).running() as result.messages:
            result.report, _ = measured(environment, RATE, work, before=5)
        operator.inspect("controller-upscale")
    record("an upscale with every feature", result.report)
    for _turn in kills:
        die_with(brokers.proxies, "returned", len(RETURNED), _turn)
    return result


def test_no_request_fails_and_no_order_is_lost(seen: Seen) -> None:
    assert seen.report.total.failures == 0, seen.report.failures
    assert seen.report.orders.verified and seen.report.orders.found == seen.report.orders.acknowledged > 0


def test_the_edge_keeps_reaching_the_nodes(seen: Seen) -> None:
    assert set(seen.edge_statuses) == {200}


def test_no_message_is_lost_or_doubled(seen: Seen, brokers: Brokers) -> None:
    print(seen.messages.to_dict())
    assert seen.messages.accepted and seen.messages.lost == seen.messages.doubled == set()
    assert sorted(fetch(brokers.proxies, "returned", len(RETURNED), 120)) == sorted(RETURNED)


def test_no_write_to_solr_fails_or_is_lost(seen: Seen, lab: LabState) -> None:
    print(f"{len(seen.documents)} documents, longest wait {max(seen.documents.values()):.0f} s")
    assert seen.refused_documents == [] and set(seen.documents) <= solr.found(lab.nodes[0].name)


def test_binary_logs_keep_being_uploaded(seen: Seen) -> None:
    print(f"the repository was at most {max(seen.log_ages):.0f} s behind")
    assert seen.log_ages != sorted(seen.log_ages), "no binary log was uploaded during the upscale"
    assert max(seen.log_ages) < LOGS_SECONDS


def test_neither_deploy_nor_upscale_raises_an_alert(seen: Seen, environment: Environment) -> None:
    time.sleep(20)
    assert alerts(environment) == []
    assert {"deploy", "resize"} <= {mark["kind"] for mark in metrics(environment)["marks"]}


def test_metrics_store_catches_up_after_its_downtime(seen: Seen, environment: Environment) -> None:
    def started(node: str) -> float:
        return datetime.fromisoformat(json.loads(incus("query", f"/1.0/instances/{node}"))["last_used_at"]).timestamp()

    # A query goes to the first node.
    first, *others = (node.name for node in environment.nodes)
    other = max(others, key=lambda node: abs(started(node) - started(first)))
    # The first node's store was down in these 45 s. A longer range could reach the other node's own downtime.
    ago = round(time.time() - started(first) - 15)
    (rounds,) = query(environment, f'count_over_time(trivet_cpus{{instance="{other}"}}[45s] offset {max(ago, 20)}s)')
    assert rounds["value"] == 3


def test_no_unit_has_failed(seen: Seen, lab: LabState) -> None:
    assert [on(node.name, "systemctl --failed --no-legend --plain") for node in lab.nodes] == [""] * 3
