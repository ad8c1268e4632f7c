# SPDX-License-Identifier: GPL-3.0-or-later
"""The cost of metrics, alert rules and autoscaling: `bin/test metrics`. The tests depend on their order."""

from __future__ import annotations

import json
import shutil
import signal
import statistics
import subprocess
import time
from pathlib import Path

import pytest

from tests.failures.commands import Run, healthy, incus, on, trivet
from tests.labs import converged
from tests.metrics.traffic import (
    WITH_ALERTS,
    alerts,
    clear_alerts,
    customers,
    eventually,
    get,
    with_slow_pages,
)
from tests.templates.edge import until
from trivet.api import load_environment, measured
from trivet.model import Environment
from trivet.operations.metrics import query
from trivet.operations.runs import runs

LAB = "measured"
SETTINGS = f"""{WITH_ALERTS}php_fpm_max_children: 16
trivet_autoscale: {{max: 1, calm_seconds: 60}}
"""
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
pids = subprocess.check_output("systemctl show --value -p MainPID trivet-metrics trivet-metrics-store".split())
own = [pathlib.Path("/proc", number) for number in pids.decode().split()]
memory = sum(int((process / "statm").read_text().split()[1]) for process in own) // 256
print(sum(map(ticks, pathlib.Path("/proc").glob("[0-9]*"))), sum(map(ticks, own)), memory)"""
"""Prints the CPU ticks of all processes and of the two units, including children, and the units' resident MiB."""


@pytest.fixture(scope="module")
def lab() -> Environment:
    converged(LAB, configure=lambda lab: (lab.inventory / "group_vars/all/metrics.yml").write_text(SETTINGS))
    clear_alerts(environment := load_environment(LAB))
    return environment


@pytest.fixture(scope="module")
def deployed(lab: Environment, tmp_path_factory: pytest.TempPathFactory) -> None:
    """The shop has pages that are slow or broken."""
    shop = shutil.copytree(Path(__file__).parents[2] / "demo" / "store", tmp_path_factory.mktemp("project") / "store")
    trivet("deploy", LAB, str(with_slow_pages(shop)), "--yes")


def test_metrics_overhead(lab: Environment, deployed: None) -> None:
    """Runs during the two minutes after the deploy in which no alert rule is evaluated."""
    node = lab.nodes[1].name

    def used() -> list[int]:
        return list(map(int, incus("exec", node, "--", "python3", "-c", USED).split()))

    before = used()
    measured(lab, 35, lambda _listener: time.sleep(50))
    after = used()
    whole, own, memory = after[0] - before[0], after[1] - before[1], after[2]
    plain, recorded = map(float, incus("exec", node, "--", "python3", "-c", SIDE_BY_SIDE).split())
    print(f"CPU {own} of {whole} ticks; memory {memory} MiB; median {plain:.5f} s and {recorded:.5f} s")
    # The targets are in docs/figures.json. These looser bounds also hold on a busy machine.
    assert own < 0.1 * whole and memory <= 80 and recorded - plain < 0.001


@pytest.mark.piece(number=2)
def test_autoscaling_adds_and_removes_a_web_node(lab: Environment, deployed: None) -> None:
    """48 workers handle 240 of these requests per second; at 150 they are 62% busy."""
    page, seen = "/nap?ms=200", []
    watching = Run("web", "autoscale", LAB, "--watch")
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
    assert {status for part in seen for status, _, _ in part} == {200}
    assert alerts(lab) == [], "the load or the web node triggered an alert"


@pytest.mark.piece(number=2)
def test_machine_that_does_not_boot_is_removed_and_not_retried_immediately(lab: Environment) -> None:
    settings, name = lab.inventory / "group_vars" / "all" / "metrics.yml", f"{LAB}-web-1"
    settings.write_text(SETTINGS.replace("{max", "{min: 1, max"))
    try:
        eventually(lambda: json.loads(trivet("web", "autoscale", LAB, "--plan", "--json").stdout)["wanted"] == 1, 180)
        with customers(lab, "/", 10) as answers:
            scaling = Run("web", "autoscale", LAB)
            until(lambda: "RUNNING" in incus("list", name, "--format=csv", "--columns=s"), 300)
            incus("stop", "--force", name)
            assert scaling.ended() == 2 and "its machines were removed" in scaling.error + str(scaling.events)
        assert {status for status, _, _ in answers} == {200}
        assert incus("list", name, "--format=csv") == "" and healthy(LAB)
        assert all(run.over for run in runs(lab, 20)), "an unfinished run would block deploys"
        eventually(lambda: "the next one waits" in trivet("web", "autoscale", LAB).stdout, 180)
    finally:
        settings.write_text(SETTINGS)


def test_each_rule_fires_once_and_resolves(lab: Environment, deployed: None) -> None:
    """Yesterday's fast responses and a filling disk are imported into the stores. The rest is real load."""
    assert alerts(lab) == [], "the deploy or the load triggered an alert"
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
        eventually(lambda: alerts(lab) == [(rule, "noticed") for rule in rules], 720)
    assert "of requests are failing" in trivet("status", LAB).stdout
    with customers(lab, "/nap?ms=1", 20):
        eventually(lambda: alerts(lab) == [(rule, state) for rule in rules for state in ("noticed", "resolved")], 720)


def test_disabling_metrics_fails_no_request_and_stops_the_units(lab: Environment) -> None:
    (lab.inventory / "group_vars" / "all" / "metrics.yml").write_text("php_fpm_max_children: 16\n")
    with customers(lab, "/", 10) as answers:
        trivet("converge", LAB, timeout=1800)
    assert {status for status, _, _ in answers} == {200} and get(lab, "/")[2] is None
    for node in lab.nodes:
        assert on(node.name, "systemctl is-active trivet-metrics trivet-metrics-store || :").split() == ["inactive"] * 2
    eventually(lambda: healthy(LAB), 120)
