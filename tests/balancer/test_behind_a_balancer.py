# SPDX-License-Identifier: GPL-3.0-or-later
"""Three nodes under load, behind a load balancer with health checks as slow as a cloud's: `bin/test balancer`."""

from __future__ import annotations

import json
import socket
import time
from collections.abc import Callable
from dataclasses import replace

import pytest

from tests.balancer.targets import nodes_up
from tests.failures.commands import Run, describe_failures, healthy, incus, on, trivet
from tests.labs import converged
from trivet.api import converge, measured
from trivet.containers.power import power_off
from trivet.errors import InputError
from trivet.machines.ansible import load_environment
from trivet.model import Environment
from trivet.node.specs.gateway import BALANCER_HEALTH_PORT, BALANCER_PORTS, MODE
from trivet.probe import ProbeReport
from trivet.results import ResultKind, save_results

RATE = 35.0
SIZE = "12"


def until(condition: Callable[[], object], seconds: float) -> None:
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, f"timed out after {seconds} s"
        time.sleep(2)


def under_load(lab: Environment, work: Callable[[], object]) -> ProbeReport:
    """Run ``work`` while the probe sends requests to the balancer, and assert that no order is lost."""
    report, _ = measured(lab, RATE, lambda _listener: work(), before=5.0)
    assert report.urls == (f"http://{lab.public_addresses[0]}",)
    assert report.orders and report.orders.verified and report.orders.found == report.orders.acknowledged > 0
    return report


@pytest.fixture(scope="module")
def lab_name() -> str:
    return converged("balanced", "--balancer").name


@pytest.fixture
def lab(lab_name: str) -> Environment:
    """Return the lab once it is healthy and the balancer uses all nodes."""
    environment = load_environment(lab_name)
    until(lambda: nodes_up(lab_name) == 3 and healthy(lab_name), 600)
    return environment


def test_no_node_has_keepalived_and_only_the_balancer_reaches_its_ports(lab: Environment) -> None:
    assert [on(node.name, "command -v keepalived || true") for node in lab.nodes] == [""] * 3
    for port in (*BALANCER_PORTS.values(), BALANCER_HEALTH_PORT.default):
        with pytest.raises(TimeoutError):
            socket.create_connection((lab.nodes[0].address, port), 1)
    assert json.loads(trivet("doctor", lab.label, "--json").stdout)["gateway"]["mode"] == "balancer"


def test_a_second_converge_changes_nothing_and_another_mode_is_refused(lab: Environment) -> None:
    assert converge(lab, full=True).changed == 0
    nodes = tuple(replace(node, variables={**node.variables, MODE.name: "arp"}) for node in lab.nodes)
    with pytest.raises(InputError, match="was set up with 'balancer'; nothing was changed"):
        converge(replace(lab, nodes=nodes))


@pytest.mark.piece(number=2)
def test_rollout_keeps_two_nodes_in_the_balancer(lab: Environment) -> None:
    counts = []

    def work() -> None:
        run = Run("upscale", lab.label, "--size", SIZE if lab.size != SIZE else "6", "--yes")
        until(lambda: counts.append(nodes_up(lab.label)) or run.process.poll() is not None, 2400)
        assert run.ended() == 0, run.error

    report = under_load(lab, work)
    figures = {"failed": report.total.failures, "requests": report.total.requests, "seconds": round(report.seconds)}
    print(figures)
    save_results(ResultKind.BALANCER, figures)
    assert report.total.failures == 0, describe_failures(report)
    assert (min(counts), counts[-1]) == (2, 3)


def test_dead_node_outage_stays_within_the_documented_limit(lab: Environment) -> None:
    assert lab.balancer
    promised, dead = lab.balancer.checks.dead_seconds, lab.nodes[1].name

    def work() -> None:
        power_off(dead)
        try:
            time.sleep(promised + 30)
            assert nodes_up(lab.label) == 2
        finally:
            incus("start", dead)
        until(lambda: nodes_up(lab.label) == 3 and healthy(lab.label), 600)

    report = under_load(lab, work)
    failing = [second.second for second in report.timeline if second.failures]
    outage_seconds = failing[-1] - failing[0] + 1
    figures = {"dead_seconds": outage_seconds, "promised_seconds": promised, "dead_failed": report.total.failures}
    print(figures, report.total.requests)
    save_results(ResultKind.BALANCER, figures)
    assert outage_seconds <= promised, f"requests failed in seconds {failing}\n{describe_failures(report)}"


@pytest.mark.piece(number=3)
def test_replacing_a_node_fails_no_request(lab: Environment) -> None:
    def work() -> None:
        trivet("node", "replace", lab.label, "--node", lab.nodes[2].name, "--yes", timeout=2400)
        assert nodes_up(lab.label) == 3

    report = under_load(lab, work)
    assert report.total.failures == 0, describe_failures(report)


@pytest.mark.piece(number=3)
def test_web_node_scales_out_and_in_and_reaches_the_shop_through_the_balancer(lab: Environment) -> None:
    def work() -> None:
        trivet("web", "scale-out", lab.label, "--web", "1", "--yes", timeout=1800)
        (web,) = load_environment(lab.label).web_nodes
        response = on(web.name, f"curl -sS -o /dev/null -w '%{{http_code}} %{{remote_ip}}' https://{lab.domain}/ -k")
        assert response == f"200 {lab.public_addresses[0]}"
        trivet("web", "scale-in", lab.label, "--web", "1", "--yes")

    report = under_load(lab, work)
    assert report.total.failures == 0, describe_failures(report)
