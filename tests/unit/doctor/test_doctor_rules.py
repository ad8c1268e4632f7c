# SPDX-License-Identifier: GPL-3.0-or-later
"""What can be known to be wrong beforehand, told from facts alone."""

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
from trivet.machines.doctor import Examination, refuse
from trivet.machines.doctor.collect import relay_trouble
from trivet.machines.doctor.examine import LOOK
from trivet.machines.doctor.facts import DiskSpace, Listener, Machine
from trivet.machines.doctor.gateway import judged
from trivet.machines.doctor.rules import RULES, Problem, Site, problems_of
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
    """A machine on which nothing is wrong, but for what differs."""
    well = Machine(addresses={"lo": ("127.0.0.1/8",), "eth0": (f"{node.address}/24",)}, default_interface="eth0")
    return replace(well, **differs)


def found(environment: Environment = ENVIRONMENT, **differs: Any) -> list[Problem]:
    """What is found when the second machine differs."""
    machines = {node.name: machine(node, **(differs if node.node_id == 2 else {})) for node in environment.nodes}
    return problems_of(Site(environment, machines), RULES)


def test_nothing_is_found_where_nothing_is_wrong() -> None:
    assert found() == []
    refuse(Examination("shop", ()), "shop")


@pytest.mark.parametrize(
    ("differs", "reason"),
    [
        ({"system": "ubuntu 24.04"}, "runs ubuntu 24.04"),
        ({"systemd": False}, "systemd does not run it"),
        ({"memory_mib": 900}, "900 MiB of memory"),
        ({"addresses": {"eth0": ("203.0.113.7/24",)}}, "not have its trivet_address 10.0.0.12; it has 203.0.113.7"),
        (
            {"addresses": {"eth0": ("203.0.113.7/24",), "eth1": ("10.0.0.12/24",)}},
            "its address 10.0.0.12 is on eth1, and gateway addresses would be on eth0",
        ),
        ({"addresses": {"eth0": ("10.0.0.12/29",)}}, "10.0.0.21, 10.0.0.22, 10.0.0.23 cannot move to it"),
        ({"answering": ("10.0.0.22",)}, "10.0.0.22 answers already"),
        ({"clock_ahead_seconds": -90.0}, "clock is 90 s behind"),
        ({"rooms": {"/var": DiskSpace(900, 50.0)}}, "/var has 900 MiB left"),
        ({"rooms": {"/var": DiskSpace(9000, 91.0)}}, "91 % full"),
        ({"brick_is_mounted": False}, "on the root file system, in /srv"),
        ({"half_installed": ("mariadb-server",)}, "half installed: mariadb-server"),
        ({"apt_check": "E: Unmet dependencies"}, "apt is broken: E: Unmet"),
        ({"repositories": "E: The repository has no Release file"}, "repository does not answer as it should"),
        ({"listeners": (Listener(80, "apache2", "apache2.service"),)}, "apache2.service has port 80, which gateway"),
        ({"firewalls": ("ufw",)}, "ufw has rules of its own"),
    ],
)
def test_what_stops_a_converge_is_told_with_the_next_command(differs: dict[str, Any], reason: str) -> None:
    problems = found(**differs)
    assert len(problems) == 1
    assert reason in problems[0].reason and problems[0].stops and problems[0].next_command
    with pytest.raises(InputError, match="nothing was touched") as raised:
        refuse(Examination("shop", tuple(problems)), "shop")
    assert reason in raised.value.message


def test_a_debian_that_the_inventory_does_not_say_is_told_with_the_setting() -> None:
    (problem,) = found(system="debian 12")
    assert "runs debian 12, and the inventory says debian 13" in problem.reason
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
        ({"kernel": "6.1.0-1", "newest_kernel": "6.1.0-2"}, "6.1.0-2 waits for a reboot", "systemctl reboot"),
        (
            {"reboot_required": True, "is_set_up": True},
            "waits for a reboot",
            "trivet node restart shop --node shop-2 --reboot",
        ),
        ({"old_libraries_in": ("cron.service",)}, "used by cron.service", "systemctl restart cron.service"),
        ({"held": ("tzdata",)}, "held, and stay as they are: tzdata", "apt-mark unhold tzdata"),
        ({"proxies": {"http_proxy": "http://10.9.9.9"}}, "to a proxy: http_proxy", "no_proxy"),
        ({"tmp_noexec": True}, "noexec", "remount,exec /tmp"),
        ({"tcp_forwarding": "no"}, "AllowTcpForwarding no", "sshd_config"),
        ({"rooms": {"/var": DiskSpace(9000, 91.0)}, "is_set_up": True}, "91 % full", "df -h /var"),
    ],
)
def test_what_is_worth_knowing_stops_nothing(differs: dict[str, Any], reason: str, command: str) -> None:
    (problem,) = found(**differs)
    assert reason in problem.reason and command in problem.next_command and not problem.stops
    refuse(Examination("shop", (problem,)), "shop")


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
def test_what_belongs_so_is_not_found(differs: dict[str, Any]) -> None:
    assert found(**differs) == []


@pytest.mark.parametrize(
    ("said", "reason"),
    [
        ("Host key verification failed.", "host key is not known"),
        ("admin@10.0.0.12: Permission denied (publickey).", "takes none of your keys"),
        ("sudo: a password is required", "sudo wants a password"),
        ("bash: line 1: exec: sudo: not found", "it has no sudo"),
        ("sh: 1: exec: python3: not found", "it has no Python"),
        ("ssh: Could not resolve hostname node: Name or service not known", "in no DNS"),
        ("no answer within 120 s", "cannot be looked at: no answer within 120 s"),
    ],
)
def test_a_machine_that_cannot_be_looked_at_is_told_by_what_ssh_says(said: str, reason: str) -> None:
    machines = {node.name: machine(node) for node in (NODES[0], NODES[2])}
    (problem,) = problems_of(Site(ENVIRONMENT, machines, {"shop-2": said}), RULES)
    assert problem.node == "shop-2" and reason in problem.reason and problem.stops


