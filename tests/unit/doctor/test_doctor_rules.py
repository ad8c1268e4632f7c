# SPDX-License-Identifier: GPL-3.0-or-later
"""The doctor's rules, applied to prepared facts."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
import threading
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from trivet.errors import InputError
from trivet.machines.doctor import Examination, gateway, raise_on_blocking_problems
from trivet.machines.doctor.collect import check_relay
from trivet.machines.doctor.examine import COLLECT_SCRIPT
from trivet.machines.doctor.facts import DiskSpace, Listener, Machine
from trivet.machines.doctor.gateway import evaluate_results
from trivet.machines.doctor.rules import RULES, Problem, Site, find_problems
from trivet.model import Balancer, Environment, Node
from trivet.node.specs.registry import terms_of

VARIABLES: dict[str, Any] = {
    "search_repository_local_directory": "/packages",
    "trivet_admin_networks": ["0.0.0.0/0", "::/0"],
    "trivet_interface": "{{ ansible_facts['default_ipv4']['interface'] }}",
}
NODES = tuple(Node(f"shop-{n}", n, f"10.0.0.1{n}", VARIABLES) for n in (1, 2, 3))
ENVIRONMENT = Environment(
    name="shop",
    inventory=Path("shop"),
    nodes=NODES,
    gateways=("10.0.0.21", "10.0.0.22", "10.0.0.23"),
    size="6",
    domains=("shop.example",),
    variables=VARIABLES,
)


def machine(node: Node, **differs: Any) -> Machine:
    """Return the facts of a machine without problems, apart from the given overrides."""
    well = Machine(addresses={"lo": ("127.0.0.1/8",), "eth0": (f"{node.address}/24",)}, default_interface="eth0")
    return replace(well, **differs)


def found(environment: Environment = ENVIRONMENT, **differs: Any) -> list[Problem]:
    """Return the problems found when the overrides are applied to the second machine."""
    machines = {node.name: machine(node, **(differs if node.node_id == 2 else {})) for node in environment.nodes}
    return find_problems(Site(environment, machines), RULES)


def test_finds_no_problems_on_good_machines() -> None:
    assert found() == []
    raise_on_blocking_problems(Examination("shop", ()), "shop")


@pytest.mark.parametrize(
    ("differs", "reason"),
    [
        ({"system": "ubuntu 24.04"}, "runs ubuntu 24.04"),
        ({"systemd": False}, "it does not run systemd"),
        ({"memory_mib": 900}, "900 MiB of memory"),
        ({"addresses": {"eth0": ("203.0.113.7/24",)}}, "not have its trivet_address 10.0.0.12; it has 203.0.113.7"),
        (
            {"addresses": {"eth0": ("203.0.113.7/24",), "eth1": ("10.0.0.12/24",)}},
            "its address 10.0.0.12 is on eth1, but gateway addresses would be on eth0",
        ),
        ({"addresses": {"eth0": ("10.0.0.12/29",)}}, "10.0.0.21, 10.0.0.22, 10.0.0.23 cannot move to this node"),
        ({"answering": ("10.0.0.22",)}, "10.0.0.22 is already used by another machine"),
        ({"clock_ahead_seconds": -90.0}, "clock is 90 s behind"),
        ({"rooms": {"/var": DiskSpace(900, 50.0)}}, "/var has 900 MiB free"),
        ({"rooms": {"/var": DiskSpace(9000, 91.0)}}, "91 % full"),
        ({"brick_is_mounted": False}, "on the root file system, in /srv"),
        ({"half_installed": ("mariadb-server",)}, "half installed: mariadb-server"),
        ({"apt_check": "E: Unmet dependencies"}, "apt is broken: E: Unmet"),
        ({"repositories": "E: The repository has no Release file"}, "repository is unusable"),
        ({"listeners": (Listener(80, "apache2", "apache2.service"),)}, "apache2.service uses port 80, which gateway"),
        ({"firewalls": ("ufw",)}, "ufw has its own firewall rules"),
    ],
)
def test_reports_blocking_problems_with_a_next_command(differs: dict[str, Any], reason: str) -> None:
    problems = found(**differs)
    assert len(problems) == 1
    assert reason in problems[0].reason and problems[0].stops and problems[0].next_command
    with pytest.raises(InputError, match="nothing was changed") as raised:
        raise_on_blocking_problems(Examination("shop", tuple(problems)), "shop")
    assert reason in raised.value.message


def test_reports_a_debian_mismatch_with_the_setting() -> None:
    (problem,) = found(system="debian 12")
    assert "runs debian 12, but the inventory specifies debian 13" in problem.reason
    assert problem.next_command == "install Debian 13 there, or set base_debian_release: bookworm in shop"
    (problem,) = found(system="debian 11")
    assert problem.next_command == "install Debian 13 there"
    (behind,) = found(system="debian 12", is_set_up=True)
    assert behind.next_command == (
        "trivet node upgrade shop --release trixie, or set base_debian_release: bookworm in shop"
    )
    on_bookworm = replace(ENVIRONMENT, terms=terms_of({"base_debian_release": "bookworm"}))
    assert {problem.node for problem in found(on_bookworm, system="debian 12")} == {"shop-1", "shop-3"}
    ahead = next(item for item in found(on_bookworm, system="debian 13", is_set_up=True) if item.node == "shop-2")
    assert ahead.next_command == "set base_debian_release: trixie in shop"


@pytest.mark.parametrize(
    ("differs", "reason", "command"),
    [
        ({"kernel": "6.1.0-1", "newest_kernel": "6.1.0-2"}, "6.1.0-2 needs a reboot", "systemctl reboot"),
        (
            {"reboot_required": True, "is_set_up": True},
            "needs a reboot",
            "trivet node restart shop --node shop-2 --reboot",
        ),
        ({"old_libraries_in": ("cron.service",)}, "in use by cron.service", "systemctl restart cron.service"),
        ({"held": ("tzdata",)}, "held packages will not be upgraded: tzdata", "apt-mark unhold tzdata"),
        ({"proxies": {"http_proxy": "http://10.9.9.9"}}, "a proxy for every process: http_proxy", "no_proxy"),
        ({"tmp_noexec": True}, "noexec", "remount,exec /tmp"),
        ({"tcp_forwarding": "no"}, "AllowTcpForwarding no", "sshd_config"),
        ({"rooms": {"/var": DiskSpace(9000, 91.0)}, "is_set_up": True}, "91 % full", "df -h /var"),
    ],
)
def test_warnings_do_not_block(differs: dict[str, Any], reason: str, command: str) -> None:
    (problem,) = found(**differs)
    assert reason in problem.reason and command in problem.next_command and not problem.stops
    raise_on_blocking_problems(Examination("shop", (problem,)), "shop")


@pytest.mark.parametrize(
    "differs",
    [
        {"container": True, "kernel": "6.1.0-1", "newest_kernel": "6.1.0-2"},
        {"listeners": (Listener(80, "haproxy", "haproxy.service"),), "is_set_up": True},
        {"listeners": (Listener(22, "sshd", "ssh.service"),)},
        {"answering": ("10.0.0.22",), "is_set_up": True},
        {"clock_ahead_seconds": 2.0},
    ],
)
def test_does_not_report_expected_states(differs: dict[str, Any]) -> None:
    assert found(**differs) == []


@pytest.mark.parametrize(
    ("said", "reason"),
    [
        ("Host key verification failed.", "host key is unknown"),
        ("admin@10.0.0.12: Permission denied (publickey).", "rejects your SSH keys"),
        ("sudo: a password is required", "sudo requires a password"),
        ("bash: line 1: exec: sudo: not found", "sudo is not installed"),
        ("sh: 1: exec: python3: not found", "Python is not installed"),
        ("ssh: Could not resolve hostname node: Name or service not known", "does not resolve"),
        ("no response within 120 s", "cannot collect facts: no response within 120 s"),
    ],
)
def test_explains_an_unreachable_machine_from_the_ssh_error(said: str, reason: str) -> None:
    machines = {node.name: machine(node) for node in (NODES[0], NODES[2])}
    (problem,) = find_problems(Site(ENVIRONMENT, machines, {"shop-2": said}), RULES)
    assert problem.node == "shop-2" and reason in problem.reason and problem.stops


def test_suggests_the_manual_login_command() -> None:
    way = {"ansible_user": "admin", "ansible_port": 2222, "ansible_ssh_common_args": "-J bastion"}
    own = replace(ENVIRONMENT, nodes=tuple(replace(node, variables={**VARIABLES, **way}) for node in NODES))
    machines = {node.name: machine(node) for node in (NODES[0], NODES[2])}
    (problem,) = find_problems(Site(own, machines, {"shop-2": "Host key verification failed."}), RULES)
    assert problem.next_command.startswith("ssh -p 2222 -J bastion admin@10.0.0.12 true")


def test_checks_the_inventory_itself() -> None:
    first = replace(NODES[0], name="shop_1", address="192.0.2.11")
    wrong = replace(ENVIRONMENT, nodes=(first, *NODES[1:]), variables={}, gateways=())
    reasons = [problem.reason for problem in found(wrong)]
    assert len(reasons) == 3 and "shop_1 is not a valid host name" in reasons[0]
    assert (
        "192.0.2.11 is an example address" in reasons[1]
        and "no package source is configured for the search engine" in reasons[2]
    )


@pytest.mark.parametrize(
    ("client", "locked_out"), [("198.51.100.7", False), ("10.0.0.1", True), ("fd00::1%eth0", True)]
)
def test_detects_an_operator_lockout(client: str, locked_out: bool) -> None:
    variables = {**VARIABLES, "trivet_admin_networks": ["198.51.100.0/24"]}
    own = replace(ENVIRONMENT, nodes=tuple(replace(node, variables=variables) for node in NODES))
    assert ["lock you out" in problem.reason for problem in found(own, client=client)] == [True] * locked_out


@pytest.mark.parametrize("networks", ["198.51.100.0/24", ["here"], 7])
def test_reports_invalid_admin_networks(networks: object) -> None:
    variables = {**VARIABLES, "trivet_admin_networks": networks}
    own = replace(ENVIRONMENT, nodes=tuple(replace(node, variables=variables) for node in NODES))
    assert all("must be a list of networks" in problem.reason for problem in found(own)) and len(found(own)) == 3


def test_the_collector_returns_the_facts_that_the_rules_need() -> None:
    asked = {"free_addresses": [], "brick": "/proc/none", "node_file": "/none", "fetch": False}
    words = [sys.executable, "-I", "-S", "-", json.dumps(asked)]
    ended = subprocess.run(words, input=COLLECT_SCRIPT.read_text(), capture_output=True, text=True, check=True)
    seen = Machine.of(json.loads(ended.stdout), 0.0, 4e9)
    assert seen.clock_ahead_seconds == 0.0 and seen.memory_mib > 0
    assert seen.brick_is_mounted and not seen.is_set_up
    assert "/var" in seen.rooms and seen.system.split()[0].isalpha()


def test_counts_only_certain_clock_skew() -> None:
    said = {"at": 100.0, "addresses": {}, "rooms": {}, "listeners": []}
    ahead = [Machine.of(said, *between).clock_ahead_seconds for between in ((90, 95), (99, 101), (110, 112))]
    assert ahead == [5.0, 0.0, -10.0]


def test_warns_about_a_missing_relay_in_production_only() -> None:
    def told(**variables: Any) -> list[Problem]:
        problems = found(replace(ENVIRONMENT, variables={**VARIABLES, **variables}))
        return [problem for problem in problems if "backups" not in problem.reason]

    (problem,) = told(trivet_branch="production")
    assert "no mail relay is configured" in problem.reason and not problem.stops
    assert told(trivet_branch="production", base_mail_relay_host="mail.example.com") == []
    assert told(trivet_branch="staging") == [] == told(trivet_branch="production", trivet_lab="try")
    (problem,) = told(trivet_branch="staging", base_mail_relay_host="mail.example.com")
    assert "staging sends email through mail.example.com" in problem.reason and not problem.stops


def test_warns_about_an_unresponsive_relay() -> None:
    named = replace(ENVIRONMENT, variables={**VARIABLES, "base_mail_relay_host": "mail.example.com"})
    (problem,) = found(named, relay="timed out")
    assert problem.node == "shop-2" and not problem.stops
    assert "mail.example.com is not responding" in problem.reason and "timed out" in problem.reason


@pytest.mark.parametrize(
    ("greeting", "trouble"), [(b"220 mail ESMTP\r\n", ""), (b"554 no\r\n", "unexpected greeting '554 no'")]
)
def test_checks_the_relay_greeting(greeting: bytes, trouble: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]

        def greet() -> None:
            connection, _ = server.accept()
            with connection:
                connection.sendall(greeting)

        thread = threading.Thread(target=greet)
        thread.start()
        assert check_relay("127.0.0.1", port) == trouble
        thread.join()
    assert "refused" in check_relay("127.0.0.1", port)


def test_allows_another_default_interface_behind_a_balancer() -> None:
    terms = terms_of({"trivet_gateway_mode": "balancer"})
    behind = replace(ENVIRONMENT, gateways=(), terms=terms, balancer=Balancer(("203.0.113.9",), ("10.0.0.5",)))
    rented = {"eth0": ("203.0.113.7/32",), "eth1": ("10.0.0.12/32",)}
    assert found(behind, addresses=rented) == []
    assert "trivet_gateway_mode: balancer" in found(addresses=rented)[-1].next_command
    (taken,) = found(behind, listeners=(Listener(10443, "somebody"),))
    assert "port 10443" in taken.reason and found(listeners=(Listener(10443, "somebody"),)) == []


@pytest.mark.parametrize(
    ("there", "here", "mode", "stops"),
    [
        ("heard", "unknown", "arp", []),
        ("heard", "unheard", None, [False]),
        ("unheard", "heard", None, [False]),
        ("unheard", "unknown", "balancer", [True]),
        ("unknown", "unknown", None, []),
    ],
)
def test_recommends_a_mode_only_if_the_clients_agree(
    there: str, here: str, mode: str | None, stops: list[bool]
) -> None:
    fit = evaluate_results(Site(ENVIRONMENT), "10.0.0.21 on shop-2", {"shop-3": there, "this machine": here})
    assert (fit.mode, [problem.stops for problem in fit.problems]) == (mode, stops)


DIRECT = replace(ENVIRONMENT, nodes=NODES[:1], gateways=(), terms=terms_of({"trivet_gateway_mode": "direct"}))


@pytest.mark.parametrize(
    ("is_set_up", "is_reachable", "mode"), [(False, False, "direct"), (True, True, "direct"), (True, False, None)]
)
def test_direct_node_needs_only_its_own_address(
    is_set_up: bool, is_reachable: bool, mode: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(gateway, "_is_reachable", lambda address: is_reachable and address == "10.0.0.11")
    site = Site(DIRECT, {"shop-1": machine(NODES[0], is_set_up=is_set_up)})
    assert find_problems(site, RULES) == []
    recommendation = gateway.recommend_gateway_mode(None, site)
    assert recommendation.mode == mode
    advice = [(item.next_command.rpartition(", ")[2], item.stops) for item in recommendation.problems]
    assert advice == ([] if mode else [("check the provider's firewall", False)])
