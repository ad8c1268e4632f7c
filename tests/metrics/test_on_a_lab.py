# SPDX-License-Identifier: GPL-3.0-or-later
"""Metrics, alerts and autoscaling on three nodes: `bin/test metrics`. The tests follow one another."""

from __future__ import annotations

import json
import shutil
import signal
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException
from itertools import count
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.console.browsing import chromium, visiting
from tests.console_lab.test_controller import Console
from tests.deploying import edit
from tests.failures.commands import Run, healthy, incus, on, trivet
from tests.failures.store import backed_up_here
from tests.labs import converged
from tests.templates.edge import until
from trivet.api import converge, load_environment, measured
from trivet.api.metrics import errors, metrics, query, trace
from trivet.machines.lab import LabState
from trivet.model import Environment
from trivet.node.services.metrics.alert_rules import ALERT_RULES

LAB = "measured"
ALERTS = "/var/lib/trivet/alerts.jsonl"
SLOW_STORE_KIB = 200
SETTINGS = f"""\
metrics_enabled: true
php_fpm_max_children: 16
trivet_autoscale: {{max: 1, calm_seconds: 60}}
agent_heal_look_seconds: 20
agent_alert_receivers: [{{kind: command, command: [sh, -c, "(cat; echo) >>{ALERTS}"]}}]
"""
PAGES = """
function findOrders(): void
{
    $root = dirname(__DIR__);
    (new Store\\Services($root, Store\\Config::load($root)))->database()->rows('SELECT SLEEP(1.1), ? AS a', ['secret']);
}
match (strtok($_SERVER['REQUEST_URI'], '?')) {
    '/report' => exit((string) findOrders()),
    '/nap' => exit((string) usleep(1000 * (int) $_GET['ms'])),
    '/broken' => throw new DomainException('broken'),
    default => null,
};
Store\\Application::run"""
SIDE_BY_SIDE = """import http.client, statistics, sys, time, uuid
times = ([], [])
for number in range(3000):
    began, asked = time.perf_counter(), http.client.HTTPConnection("127.0.0.1", 8080)
    asked.request("GET", "/", headers={"Host": "shop.example", "X-Request-Id": str(uuid.uuid4()) * (number % 2)})
    asked.getresponse().read()
    times[number % 2].append(time.perf_counter() - began)
print(*map(statistics.median, times))"""
USED = """import pathlib, subprocess
def ticks(process):
    try:
        return sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:15]))
    except OSError:
        return 0
said = subprocess.check_output("systemctl show --value -p MainPID trivet-metrics trivet-metrics-store".split())
own = [pathlib.Path("/proc", number) for number in said.decode().split()]
memory = sum(int((process / "statm").read_text().split()[1]) for process in own) // 256
print(sum(map(ticks, pathlib.Path("/proc").glob("[0-9]*"))), sum(map(ticks, own)), memory)"""
"""Ticks of all processes and of the two units, each with its children; the resident MiB of those two."""


def get(lab: Environment, target: str, number: int = 0) -> tuple[int, float, str]:
    """Status, seconds and id of a customer's request."""
    began = time.monotonic()
    try:
        with closing(HTTPConnection(lab.gateways[number % 3], timeout=60)) as connection:
            connection.request("GET", target, headers={"Host": lab.domain})
            answer = connection.getresponse()
            answer.read()
    except (OSError, HTTPException):
        return 0, time.monotonic() - began, ""
    return answer.status, time.monotonic() - began, answer.headers["X-Request-Id"]


@contextmanager
def customers(lab: Environment, target: str, rate: float, at_once: int = 400) -> Iterator[list[tuple[int, float, str]]]:
    """They come at a rate, whether or not earlier ones were answered; for half an hour at most."""
    answers, over, began = [], threading.Event(), time.monotonic()

    def come() -> None:
        with ThreadPoolExecutor(at_once) as pool:
            for number in count():
                if number > rate * 1800 or over.wait(began + number / rate - time.monotonic()):
                    break
                pool.submit(lambda number=number: answers.append(get(lab, target, number)))
            pool.shutdown(cancel_futures=True)

    (thread := threading.Thread(target=come)).start()
    try:
        yield answers
    finally:
        over.set()
        thread.join()


def eventually(condition, seconds: float) -> None:
    """For questions that cost the nodes something."""
    until(lambda: condition() or time.sleep(8), seconds)


def told(lab: Environment) -> list[tuple[str, str]]:
    lines = "".join(on(node.name, f"cat {ALERTS} 2>/dev/null || true") for node in lab.nodes).splitlines()
    return sorted((alert["problem"], alert["state"]) for alert in map(json.loads, lines))


@pytest.fixture(scope="module")
def lab() -> Environment:
    converged(LAB, settings={"metrics.yml": SETTINGS})
    made = load_environment(LAB)
    for node in made.nodes:
        on(node.name, f"rm -f {ALERTS}")
    return made


