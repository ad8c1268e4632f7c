# SPDX-License-Identifier: GPL-3.0-or-later
"""Each feature works with all others enabled. The tests depend on their order."""

from __future__ import annotations

import json
import ssl
import time

import pytest
from cryptography import x509
from playwright.sync_api import expect

from tests.console_lab.controller import Console
from tests.failures.commands import on, trivet
from tests.features.lab import ENABLED, ZONE
from tests.features.solr import CORE, active_and_other
from tests.metrics.traffic import alerts, clear_alerts, eventually, get
from trivet.api import converge, load_environment
from trivet.machines.lab import LabState
from trivet.model import Environment
from trivet.node.specs.registry import settings_of
from trivet.node.specs.service_spec import SettingValues
from trivet.node.specs.solr import UNIT
from trivet.operations.metrics import errors, metrics, trace


def dropped_packets(environment: Environment) -> list[str]:
    """Return each node's firewall rule for unencrypted packets, with its counter."""
    rule = "nft list table inet trivet_mesh | grep 'counter packets .*not encrypted'"
    return [on(node.name, rule) for node in environment.nodes]


@pytest.fixture(scope="module", autouse=True)
def dropped_at_start(environment: Environment) -> list[str]:
    """A node that is still booting answers WireGuard's handshakes with ICMP errors, which are counted too."""
    return dropped_packets(environment)


def test_every_feature_is_on(lab: LabState) -> None:
    switches = {name for name in settings_of(SettingValues()) if name.endswith("_enabled")}
    assert switches == {f"{feature}_enabled" for feature in ENABLED}
    settings = settings_of(load_environment(lab.name).terms)
    assert [name for name in switches if not settings[name]] == []


def test_a_second_converge_changes_nothing(environment: Environment) -> None:
    result = converge(environment, full=True)
    assert result.changed == 0, [(event.node, event.task) for event in result.tasks if event.state == "changed"]


def test_nodes_and_edge_have_a_dns_validated_certificate(environment: Environment) -> None:
    addresses = [*environment.gateways, *(edge.address for edge in environment.edges)]
    (text,) = {ssl.get_server_certificate((address, 443), timeout=30) for address in addresses}
    certificate = x509.load_pem_x509_certificate(text.encode())
    names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    assert "Pebble" in certificate.issuer.rfc4514_string() and [name.value for name in names] == [ZONE]


def test_no_unencrypted_traffic_between_nodes(environment: Environment, dropped_at_start: list[str]) -> None:
    """The firewall would have dropped it during the tests above."""
    assert dropped_packets(environment) == dropped_at_start


def test_the_application_gets_its_solr_core(environment: Environment) -> None:
    output = trivet("ssh", environment.label, "--", "sh", "-c", "echo $MAGENTO_CLOUD_RELATIONSHIPS | base64 -d").stdout
    (solr,) = json.loads(output)["solr"]
    assert f"http://{solr['host']}:{solr['port']}/{solr['path']}" == CORE


def test_an_idle_solr_logs_nothing(lab: LabState) -> None:
    active, _other = active_and_other(lab)
    time.sleep(10)
    assert on(active, f"journalctl --quiet --unit {UNIT} --since -9s") == ""


def test_every_node_reaches_the_alert_receiver(environment: Environment) -> None:
    trivet("test", "alert", environment.label)
    assert alerts(environment).count(("test", "noticed")) >= 3
    clear_alerts(environment)


def test_finds_a_slow_page_and_a_new_error(environment: Environment) -> None:
    ids = [get(environment, "/report", number)[2] for number in range(8)]
    assert get(environment, "/broken")[0] == 500
    eventually(lambda: [row["requests"] for row in metrics(environment, 900, "/report")["routes"]] == [8], 90)
    # The slow query log is read independently of the counters.
    eventually(lambda: trace(environment, ids[-1])["statements"], 60)
    assert max(metrics(environment, 900)["routes"], key=lambda row: row["p95_seconds"])["route"] == "/report"
    route_metrics = metrics(environment, 900, "/report")
    assert "findOrders" in max(route_metrics["profile"]["stacks"], key=route_metrics["profile"]["stacks"].get)
    assert route_metrics["statements"][0]["text"] == "SELECT SLEEP(?), ? AS a"
    error = errors(environment)["errors"][0]
    began = max(mark["began"] for mark in route_metrics["marks"] if mark["kind"] == "deploy")
    # A reused lab has seen this error in an earlier run.
    assert (error["kind"], error["new"]) == ("DomainException", error["first"] > began)
    followed = trace(environment, ids[-1])
    assert [line["log"] for line in followed["lines"]] == ["haproxy", "nginx"] and followed["statements"]
    profile = json.loads(trivet("debug", "profile", environment.label, "/report", "--json").stdout)["profile"]
    assert "findOrders" in json.dumps(profile)


def test_console_links_a_slow_page_to_its_function_and_statement(environment: Environment) -> None:
    with Console(environment.label).visited() as visitor:
        visitor.page.locator(".amounts a", has_text="/report").click()
        expect(visitor.page.locator("main")).to_contain_text("findOrders", timeout=60_000)
        assert "SELECT SLEEP(?), ? AS a" in visitor.page.inner_text("main")
