# SPDX-License-Identifier: GPL-3.0-or-later
"""The guard on three nodes with page caches, and an edge. The tests depend on their order."""

from __future__ import annotations

import base64
import ipaddress
import json
import subprocess
import time
import uuid
from collections.abc import Iterator, Mapping
from contextlib import closing
from http.client import HTTPResponse, HTTPSConnection

import pytest
from playwright.sync_api import expect

from tests.console_lab.controller import Console
from tests.failures.commands import on, trivet
from tests.labs import wait_until_healthy
from tests.metrics.traffic import ALERTS, clear_alerts, eventually
from tests.templates.edge import UNVERIFIED, until
from tests.watched_tables import watched_shop
from trivet.api import Environment as Shop
from trivet.api import Guard, load_environment
from trivet.containers.power import power_off
from trivet.machines.lab import LabState
from trivet.machines.remote import Nodes
from trivet.metrics.read import Reader
from trivet.model import Environment
from trivet.operations.load_test import measured

pytestmark = pytest.mark.piece(number=7)

CLIENTS = ipaddress.IPv4Network("198.18.0.0/24")
"""Reserved for tests (RFC 2544). This machine takes these addresses, and the lab answers through it."""
CUSTOMER, TESTER, OFFICE, CRAWLER = (str(CLIENTS[number]) for number in range(1, 5))
PASSWORD = "first password"
PAYMENT = "/rest/default/V1/guest-carts/{}/payment-information"
NOT_FOUND = 404
"""The demo shop's answer to Magento's paths: the request has reached PHP."""


class Client:
    """Requests to the gateway addresses and the edge."""

    def __init__(self, environment: Environment) -> None:
        self.domain, self.gateways = environment.domain, environment.gateways
        self.addresses = (*environment.gateways, *(edge.address for edge in environment.edges))

    def ask(
        self, address: str, target: str, headers: Mapping[str, str] = {}, *, source: str = CUSTOMER, method: str = "GET"
    ) -> HTTPResponse:
        with closing(HTTPSConnection(address, context=UNVERIFIED, timeout=30, source_address=(source, 0))) as peer:
            peer.request(method, target, headers={"Host": self.domain, **headers})
            (response := peer.getresponse()).read()
            return response

    def everywhere(self, target: str, headers: Mapping[str, str] = {}, **options: str) -> list[HTTPResponse]:
        return [self.ask(address, target, headers, **options) for address in self.addresses]

    def statuses(self, target: str, headers: Mapping[str, str] = {}, **options: str) -> set[int]:
        return {response.status for response in self.everywhere(target, headers, **options)}

    def in_turn(self, count: int, target: str, headers: Mapping[str, str] = {}, **options: str) -> list[int]:
        """Send requests to one node after the other. Each gets its own value for `{}` in the target."""
        statuses = []
        for number in range(count):
            address = self.gateways[number % len(self.gateways)]
            statuses.append(self.ask(address, target.format(uuid.uuid4().hex), headers, **options).status)
            # The nodes exchange their counters meanwhile.
            time.sleep(0.2)
        return statuses

    def fill_caches(self) -> None:
        until(lambda: {item.headers["X-Magento-Cache-Debug"] for item in self.everywhere("/cached")} == {"HIT"}, 60)


@pytest.fixture(scope="module")
def client(environment: Environment) -> Iterator[Client]:
    subprocess.run(["ip", "route", "replace", "local", str(CLIENTS), "dev", "lo"], check=True)
    yield Client(environment)
    subprocess.run(["ip", "route", "delete", "local", str(CLIENTS), "dev", "lo"], check=True)


@pytest.fixture
def guard(lab: LabState) -> Iterator[Guard]:
    api = Shop.load(lab.name).guard
    yield api
    api.remove(*(rule.id for rule in api.rules().rules))


def early_in_period(seconds: int) -> None:
    until(lambda: time.time() % seconds < seconds - 45, 60)


def guard_alerts(lab: LabState) -> list[dict[str, str]]:
    lines = "".join(on(node.name, f"cat {ALERTS} 2>/dev/null || true") for node in lab.nodes).splitlines()
    return [alert for alert in map(json.loads, lines) if alert["service"] == "guard"]


def test_first_password_and_noindex_cover_cached_pages_and_the_edge(lab: LabState, client: Client, guard: Guard):
    client.fill_caches()
    assert {response.headers["X-Robots-Tag"] for response in client.everywhere("/cached")} == {None}
    settings = lab.inventory / "group_vars/all/staging.yml"
    settings.write_text(json.dumps({"haproxy_site_password": PASSWORD, "trivet_noindex": True}))
    try:
        trivet("converge", lab.name)
    finally:
        settings.unlink()
    for target in ("/cached", "/media/a.jpg"):
        until(lambda target=target: client.statuses(target) == {401}, 30)
    basic = {"Authorization": f"Basic {base64.b64encode(f'any:{PASSWORD}'.encode()).decode()}"}
    cookie = client.ask(client.addresses[0], "/cached", basic).headers["Set-Cookie"].partition(";")[0]
    assert client.statuses("/cached", {"Cookie": cookie}) == {200}, "all machines sign with one key"
    responses = client.everywhere("/cached") + client.everywhere("/cached", basic)
    assert {response.headers["X-Robots-Tag"] for response in responses} == {"noindex, nofollow"}
    trivet("converge", lab.name)
    assert client.statuses("/cached") == {401}, "a converge keeps the rules"