def test_who_is_to_log_in_by_hand_is_told_how() -> None:
    way = {"ansible_user": "admin", "ansible_port": 2222, "ansible_ssh_common_args": "-J bastion"}
    own = replace(ENVIRONMENT, nodes=tuple(replace(node, variables={**VARIABLES, **way}) for node in NODES))
    machines = {node.name: machine(node) for node in (NODES[0], NODES[2])}
    (problem,) = problems_of(Site(own, machines, {"shop-2": "Host key verification failed."}), RULES)
    assert problem.next_command.startswith("ssh -p 2222 -J bastion admin@10.0.0.12 true")


def test_the_inventory_itself_is_looked_at() -> None:
    first = replace(NODES[0], name="shop_1", address="192.0.2.11")
    wrong = replace(ENVIRONMENT, nodes=(first, *NODES[1:]), variables={}, gateways=())
    reasons = [problem.reason for problem in found(wrong)]
    assert len(reasons) == 3 and "shop_1 is no host name" in reasons[0]
    assert "192.0.2.11 is an address of documentations" in reasons[1] and "search engine's package" in reasons[2]


@pytest.mark.parametrize(
    ("client", "locked_out"), [("198.51.100.7", False), ("10.0.0.1", True), ("fd00::1%eth0", True)]
)
def test_an_operator_who_would_lock_himself_out_is_told(client: str, locked_out: bool) -> None:
    variables = {**VARIABLES, "trivet_admin_networks": ["198.51.100.0/24"]}
    own = replace(ENVIRONMENT, nodes=tuple(replace(node, variables=variables) for node in NODES))
    assert ["lock you out" in problem.reason for problem in found(own, client=client)] == [True] * locked_out


@pytest.mark.parametrize("networks", ["198.51.100.0/24", ["here"], 7])
def test_networks_that_are_none_are_told(networks: object) -> None:
    variables = {**VARIABLES, "trivet_admin_networks": networks}
    own = replace(ENVIRONMENT, nodes=tuple(replace(node, variables=variables) for node in NODES))
    assert all("takes a list of networks" in problem.reason for problem in found(own)) and len(found(own)) == 3


def test_the_program_that_looks_runs_on_a_machine_and_says_what_the_rules_ask() -> None:
    asked = {"free_addresses": [], "brick": "/proc/none", "node_file": "/none", "fetch": False}
    words = [sys.executable, "-I", "-S", "-", json.dumps(asked)]
    ended = subprocess.run(words, input=LOOK.read_text(), capture_output=True, text=True, check=True)
    seen = Machine.of(json.loads(ended.stdout), 0.0, 4e9)
    assert seen.clock_ahead_seconds == 0.0 and seen.memory_mib > 0
    assert seen.brick_is_mounted and not seen.is_set_up
    assert "/var" in seen.rooms and seen.system.split()[0].isalpha()


def test_only_what_the_clocks_certainly_differ_counts() -> None:
    said = {"at": 100.0, "addresses": {}, "rooms": {}, "listeners": []}
    ahead = [Machine.of(said, *between).clock_ahead_seconds for between in ((90, 95), (99, 101), (110, 112))]
    assert ahead == [5.0, 0.0, -10.0]


def test_production_without_a_relay_is_told_of_and_staging_is_not() -> None:
    def told(**variables: Any) -> list[Problem]:
        problems = found(replace(ENVIRONMENT, variables={**VARIABLES, **variables}))
        return [problem for problem in problems if "backups" not in problem.reason]

    (problem,) = told(trivet_branch="production")
    assert "no message leaves the shop" in problem.reason and not problem.stops
    assert told(trivet_branch="production", base_mail_relay_host="mail.example.com") == []
    assert told(trivet_branch="staging") == [] == told(trivet_branch="production", trivet_lab="try")
    (problem,) = told(trivet_branch="staging", base_mail_relay_host="mail.example.com")
    assert "messages of Staging leave by mail.example.com" in problem.reason and not problem.stops


def test_a_relay_that_does_not_answer_is_told_of() -> None:
    named = replace(ENVIRONMENT, variables={**VARIABLES, "base_mail_relay_host": "mail.example.com"})
    (problem,) = found(named, relay="timed out")
    assert problem.node == "shop-2" and not problem.stops
    assert "mail.example.com does not answer" in problem.reason and "timed out" in problem.reason


@pytest.mark.parametrize(("greeting", "trouble"), [(b"220 mail ESMTP\r\n", ""), (b"554 no\r\n", "it says '554 no'")])
def test_a_relay_is_asked_for_its_greeting(greeting: bytes, trouble: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]

        def greet() -> None:
            connection, _ = server.accept()
            with connection:
                connection.sendall(greeting)

        thread = threading.Thread(target=greet)
        thread.start()
        assert relay_trouble("127.0.0.1", port) == trouble
        thread.join()
    assert "refused" in relay_trouble("127.0.0.1", port)


def test_behind_a_balancer_the_default_route_may_be_on_another_interface() -> None:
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
def test_a_mode_is_named_only_where_nobody_contradicts(
    there: str, here: str, mode: str | None, stops: list[bool]
) -> None:
    fit = judged(Site(ENVIRONMENT), "10.0.0.21 on shop-2", {"shop-3": there, "this machine": here})
    assert (fit.mode, [problem.stops for problem in fit.problems]) == (mode, stops)
