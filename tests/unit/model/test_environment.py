# SPDX-License-Identifier: GPL-3.0-or-later
"""Bad inventories are refused with the file and the key."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from trivet.errors import InputError
from trivet.machines.remote.observe import desired_state
from trivet.model import Environment
from trivet.model.application import Application
from trivet.node.specs import database
from trivet.node.specs.registry import for_roles, open_ports
from trivet.node.specs.service_spec import Peer, SettingValues


def listing(count: int = 3, **overrides: Any) -> dict[str, Any]:
    hosts = {
        f"node-{number}": {
            "ansible_host": f"192.0.2.{10 + number}",
            "trivet_node_id": number,
            "trivet_environment": "production",
            "trivet_domains": ["shop.example", "www.shop.example"],
            "trivet_size": "6",
            "trivet_gateway_addresses": [f"192.0.2.{20 + n}" for n in range(1, count + 1)],
            **overrides,
        }
        for number in range(1, count + 1)
    }
    return {"_meta": {"hostvars": hosts}, "trivet_nodes": {"hosts": list(hosts)}}


def environment(data: dict[str, Any]) -> Environment:
    return Environment.from_inventory(data, Path("inventories/x/hosts.yml"))


@pytest.mark.parametrize("count", [1, 3])
def test_accepts_one_or_three_nodes(count: int) -> None:
    found = environment(listing(count))
    assert [node.node_id for node in found.nodes] == list(range(1, count + 1))
    assert len(found.gateways) == count


@pytest.mark.parametrize("count", [0, 2, 4, 5])
def test_other_counts_are_refused(count: int) -> None:
    with pytest.raises(InputError, match="1 or 3"):
        environment(listing(count))


def test_the_first_domain_is_the_main_one_and_the_application_is_optional() -> None:
    found = environment(listing())
    assert (found.domain, found.domains) == ("shop.example", ("shop.example", "www.shop.example"))
    assert found.application is None and found.probe_contract is None


def test_parses_the_application() -> None:
    told = {"name": "blog", "health_page": "/up", "secrets": ["blog_key"], "probe": "pages", "locations": []}
    found = environment(listing(trivet_application=told))
    assert found.application == Application("blog", "/up", ("blog_key",), "pages")
    assert found.probe_contract == "pages"


def test_rejects_two_nodes_with_the_same_address() -> None:
    data = listing()
    data["_meta"]["hostvars"]["node-2"]["ansible_host"] = "192.0.2.11"
    with pytest.raises(InputError, match=r"node-1 and node-2 have the same address 192\.0\.2\.11"):
        environment(data)


@pytest.mark.parametrize(
    ("override", "words"),
    [
        ({"trivet_size": "7"}, "unknown size '7'"),
        ({"trivet_size": None}, "trivet_size is not set"),
        ({"trivet_domains": []}, r"trivet_domains is \[\]; it must be a list"),
        ({"trivet_domains": "shop.example"}, "trivet_domains is 'shop.example'; it must be a list of host names"),
        ({"trivet_domains": "a.example, b.example"}, r"the main one first: \[a.example, b.example\]"),
        ({"trivet_domains": ["shop example"]}, "has 'shop example', which is not a host name"),
        ({"trivet_domains": ["shop..example"]}, "not a host name"),
        ({"trivet_domains": ["a.example", "a.example"]}, "trivet_domains contains a duplicate"),
        ({"trivet_application": "{{ a_template }}"}, "must be a dictionary of plain values"),
        ({"trivet_application": {"name": "x"}}, "health_page is ''; it must be a path"),
        ({"trivet_application": {"health_page": "/up"}}, "trivet_application.name is not set"),
        ({"trivet_application": {"name": "x", "health_page": "/up", "secrets": "one"}}, "secrets must be a list"),
        ({"trivet_domains": ["a.example", "A.example"]}, "trivet_domains contains a duplicate"),
        ({"trivet_gateway_addresses": "192.0.2.21, 192.0.2.22"}, r"write a list: \[192.0.2.21, 192.0.2.22\]"),
        ({"trivet_gateway_addresses": ["192.0.2.21/24", "192.0.2.22", "192.0.2.23"]}, "; write 192.0.2.21"),
        ({"trivet_gateway_addresses": ["192.0.2.21"]}, "one address for each of the 3 nodes"),
        ({"trivet_gateway_addresses": ["192.0.2.21"] * 3}, "trivet_gateway_addresses contains a duplicate"),
        ({"trivet_gateway_addresses": ["192.0.2.11", "192.0.2.22", "192.0.2.23"]}, "both a gateway address and"),
        ({"trivet_gateway_addresses": ["here", "192.0.2.22", "192.0.2.23"]}, "not an IPv4 address"),
        ({"trivet_node_id": 1}, "consecutively from 1"),
        ({"trivet_node_id": "1"}, "it must be 1, 2 or 3, or from 11 for a web node, without quotes"),
        ({"database_port": 70000}, "node-1: database_port is 70000; it must be a port from 1 to 65535"),
        ({"redis_cache_port": 3307}, "database_port and redis_cache_port both use port 3307"),
    ],
)
def test_reports_invalid_values(override: dict[str, Any], words: str) -> None:
    with pytest.raises(InputError, match=words):
        environment(listing(**override))


def test_reads_service_settings_from_the_inventory() -> None:
    assert environment(listing()).terms == SettingValues()
    assert environment(listing(database_port=3407)).terms[database.PORT] == 3407


def test_rejects_a_port_that_differs_between_nodes() -> None:
    data = listing()
    data["_meta"]["hostvars"]["node-2"]["nginx_port"] = 8181
    with pytest.raises(InputError, match="nginx_port is '8181' for node-2 and '8080' for node-1"):
        environment(data)
    # A version may differ while it is changed.
    del data["_meta"]["hostvars"]["node-2"]["nginx_port"]
    data["_meta"]["hostvars"]["node-2"]["php_fpm_version"] = "8.4"
    assert environment(data).terms == SettingValues()


def test_the_error_names_the_file() -> None:
    with pytest.raises(InputError, match=r"inventories/x/hosts\.yml"):
        environment(listing(trivet_domains=None))


def with_web(**changes: Any) -> dict[str, Any]:
    """Three nodes and two web nodes, the second of which is joining. `changes` apply to the first web node."""
    data = listing()
    shared = data["_meta"]["hostvars"]["node-1"]
    for number in (1, 2):
        own = {"ansible_host": f"192.0.2.{30 + number}", "trivet_node_id": 10 + number}
        data["_meta"]["hostvars"][f"web-{number}"] = {**shared, **own, **(changes if number == 1 else {})}
    data["trivet_web"] = {"hosts": ["web-1"], "children": ["trivet_web_serving", "trivet_web_joining"]}
    data["trivet_web_joining"] = {"hosts": ["web-2"]}
    return data


def test_lists_web_nodes_separately_from_service_nodes() -> None:
    found = environment(with_web())
    assert [node.name for node in found.nodes] == ["node-1", "node-2", "node-3"]
    assert [(node.name, node.node_id, node.in_service) for node in found.web_nodes] == [
        ("web-1", 11, True),
        ("web-2", 12, False),
    ]
    assert found.machines == found.nodes + found.web_nodes
    assert found.proxies == found.nodes + found.web_nodes[:1]
    assert found.node("web-2").address == "192.0.2.32"


def test_has_no_web_nodes_by_default() -> None:
    found = environment(listing())
    assert found.web_nodes == ()
    assert found.machines == found.proxies == found.nodes


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"trivet_node_id": 4}, "trivet_node_id of web-1 is 4; web node ids start at 11"),
        ({"trivet_node_id": 12}, "web-1 and web-2 have the same trivet_node_id 12"),
        ({"trivet_node_id": None}, "from 11 for a web node"),
        ({"ansible_host": "192.0.2.12"}, "node-2 and web-1 have the same address"),
        ({"ansible_host": "192.0.2.21"}, "both a gateway address and the address of web-1"),
    ],
)
def test_reports_invalid_web_nodes(change: dict[str, Any], words: str) -> None:
    with pytest.raises(InputError, match=words):
        environment(with_web(**change))


def test_rejects_a_node_in_both_groups() -> None:
    data = with_web()
    data["trivet_web"]["hosts"].append("node-2")
    data["_meta"]["hostvars"]["node-2"]["trivet_node_id"] = 13
    with pytest.raises(InputError):
        environment(data)


def test_the_grid_machine_must_not_be_a_node() -> None:
    data = listing()
    data["trivet_grid"] = {"hosts": ["grid"]}
    data["_meta"]["hostvars"]["grid"] = {"ansible_host": "grid.example", "ansible_user": "admin"}
    found = environment(data)
    assert found.machines == environment(listing()).machines
    assert environment(listing()).grid is None
    assert found.grid is not None and found.grid.login == "admin@grid.example"
    data["trivet_grid"] = {"hosts": ["node-2"]}
    with pytest.raises(InputError, match="node-2 is both a node and in trivet_grid"):
        environment(data)


def test_a_grid_may_have_several_machines_each_with_an_address() -> None:
    data = listing()
    data["trivet_grid"] = {"hosts": ["grid", "grid-2"]}
    hosts = data["_meta"]["hostvars"]
    hosts["grid"] = {"ansible_host": "10.0.0.51", "trivet_address": "{{ ansible_host }}"}
    hosts["grid-2"] = {"ansible_host": "grid-2.example", "trivet_address": "10.0.0.52"}
    found = environment(data).grid
    assert found is not None and found.name == "grid"
    hosts["grid-2"]["trivet_address"] = "10.0.0.51"
    with pytest.raises(InputError, match=r"grid and grid-2 have the same address 10\.0\.0\.51"):
        environment(data)
    del hosts["grid-2"]["trivet_address"]
    with pytest.raises(
        InputError, match=r"trivet_address of grid-2 is 'grid-2\.example', which is not an IPv4 address"
    ):
        environment(data)


def test_reports_invalid_projects() -> None:
    with pytest.raises(
        InputError,
        match=r"hosts\.yml: trivet_projects\.shop .* no keys other than branches, keys, roles, integration, origin",
    ):
        environment(listing(trivet_projects={"shop": []}))


def test_normalizes_domains_as_browsers_do() -> None:
    found = environment(listing(trivet_domains=["Shop.Example.com", "müller.example", "a.example."]))
    assert found.domains == ("shop.example.com", "xn--mller-kva.example", "a.example")


def test_the_name_of_a_node_may_be_its_address() -> None:
    data = listing(1, ansible_host=None, trivet_address="{{ ansible_host }}")
    hosts = data["_meta"]["hostvars"]
    with pytest.raises(InputError, match="node-1 has neither ansible_host nor trivet_address"):
        environment(data)
    named = {"_meta": {"hostvars": {"192.0.2.11": hosts["node-1"]}}, "trivet_nodes": {"hosts": ["192.0.2.11"]}}
    assert environment(named).nodes[0].address == "192.0.2.11"


def test_an_edge_needs_its_own_machine() -> None:
    data = {**listing(), "trivet_edge": {"hosts": ["far"]}}
    data["_meta"]["hostvars"]["far"] = {"ansible_host": "far.example"}
    found = environment(data)
    assert [edge.login for edge in found.edges] == ["root@far.example"] and len(found.machines) == 3
    data["_meta"]["hostvars"]["far"] = {"ansible_host": "192.0.2.12"}
    for name in ("far", "node-2"):
        with pytest.raises(InputError, match=f"{name} in trivet_edge shares a machine with node-2"):
            environment({**data, "trivet_edge": {"hosts": [name]}})


DIRECT = {"trivet_gateway_mode": "direct", "trivet_gateway_addresses": []}


def test_customers_connect_to_the_ssh_host_of_a_direct_node() -> None:
    found = environment(listing(1, **DIRECT, trivet_address="10.0.0.11"))
    assert (found.gateways, found.balancer, found.public_addresses) == ((), None, ("192.0.2.11",))
    assert "keepalived" not in for_roles(found.terms)["units"]
    assert open_ports(found.terms, Peer.PUBLIC) == ["80", "443"] and open_ports(found.terms, Peer.BALANCER) == []


@pytest.mark.parametrize(
    ("count", "variables", "message"),
    [
        (3, {}, "direct, which is for one node, but trivet_nodes has 3"),
        (1, {"trivet_gateway_addresses": ["192.0.2.21"]}, "trivet_gateway_addresses is set, but .* is direct"),
        (1, {"trivet_balancer_addresses": ["203.0.113.5"]}, "trivet_balancer_addresses is set, but .* is direct"),
    ],
)
def test_direct_mode_has_one_node_and_no_other_address(count: int, variables: dict[str, Any], message: str) -> None:
    with pytest.raises(InputError, match=message):
        environment(listing(count, **{**DIRECT, **variables}))


@pytest.mark.parametrize(
    ("count", "branch", "expected"), [(1, "production", True), (3, "production", False), (1, "staging", False)]
)
def test_only_production_on_one_node_lacks_redundancy(count: int, branch: str, expected: bool) -> None:
    assert desired_state(environment(listing(count, trivet_branch=branch))).lacks_redundancy is expected