@pytest.fixture(scope="module")
def marker(lab: LabState, environment: Environment) -> Iterator[str]:
    """Signs of a break-in, which the timer finds while the other tests run."""
    with watched_shop(lab.nodes[0].name) as add_markers:
        clear_alerts(environment)
        yield add_markers()


@pytest.mark.usefixtures("marker")
def test_payment_attempts_are_limited_across_nodes(client: Client, guard: Guard) -> None:
    guard.limit("payment", "10/10m", enforce=True)
    guard.trust([OFFICE])
    early_in_period(600)
    assert client.in_turn(30, PAYMENT, source=TESTER, method="POST") == [NOT_FOUND] * 10 + [429] * 20
    assert client.in_turn(1, PAYMENT, method="POST") == [NOT_FOUND]
    assert client.in_turn(12, PAYMENT, source=OFFICE, method="POST") == [NOT_FOUND] * 12
    # Exceed the alert's threshold of 200.
    for _ in range(250):
        client.ask(client.gateways[0], PAYMENT.format("a"), source=TESTER, method="POST")


def test_a_closed_path_is_closed_in_every_spelling(client: Client, guard: Guard) -> None:
    guard.deny(["/rest/V1/marker"], methods=["POST"])
    for target in ("/rest/V1/marker", "/rest/de/V1/marker/", "/rest/all/async/bulk/V1/marker", "//REST/v1/%6darker"):
        assert client.statuses(target, method="POST") == {403}, target
    assert client.statuses("/rest/V1/marker") == {NOT_FOUND}


def test_bots_and_filter_pages_are_limited(client: Client, guard: Guard) -> None:
    guard.limit("bots", "3/h", enforce=True)
    guard.limit("filter", "4/h", enforce=True)
    early_in_period(3600)
    assert client.in_turn(6, "/cached", {"User-Agent": "TestBot/1.0"}) == [200] * 3 + [429] * 3
    assert client.in_turn(6, "/?a=1&b=2&c={}", source=CRAWLER) == [200] * 4 + [429] * 2
    assert client.in_turn(1, "/?a=1&b=2&c={}") == [200]


def test_only_listed_networks_reach_the_admin_panel(client: Client, guard: Guard) -> None:
    guard.admin([OFFICE], paths=["/back_office"])
    for target in ("/back_office/", "/rest/V1/integration/admin/token"):
        assert client.statuses(target, {"X-Forwarded-For": OFFICE}) == {403}
        assert client.statuses(target, source=OFFICE) == {NOT_FOUND}


def test_an_allowed_address_orders_during_maintenance(lab: LabState, client: Client, guard: Guard) -> None:
    client.fill_caches()
    guard.maintenance([lab.host_address])
    assert client.statuses("/cached") == {503}
    report, _ = measured(load_environment(lab.name), 10, lambda _listener: None, before=10)
    assert report.total.failures == 0 and report.orders.found == report.orders.acknowledged > 0


def test_console_and_metrics_show_a_block(environment: Environment, client: Client, guard: Guard) -> None:
    for _ in range(100):
        client.everywhere("/cached", source=CRAWLER)
    with Console(environment.label).visited() as operator:
        operator.press("Guard")
        expect(operator.page.locator("main")).to_contain_text(CRAWLER, timeout=60_000)
        operator.press(f"Block for a day: {CRAWLER}", "button")
        operator.press("Block as planned", "button")
        operator.sees_done()
    assert client.statuses("/cached", source=CRAWLER) == {403} and client.statuses("/cached") == {200}
    (rule,) = (rule for rule in guard.rules().rules if rule.kind == "block")

    def refusals() -> float:
        with Nodes(environment) as nodes:
            query = f'sum(trivet_guard_refused_total{{rule="{rule.id}"}})'
            return sum(series["value"] for series in Reader(nodes).values({"refused": query})["refused"])

    eventually(lambda: refusals() == len(client.gateways), 120)


def test_the_timer_alerts_once_for_each_marker_and_for_the_payments(lab: LabState, marker: str) -> None:
    eventually(lambda: len(guard_alerts(lab)) >= 4, 660)
    noticed = [json.dumps(alert) for alert in guard_alerts(lab) if alert["state"] != "resolved"]
    assert sorted(marker in alert for alert in noticed) == [False, True, True, True], noticed
    assert sum("payment attempts" in alert for alert in noticed) == 1


def test_a_replacement_machine_takes_the_rules(lab: LabState, client: Client, guard: Guard) -> None:
    guard.deny(["/marker/replaced"])
    power_off(node := lab.nodes[2].name)
    trivet("node", "replace", lab.name, "--node", node, "--yes", timeout=2400)
    wait_until_healthy(lab.name)
    assert client.statuses("/marker/replaced") == {403} and not guard.rules().problems