@pytest.fixture(scope="module")
def deployed(lab: Environment, tmp_path_factory: pytest.TempPathFactory) -> None:
    """The shop has pages that are slow or broken."""
    shop = shutil.copytree(Path(__file__).parents[2] / "demo" / "store", tmp_path_factory.mktemp("project") / "store")
    edit(shop / "pub" / "index.php", "\nStore\\Application::run", PAGES)
    trivet("deploy", LAB, str(shop), "--yes", "--probe", "10")


def test_every_node_reaches_the_receiver(lab: Environment) -> None:
    trivet("alert", "test", LAB)
    assert told(lab).count(("test", "noticed")) >= 3
    for node in lab.nodes:
        on(node.name, f"rm {ALERTS}")
    assert converge(lab).changed == 0


def test_a_deploy_and_a_rotation_alert_nobody_and_leave_no_gap(lab: Environment, deployed: None) -> None:
    trivet("restart", LAB, "--node", lab.nodes[0].name, "--yes", "--probe", "10")
    time.sleep(30)
    assert told(lab) == []
    assert {"deploy", "restart"} <= {mark["kind"] for mark in metrics(lab)["marks"]}
    # Of the store that was away.
    (rounds,) = query(lab, f'count_over_time(trivet_cpus{{instance="{lab.nodes[1].name}"}}[3m] offset 20s)')
    assert rounds["value"] == 12


@pytest.mark.piece(number=2)
def test_a_backup_that_outlasts_every_rule_alerts_nobody(lab: Environment, tmp_path: Path) -> None:
    """The store takes a table that cannot be compressed so slowly."""
    longest, node = max(rule.seconds for rule in ALERT_RULES), lab.nodes[0].name
    rows = f"SELECT seq, RANDOM_BYTES(1024) AS noise FROM seq_1_to_{(longest + 60) * SLOW_STORE_KIB}"

    def backups() -> list[dict[str, float]]:
        return json.loads(trivet("backup", "list", LAB, "--json").stdout)["backups"]

    on(node, f"mariadb -e 'CREATE DATABASE slow; USE slow; CREATE TABLE slow (PRIMARY KEY (seq)) {rows}'")
    try:
        with backed_up_here(LabState.load(LAB), tmp_path, "--bwlimit", f"{SLOW_STORE_KIB}K"):
            with customers(lab, "/", 10) as answers:
                # A new store gets its first backup by itself.
                eventually(lambda: backups() or time.sleep(20), 1200)
            (made,) = backups()
    finally:
        on(node, "mariadb -e 'DROP DATABASE slow'")
    print(f"{made['ended'] - made['began']:.0f} s, {len(answers)} requests")
    assert made["ended"] - made["began"] > longest and {status for status, _, _ in answers} == {200}
    assert told(lab) == []
    trivet("converge", LAB, timeout=1800)


def test_a_slow_page_and_a_new_error_are_found(lab: Environment, deployed: None) -> None:
    ids = [get(lab, "/report", number)[2] for number in range(8)]
    assert get(lab, "/broken")[0] == 500
    eventually(lambda: [row["requests"] for row in metrics(lab, 900, "/report")["routes"]] == [8], 90)
    assert max(metrics(lab, 900)["routes"], key=lambda row: row["p95_seconds"])["route"] == "/report"
    found = metrics(lab, 900, "/report")
    assert "findOrders" in max(found["profile"]["stacks"], key=found["profile"]["stacks"].get)
    assert found["statements"][0]["text"] == "SELECT SLEEP(?), ? AS a"
    error = errors(lab)["errors"][0]
    began = next(mark["began"] for mark in found["marks"] if mark["kind"] == "deploy")
    # A lab that stands has seen it in an earlier run.
    assert (error["kind"], error["new"]) == ("DomainException", error["first"] > began)
    followed = trace(lab, ids[-1])
    assert [line["log"] for line in followed["lines"]] == ["haproxy", "nginx"] and followed["statements"]
    assert "findOrders" in json.dumps(json.loads(trivet("profile", LAB, "/report", "--json").stdout)["profile"])


def test_one_click_from_the_first_page_names_its_function_and_statement(lab: Environment) -> None:
    console = Console(LAB)
    link = console.start()
    try:
        with chromium() as browser, visiting(browser, link) as visitor:
            visitor.page.locator(".amounts a", has_text="/report").click()
            expect(visitor.page.locator("main")).to_contain_text("findOrders", timeout=60_000)
            assert "SELECT SLEEP(?), ? AS a" in visitor.page.inner_text("main")
    finally:
        console.end(signal.SIGINT)


def test_what_it_costs(lab: Environment) -> None:
    node = lab.nodes[1].name

    def used() -> list[int]:
        return list(map(int, incus("exec", node, "--", "python3", "-c", USED).split()))

    before = used()
    measured(lab, 35, lambda _listener: time.sleep(50))
    after = used()
    whole, own, memory = after[0] - before[0], after[1] - before[1], after[2]
    plain, recorded = map(float, incus("exec", node, "--", "python3", "-c", SIDE_BY_SIDE).split())
    print(f"processor {own} of {whole} ticks; memory {memory} MiB; median {plain:.5f} s and {recorded:.5f} s")
    # The goals stand in docs/figures.json. These bounds hold on a busy machine too.
    assert own < 0.1 * whole and memory <= 80 and recorded - plain < 0.001


