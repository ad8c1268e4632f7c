# SPDX-License-Identifier: GPL-3.0-or-later
"""DNS failover with real gdnsd and BIND. tests/edge has the slow failure tests and the timing targets."""

from __future__ import annotations

import json
import signal
from collections.abc import Iterator
from typing import Any

import pytest

from tests.templates import names
from tests.templates.conftest import Environment
from tests.templates.edge import Node
from tests.templates.names import ALL, BY_UPDATE, FURTHER, GATEWAYS, ON, ZONE, addresses, at, seconds_until

BALANCED = {"trivet_gateway_mode": "balancer", "trivet_balancer_addresses": ["203.0.113.10"]}
ODD = ["Grün.Edge.Shop.Example.", f"*.branch.{ZONE}", f"{'x' * 63}.{ZONE}", f"0.{ZONE}", f"in.{ZONE}", names.WWW]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    with names.watched(tmp_path_factory.mktemp("dns"), dns_names=ODD) as cluster:
        yield cluster


def test_each_gateway_address_is_a_name_server_of_the_zone_and_of_no_other(nodes: list[Node]) -> None:
    for number, gateway in enumerate(GATEWAYS, 1):
        assert addresses(gateway, f"ns{number}.{ZONE}") == {gateway}
    for name in (ZONE, f"xn--grn-ioa.{ZONE}", f"a.branch.{ZONE}", *ODD[2:]):
        assert addresses(GATEWAYS[0], name) == ALL
    assert addresses(GATEWAYS[0], f"other.{ZONE}") == addresses(GATEWAYS[0], "shop.example") == set()
    by_tcp = nodes[0].run("dig", "+tcp", "+noall", "+answer", f"@{nodes[1].address}", ZONE).stdout
    assert [line.split()[1] for line in by_tcp.splitlines()] == ["30"] * len(ALL)


def test_gdnsd_checks_what_the_role_writes(nodes: list[Node], production: Environment) -> None:
    checked = [file for file in production.written("dns", **ON).values() if file.validate]
    assert len(checked) == 2
    for file in checked:
        for content, passes in ((file.content, True), (f"{file.content}nonsense {{\n", False)):
            nodes[0].write("/staged", content)
            result = nodes[0].run("sh", "-c", str(file.validate).replace("%s", "/staged"))
            assert (result.returncode == 0) is passes, result.stderr


def test_dead_addresses_leave_gdnsd_and_then_a_providers_zone(nodes: list[Node]) -> None:
    # keepalived does not move an address away from a frozen HAProxy.
    nodes[0].send("haproxy", signal.SIGSTOP)
    names.address(nodes[1], "delete", FURTHER)
    seconds_until(at(nodes), set(GATEWAYS[1:]), "two dead addresses out of every gdnsd")
    assert nodes[2].agent("dns", "status")["dead"] == [GATEWAYS[0], FURTHER]
    names.start_provider(nodes[2])
    names.rewatch(nodes, **BY_UPDATE)
    seconds_until(names.at_provider, set(GATEWAYS[1:]))
    assert [node.agent("dns", "status")["writes"] for node in nodes] == [True, False, False]


def settings(environment: Environment, **variables: Any) -> dict[str, Any]:
    return dict(json.loads(environment.written("dns", **variables)["/etc/trivet/dns.json"].content))


def test_lab_updates_no_provider_by_default(production: Environment) -> None:
    assert settings(production, trivet_lab="try", **BY_UPDATE)["publisher"] == ""
    assert settings(production, trivet_lab="try", dns_write_from_lab=True, **BY_UPDATE)["publisher"] == "rfc2136"
    assert settings(production, trivet_lab="try", **ON)["publisher"] == "gdnsd"


def test_behind_a_balancer_a_provider_gets_its_addresses(production: Environment) -> None:
    assert production.value("dns", production.nodes[0], "__dns_complaints", **BY_UPDATE, **BALANCED) == []
    configured = settings(production, **BY_UPDATE, **BALANCED)
    assert (configured["moving"], configured["fixed"]) == ([], ["203.0.113.10", FURTHER])


def test_firewall_opens_port_53_only_for_gdnsd(production: Environment) -> None:
    for variables, opened in (({}, False), (ON, True), (BY_UPDATE, False)):
        public = production.value("dns", production.nodes[0], "lookup('trivet.commerce.contract')", **variables)
        assert ["53" in ports for ports in public["firewall"]["public"].values()] == [opened] * 2


@pytest.mark.parametrize(
    ("around", "name", "value"),
    [
        *((ON, "dns_zone", zone) for zone in ("", "example", "../a.example", "a..example", "-a.example", "192.0.2.1")),
        *((ON, "dns_zone", zone) for zone in (f"{'x' * 64}.example", "a.example\n", "a.example;", "*.a.example")),
        *((ON, "dns_names", given) for given in (["www"], [f"x{ZONE}"], [f"a.*.{ZONE}"], [f"NS2.{ZONE}"], ZONE)),
        *((ON, "dns_ttl_seconds", seconds) for seconds in (4, "30s")),
        *((ON, "dns_further_addresses", [one]) for one in (GATEWAYS[0], "2001:db8::1", "192.0.2.256", "192.0.2.01")),
        (ON, "dns_further_addresses", FURTHER),
        ({**ON, **BALANCED}, "dns_publisher", "gdnsd"),
        (BY_UPDATE, "dns_names", []),
        (BY_UPDATE, "dns_update_server", "ns.example\nupdate delete"),
        (BY_UPDATE, "dns_update_port", 0),
        (BY_UPDATE, "dns_key_name", ""),
        (BY_UPDATE, "dns_key_secret", "not base64!"),
        ({**ON, "dns_publisher": "command"}, "dns_command", ["a", "list"]),
        (ON, "dns_command_environment", {"A=B": ""}),
    ],
)
def test_invalid_variable_is_named_in_the_error(
    production: Environment, around: dict[str, Any], name: str, value: object
) -> None:
    (complaint,) = production.value("dns", production.nodes[0], "__dns_complaints", **{**around, name: value})
    assert name in complaint


def test_a_wildcard_by_gdnsd_needs_gdnsd(production: Environment) -> None:
    acme = {"acme_enabled": True, "acme_email": "you@shop.example", "acme_dns_provider": "gdnsd"}
    for variables, complaints in (({}, 1), (BY_UPDATE, 1), (ON, 0)):
        assert (
            len(production.value("acme", production.nodes[0], "__acme_complaints", **acme, **variables)) == complaints
        )
