# SPDX-License-Identifier: GPL-3.0-or-later
"""DNS failover when addresses move, nodes die or are isolated, or a provider refuses or hangs."""

from __future__ import annotations

import json
import signal
import time
from collections.abc import Iterator

import pytest

from tests.templates import names, test_acme
from tests.templates.edge import Node, ip, until
from tests.templates.names import ALL, BY_UPDATE, FURTHER, GATEWAYS, ON, ZONE, at, at_provider, seconds_until, stays
from trivet.node.specs.dns import WATCHER_UNIT

GOAL_SECONDS = 5.0
LONG_ENOUGH_SECONDS = 6.0
FIRST = GATEWAYS[0]


def link(node: Node, state: str) -> None:
    ip(f"link set {node.name} {'master switch' if state == 'joined' else 'nomaster'}")


def writers(nodes: list[Node]) -> list[bool]:
    return [node.agent("dns", "status")["writes"] for node in nodes]


class TestOwnServers:
    @pytest.fixture(scope="class")
    @classmethod
    def nodes(cls, tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
        with names.watched(tmp_path_factory.mktemp("gdnsd"), acme_enabled=True) as cluster:
            yield cluster

    def test_watcher_uses_little_cpu(self, nodes: list[Node]) -> None:
        before = nodes[0].used_seconds(WATCHER_UNIT, "gdnsd")
        stays(at(nodes[1:]), ALL, 10)
        share = (nodes[0].used_seconds(WATCHER_UNIT, "gdnsd") - before) / 10
        print(f"watcher and gdnsd take {share:.1%} of a core")
        assert share < 0.05

    def test_moved_address_of_a_dead_node_stays_in_dns(self, nodes: list[Node]) -> None:
        link(nodes[0], "cut")
        stays(at(nodes[1:]), ALL, 1.5)
        names.address(nodes[2], "add", FIRST)
        stays(at(nodes[1:]), ALL, LONG_ENOUGH_SECONDS)
        alone = nodes[0].run("dig", "+short", f"@{FIRST}", ZONE).stdout.split()
        assert set(alone) == set(GATEWAYS), "an isolated node must not remove gateway addresses"
        names.address(nodes[2], "delete", FIRST)
        link(nodes[0], "joined")
        seconds_until(at(nodes), ALL)

    def test_rollout_removes_no_address(self, nodes: list[Node]) -> None:
        names.address(nodes[0], "delete", FIRST)
        names.address(nodes[2], "add", FIRST)
        for unit in ("haproxy", WATCHER_UNIT, "gdnsd"):
            nodes[0].kill(unit)
        stays(at(nodes[1:]), ALL, LONG_ENOUGH_SECONDS)
        nodes[0].start_proxy()
        nodes[0].start(WATCHER_UNIT)
        names.start_server(nodes[0])
        assert "error" not in nodes[0].agent("dns", "status", "--wait", "60")
        names.address(nodes[2], "delete", FIRST)
        names.address(nodes[0], "add", FIRST)
        stays(at(nodes), ALL, LONG_ENOUGH_SECONDS)

    def test_frozen_watcher_removes_no_address(self, nodes: list[Node]) -> None:
        nodes[0].send(WATCHER_UNIT, signal.SIGSTOP)
        stays(at(nodes), ALL, LONG_ENOUGH_SECONDS)
        assert "timed out" in nodes[0].agent("dns", "status")["error"]
        nodes[0].send(WATCHER_UNIT, signal.SIGCONT)
        stays(at(nodes), ALL, LONG_ENOUGH_SECONDS)

    def test_a_dead_address_is_gone_in_time(self, nodes: list[Node]) -> None:
        nodes[0].send("haproxy", signal.SIGSTOP)
        assert seconds_until(at(nodes), ALL - {FIRST}, "frozen HAProxy out of gdnsd") <= GOAL_SECONDS
        nodes[0].send("haproxy", signal.SIGCONT)
        seconds_until(at(nodes), ALL, "back in gdnsd")
        names.address(nodes[1], "delete", FURTHER)
        assert seconds_until(at(nodes), ALL - {FURTHER}, "further address out of gdnsd") <= GOAL_SECONDS
        link(nodes[0], "cut")
        assert seconds_until(at(nodes[1:]), set(GATEWAYS[1:]), "unmoved address out of gdnsd") <= GOAL_SECONDS
        link(nodes[0], "joined")
        names.address(nodes[1], "add", FURTHER)
        seconds_until(at(nodes), ALL)

    def test_returns_all_addresses_when_all_are_dead(self, nodes: list[Node]) -> None:
        for node in nodes[:2]:
            node.kill("haproxy")
        seconds_until(at(nodes), {GATEWAYS[2]})
        nodes[2].kill("haproxy")
        seconds_until(at(nodes), ALL)
        assert set(nodes[0].agent("dns", "status")["dead"]) == ALL
        for node in nodes:
            node.start_proxy()
        until(lambda: all(node.agent("dns", "status")["dead"] == [] for node in nodes))
        seconds_until(at(nodes), ALL)

    def test_reload_adds_names(self, nodes: list[Node]) -> None:
        nodes[0].configure("dns", **{**ON, "dns_names": [names.WWW, f"new.{ZONE}"]})
        nodes[0].run("gdnsdctl", "replace").check_returncode()
        assert names.addresses(nodes[0].address, f"new.{ZONE}") == ALL

    def test_every_gdnsd_serves_the_wildcard_challenge(self, nodes: list[Node]) -> None:
        first = nodes[0]
        # The CA queries a different node than the one that orders.
        test_acme.start_authority(first, f"{nodes[2].address}:53")
        by_dns = {"acme_dns_provider": "gdnsd", "acme_dns_resolvers": [nodes[2].address], "acme_dns_wait": False}
        test_acme.want([first], acme_domains=[f"*.{ZONE}", ZONE], **by_dns, **ON)
        began = time.monotonic()
        assert test_acme.renew(first) == [True] and test_acme.names(first) == {f"*.{ZONE}", ZONE}
        print(f"wildcard certificate after {time.monotonic() - began:.1f} s")

    def test_a_challenge_may_begin_with_a_hyphen_and_must_be_in_the_zone(self, nodes: list[Node]) -> None:
        proof, program = "-" + "a" * 42, "/usr/local/lib/trivet/dns-challenge"
        response = nodes[1].run(program, "present", f"_acme-challenge.www.{ZONE}.", proof).stdout
        assert json.loads(response) == {"nodes": [node.name for node in nodes]}
        assert proof in nodes[0].run("dig", "+short", f"@{FIRST}", "TXT", f"_acme-challenge.www.{ZONE}").stdout
        assert "CNAME" in nodes[1].run(program, "present", "_acme-challenge.shop.example.", proof).stdout


class TestProvider:
    @pytest.fixture(scope="class")
    @classmethod
    def nodes(cls, tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
        with names.watched(tmp_path_factory.mktemp("provider")) as cluster:
            names.start_provider(cluster[2])
            names.rewatch(cluster, **BY_UPDATE)
            seconds_until(at_provider, ALL)
            yield cluster

    def test_a_dead_address_is_gone_in_time(self, nodes: list[Node]) -> None:
        names.address(nodes[1], "delete", FURTHER)
        assert seconds_until(at_provider, set(GATEWAYS), "further address out of BIND") <= GOAL_SECONDS
        names.address(nodes[1], "add", FURTHER)
        seconds_until(at_provider, ALL)

    def test_another_node_takes_over_from_an_isolated_writer(self, nodes: list[Node]) -> None:
        link(nodes[0], "cut")
        seconds_until(at_provider, ALL - {FIRST}, "the dead writer's unmoved address out of BIND")
        assert writers(nodes) == [False, True, False]
        link(nodes[0], "joined")
        seconds_until(at_provider, ALL)
        until(lambda: writers(nodes) == [True, False, False])

    def test_isolated_node_does_not_update_the_provider(self, nodes: list[Node]) -> None:
        for node in nodes[:2]:
            link(node, "cut")
        stays(at_provider, ALL, 2 * LONG_ENOUGH_SECONDS)
        response = nodes[2].agent("dns", "status")
        assert (response["dead"], response["writes"]) == ([FURTHER], False)
        for node in nodes[:2]:
            link(node, "joined")
        stays(at_provider, ALL, 2 * LONG_ENOUGH_SECONDS)

    def test_hanging_server_is_reported_and_retried(self, nodes: list[Node]) -> None:
        nodes[2].send("named", signal.SIGSTOP)
        names.address(nodes[1], "delete", FURTHER)
        until(lambda: "timed out after" in nodes[0].agent("dns", "status")["failure"])
        names.address(nodes[1], "delete", GATEWAYS[1])
        nodes[2].send("named", signal.SIGCONT)
        seconds_until(at_provider, {FIRST, GATEWAYS[2]})
        until(lambda: not nodes[0].agent("dns", "status")["failure"])
        names.address(nodes[1], "add", FURTHER, GATEWAYS[1])
        seconds_until(at_provider, ALL)

    @pytest.mark.parametrize(
        ("wrong", "words"),
        [
            ({"dns_key_secret": "d3Jvbmcgc2VjcmV0"}, "dns_key_secret"),
            ({"dns_key_name": "stranger"}, "allow the key"),
            ({"dns_names": [names.WWW, f"alias.{ZONE}"]}, "is a CNAME"),
            ({"dns_update_port": 5301}, "nsupdate to"),
        ],
    )
    def test_rejected_update_is_explained_and_changes_nothing(
        self, nodes: list[Node], wrong: dict[str, object], words: str
    ) -> None:
        names.rewatch(nodes[:1], **{**BY_UPDATE, "dns_further_addresses": [], **wrong})
        until(lambda: nodes[0].agent("dns", "status").get("failure"))
        failure = nodes[0].agent("dns", "status")["failure"]
        print(failure)
        assert words in failure and at_provider() == [ALL]

    def test_a_command_gets_the_addresses(self, nodes: list[Node]) -> None:
        script = {"dns_command": 'test "$TOKEN" = 7\ncat >> /wanted', "dns_command_environment": {"TOKEN": 7}}
        names.rewatch(nodes, **ON, dns_publisher="command", **script)
        until(lambda: nodes[0].agent("dns", "status").get("written"))
        assert set(json.loads((nodes[0].root / "wanted").read_text())["addresses"]) == ALL
        assert [(node.root / "wanted").exists() for node in nodes] == [True, False, False]