@pytest.mark.piece(number=3)
def test_a_web_node_comes_with_the_load_and_goes(lab: Environment, deployed: None) -> None:
    """48 workers take 240 such requests a second; at 150 they are 62 % full."""
    page, seen = "/nap?ms=200", []
    watching = Run("autoscale", LAB, "--watch")
    try:
        with customers(lab, page, 10) as answers:
            assert watching.until("decided")["wanted"] == 0
            time.sleep(20)
        seen.append(answers)
        with customers(lab, page, 160) as answers:
            until(lambda: watching.until("decided")["web_nodes"] == 1, 900)
        seen.append(answers)
        with customers(lab, page, 200) as answers:
            time.sleep(40)
            assert query(lab, "count(rate(trivet_php_seconds_count[30s]) > 20)")[0]["value"] == 4
        seen.append(answers)
        with customers(lab, page, 10) as answers:
            until(lambda: watching.until("decided")["web_nodes"] == 0, 900)
        seen.append(answers)
    finally:
        watching.process.send_signal(signal.SIGTERM)
    assert watching.ended() == 0 and not [event for event in watching.events if event["event"] == "failed"]
    p95 = [statistics.quantiles([seconds for _, seconds, _ in part], n=20)[-1] for part in seen]
    print(f"requests {[len(part) for part in seen]}, p95 {p95}")
    assert {status for part in seen for status, _, _ in part} == {200} and max(p95) < 2 * p95[0]


@pytest.mark.piece(number=3)
def test_a_machine_that_does_not_boot_is_removed_and_not_made_again_at_once(lab: Environment) -> None:
    settings, name = lab.inventory / "group_vars" / "all" / "metrics.yml", f"{LAB}-web-1"
    settings.write_text(SETTINGS.replace("{max", "{min: 1, max"))
    try:
        eventually(lambda: json.loads(trivet("autoscale", LAB, "--plan", "--json").stdout)["wanted"] == 1, 180)
        with customers(lab, "/", 10) as answers:
            scaling = Run("autoscale", LAB)
            until(lambda: "RUNNING" in incus("list", name, "--format=csv", "--columns=s"), 300)
            incus("stop", "--force", name)
            assert scaling.ended() == 2 and "its machines were removed" in scaling.error + str(scaling.events)
        assert {status for status, _, _ in answers} == {200}
        assert incus("list", name, "--format=csv") == "" and healthy(LAB)
        eventually(lambda: "the next waits" in trivet("autoscale", LAB).stdout, 180)
    finally:
        settings.write_text(SETTINGS)


@pytest.mark.piece(number=4)
def test_each_rule_fires_once_and_is_over_again(lab: Environment, deployed: None) -> None:
    """Yesterday's quick answers and a disk that fills are given to the stores; the rest happens."""
    assert told(lab) == [], "neither the load nor the web nodes have set one off"
    now = int(time.time())
    disk = '{instance="staged",path="/var"}'
    lines = [f"trivet_disk_free_ratio{disk} 0.3 {at}000" for at in range(now - 60, now + 480, 15)]
    lines += [
        f"trivet_disk_free_bytes{disk} {1e10 + (now - at) * 1e5} {at}000" for at in range(now - 25200, now + 480, 15)
    ]
    lines += [
        f'trivet_php_seconds_bucket{{instance="staged",le="{bound}"}} {at} {at + now - 90000}000'
        for bound in ("0.1", "+Inf")
        for at in range(0, 5400, 60)
    ]
    password = json.loads(on(lab.nodes[0].name, "cat /etc/trivet/metrics.json"))["password"]
    for node in lab.nodes:
        give = f"curl -sSf -u trivet:{password} --data-binary @- http://{node.address}:8428/api/v1/import/prometheus"
        subprocess.run(["incus", "exec", node.name, "--", *give.split()], input="\n".join(lines), text=True, check=True)
    rules = ("disk", "errors", "slow", "workers")
    with customers(lab, "/broken", 1), customers(lab, "/nap?ms=2000", 30, at_once=56):
        eventually(lambda: told(lab) == [(rule, "noticed") for rule in rules], 720)
    assert "of the requests fail" in trivet("status", LAB).stdout
    with customers(lab, "/nap?ms=1", 20):
        eventually(lambda: told(lab) == [(rule, state) for rule in rules for state in ("noticed", "resolved")], 720)


def test_turning_it_off_fails_no_request_and_leaves_nothing_running(lab: Environment) -> None:
    (lab.inventory / "group_vars" / "all" / "metrics.yml").write_text("php_fpm_max_children: 16\n")
    with customers(lab, "/", 10) as answers:
        trivet("converge", LAB, timeout=1800)
    assert {status for status, _, _ in answers} == {200} and get(lab, "/")[2] is None
    for node in lab.nodes:
        assert on(node.name, "systemctl is-active trivet-metrics trivet-metrics-store || :").split() == ["inactive"] * 2
    eventually(lambda: healthy(LAB), 120)
