# SPDX-License-Identifier: GPL-3.0-or-later
"""Only the ports in the service specs are open: seen from the node, from outside, and from another node.

``docs/reference/ports.md`` is generated from the same specs.
"""

from __future__ import annotations

import subprocess
from collections import defaultdict
from collections.abc import Iterable, Iterator
from xml.etree import ElementTree

import pytest
from testinfra.host import Host

from trivet.machines.ansible import load_environment
from trivet.machines.lab import LabState
from trivet.node.specs.database import IST_PORT, SST_PORT
from trivet.node.specs.files import BRICK_PORTS
from trivet.node.specs.host import MAIL_PORT
from trivet.node.specs.registry import SPECS, open_ports
from trivet.node.specs.service_spec import Listen, Peer, Port, SettingValues

NMAP = "nmap -sS -sU -n -Pn --max-retries 1 -oX -"
INSTALL = "DEBIAN_FRONTEND=noninteractive apt-get --quiet=2 --yes --no-install-recommends install nmap"
SOURCE_PORT = 40123
AT_TIMES = (SST_PORT, IST_PORT, BRICK_PORTS, MAIL_PORT)
"""Ports that are not always open: state transfers, most of the brick range, and mail (only with a relay)."""
Answers = dict[tuple[str, str], set[int]]
"""The ports that responded, by protocol and state."""


@pytest.fixture(scope="module")
def terms(lab: LabState) -> SettingValues:
    return load_environment(lab.name).terms


@pytest.fixture
def untracked(lab: LabState) -> Iterator[None]:
    """Disable connection tracking for the scan, which would fill the table that all labs share."""
    table, node = "trivet_scan", lab.nodes[0].address
    rules = f"""
        table inet {table} {{
          chain output {{
            type filter hook output priority raw
            ip daddr {node} th sport {SOURCE_PORT} notrack
          }}
          chain prerouting {{
            type filter hook prerouting priority raw
            ip saddr {node} th dport {SOURCE_PORT} notrack
          }}
        }}
    """
    subprocess.run(["nft", "--file", "-"], input=rules, text=True, check=True)
    yield
    subprocess.run(["nft", "delete", "table", "inet", table], check=True)


def numbers(spans: Iterable[str]) -> set[int]:
    """Expand ports and port ranges."""
    ends = [[int(end) for end in span.split("-")] for span in spans]
    return {port for pair in ends for port in range(pair[0], pair[-1] + 1)}


def span(terms: SettingValues, port: Port) -> set[int]:
    return numbers([terms.span(port)])


def every_port(terms: SettingValues) -> list[Port]:
    return list(terms.ports(SPECS))


def documented(terms: SettingValues, *peers: Peer, protocol: str = "tcp") -> set[int]:
    return numbers(span for peer in peers for span in open_ports(terms, peer, protocol))


def answers(report: str) -> Answers:
    """Parse nmap's report, excluding filtered ports. nmap only summarizes large groups of ports in one state."""
    by_state: Answers = defaultdict(set)
    root = ElementTree.fromstring(report)
    for port in root.iter("port"):
        by_state[port.get("protocol"), port.find("state").get("state")].add(int(port.get("portid")))
    for state in root.iter("extraports"):
        for reason in state.iter("extrareasons"):
            by_state[reason.get("proto"), state.get("state")] |= numbers(reason.get("ports").split(","))
    return {key: ports for key, ports in by_state.items() if "filtered" not in key[1]}


def test_listening_ports_match_the_service_specs(nodes: list[Host], lab: LabState, terms: SettingValues) -> None:
    places = {"0.0.0.0": Listen.ALL, "::": Listen.ALL, "*": Listen.ALL, lab.nodes[0].address: Listen.NODE}
    listening = set()
    for line in nodes[0].check_output("ss --no-header --listening --numeric --tcp").splitlines():
        address, _, port = line.split()[3].rpartition(":")
        # Java shows an IPv4 address inside of an IPv6 one.
        address = address.strip("[]").removeprefix("::ffff:")
        listening.add((Listen.LOCAL if address.startswith("127.") else places[address], int(port)))
    by_tcp = [port for port in every_port(terms) if "tcp" in port.protocols]
    wanted = {(listen, each) for port in by_tcp for listen in port.listens for each in span(terms, port)}
    at_times = {(listen, each) for port in AT_TIMES for listen in port.listens for each in span(terms, port)}
    assert listening - wanted == set()
    assert wanted - listening <= at_times


def test_only_public_ports_are_open_from_outside(lab: LabState, terms: SettingValues, untracked: None) -> None:
    subprocess.run(INSTALL, shell=True, check=True)
    ports = f"T:1-65535,U:1-1024,{','.join(sorted(open_ports(terms, Peer.NODE, 'udp')))}"
    # Without a minimum rate, nmap waits for a response to each dropped packet.
    scan = f"{NMAP} --min-rate 30000 --source-port {SOURCE_PORT} -p {ports} {lab.nodes[0].address}"
    report = subprocess.run(scan.split(), capture_output=True, text=True, check=True, timeout=120).stdout
    # In the lab, every network is an admin network.
    assert answers(report) == {("tcp", "open"): documented(terms, Peer.PUBLIC, Peer.ADMIN)}


def test_cluster_ports_are_open_to_another_node(nodes: list[Host], lab: LabState, terms: SettingValues) -> None:
    if len(nodes) == 1:
        pytest.skip("there is no other node")
    nodes[1].check_output(INSTALL)
    # A test above shows that nothing listens on other ports.
    ports = ",".join(terms.span(port) for port in every_port(terms))
    scanned = answers(nodes[1].check_output(f"{NMAP} -p {ports} {lab.nodes[0].address}"))
    tcp = documented(terms, Peer.PUBLIC, Peer.ADMIN, Peer.NODE)
    assert scanned["tcp", "open"] | scanned["tcp", "closed"] == tcp
    assert scanned["tcp", "closed"] <= numbers(terms.span(port) for port in AT_TIMES)
    # Galera listens on UDP only for multicast, which is not used.
    assert scanned["udp", "closed"] == documented(terms, Peer.NODE, protocol="udp")
