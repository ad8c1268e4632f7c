# SPDX-License-Identifier: GPL-3.0-or-later
"""The inventory settings of an environment behind a load balancer."""

from __future__ import annotations

from typing import Any

import pytest

from tests.unit.model.test_environment import environment, listing
from trivet.errors import InputError
from trivet.model import Balancer, Checks
from trivet.node.specs.registry import for_roles, open_ports, terms_of
from trivet.node.specs.service_spec import Peer

BEHIND = {
    "trivet_gateway_mode": "balancer",
    "trivet_gateway_addresses": [],
    "trivet_balancer_addresses": ["203.0.113.10"],
    "trivet_balancer_networks": ["192.0.2.5", "198.51.100.0/24"],
}


def test_the_default_mode_has_gateway_addresses_and_no_balancer_ports() -> None:
    found = environment(listing(nginx_port=10080))
    assert found.balancer is None
    assert found.public_addresses == found.gateways == ("192.0.2.21", "192.0.2.22", "192.0.2.23")
    assert open_ports(found.terms, Peer.BALANCER) == []
    assert "keepalived" in for_roles(found.terms)["units"]


@pytest.mark.parametrize("count", [1, 3])
def test_balancer_mode_has_no_gateway_addresses_or_keepalived(count: int) -> None:
    found = environment(listing(count, **BEHIND))
    assert found.balancer == Balancer(("203.0.113.10",), ("192.0.2.5", "198.51.100.0/24"), Checks(15, 3, 10))
    assert (found.gateways, found.public_addresses) == ((), ("203.0.113.10",))
    assert open_ports(found.terms, Peer.BALANCER) == ["10080", "10443", "10081"]
    assert open_ports(found.terms, Peer.PUBLIC) == ["80", "443"]
    assert "keepalived" not in for_roles(found.terms)["units"]


def test_derives_wait_times_from_the_health_checks() -> None:
    given = {"trivet_balancer_check_interval_seconds": "5", "trivet_balancer_check_failures": 2}
    checks = Checks.from_variables(given, "here")
    assert (checks.notice_seconds, checks.quiet_seconds, checks.dead_seconds) == (20, 10, 30)


def test_reserves_the_balancer_ports_in_balancer_mode() -> None:
    with pytest.raises(ValueError, match="balancer_http_port and nginx_port both use port 10080"):
        terms_of({"trivet_gateway_mode": "balancer", "nginx_port": 10080})


@pytest.mark.parametrize(
    ("variables", "words"),
    [
        ({"trivet_gateway_mode": "provider"}, "trivet_gateway_mode is 'provider', which is not supported yet"),
        ({"trivet_gateway_mode": "fixed"}, "trivet_gateway_mode is 'fixed', which is not supported yet"),
        ({"trivet_gateway_mode": "Balancer"}, "trivet_gateway_mode is 'Balancer'; it must be arp, balancer or direct"),
        ({"trivet_gateway_mode": None}, "trivet_gateway_mode is None; it must be arp, balancer or direct"),
        ({"trivet_gateway_mode": ["arp"]}, "trivet_gateway_mode is ['arp']"),
        ({"trivet_gateway_mode": "arp"}, "trivet_balancer_addresses is set, but trivet_gateway_mode is arp"),
        ({"trivet_gateway_addresses": ["192.0.2.21"]}, "trivet_gateway_addresses is set"),
        ({"trivet_gateway_addresses": None}, "trivet_gateway_addresses is set"),
        ({"trivet_balancer_addresses": None}, "trivet_balancer_addresses is not set"),
        ({"trivet_balancer_addresses": "203.0.113.10"}, "trivet_balancer_addresses is '203.0.113.10'"),
        ({"trivet_balancer_addresses": ["lb.example"]}, "has 'lb.example', which is not an IPv4 address"),
        ({"trivet_balancer_addresses": ["203.0.113.1"] * 2}, "trivet_balancer_addresses contains a duplicate"),
        ({"trivet_balancer_addresses": ["192.0.2.12"]}, "and the address of node-2"),
        ({"trivet_balancer_networks": []}, "trivet_balancer_networks is []"),
        ({"trivet_balancer_networks": ["0.0.0.0/0"]}, "must not contain 0.0.0.0/0"),
        ({"trivet_balancer_networks": ["10.0.0.5/24"]}, "write 10.0.0.0/24 or 10.0.0.5"),
        ({"trivet_balancer_networks": ["2001:db8::/64"]}, "which is not an IPv4 network"),
        ({"trivet_balancer_networks": ["10.0.0.0/8 accept"]}, "which is not an IPv4 network"),
        ({"trivet_balancer_check_failures": 0}, "trivet_balancer_check_failures is 0"),
        ({"trivet_balancer_check_failures": True}, "trivet_balancer_check_failures is True"),
        ({"trivet_balancer_check_timeout_seconds": "10s"}, "trivet_balancer_check_timeout_seconds is '10s'"),
        (
            {"trivet_balancer_check_interval_seconds": 15000},
            "is 45010 s; a balancer must detect a failed node within 600 s",
        ),
    ],
)
def test_rejects_invalid_settings_with_file_and_key(variables: dict[str, Any], words: str) -> None:
    with pytest.raises(InputError) as refused:
        environment(listing(**BEHIND | variables))
    assert refused.value.message.startswith("inventories/x/hosts.yml: ")
    assert words in refused.value.message
