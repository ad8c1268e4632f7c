# SPDX-License-Identifier: GPL-3.0-or-later
"""DNS failover: address selection, writer election, publishing, health rules and repair."""

from __future__ import annotations

import json
import socket
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.agent_views import healthy, view, with_services
from trivet.node.common.errors import AgentError
from trivet.node.common.symptom import RepairAction, View
from trivet.node.health.cluster import Cluster
from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.health.facts import ServiceFacts
from trivet.node.health.findings import State
from trivet.node.services.dns import publish, wire
from trivet.node.services.dns.address_selection import DEAD_SECONDS, AddressSelector
from trivet.node.services.dns.challenges import challenge_name
from trivet.node.services.dns.facts import DnsFacts
from trivet.node.services.dns.probes import interface_addresses
from trivet.node.services.dns.repair import symptoms
from trivet.node.services.dns.rules import findings
from trivet.node.services.dns.settings import Settings
from trivet.node.specs.registry import terms_of

NODES, GATEWAYS = ("n1", "n2", "n3"), ("g1", "g2", "g3")
ALL = (*GATEWAYS, "far")
STEP = 0.25


class Simulation:
    """Three address selectors that exchange reports, with a simulated clock."""

    def __init__(self) -> None:
        self.selectors = {node: AddressSelector(node, NODES, GATEWAYS, ["far"]) for node in NODES}
        self.finds = {node: {gateway, "far"} for node, gateway in zip(NODES, GATEWAYS, strict=True)}
        self.cut: list[set[str]] = []
        self.now = 1000.0
        self.said: dict[str, DnsFacts] = {}
        self.run(5)

    def run(self, seconds: float) -> set[tuple[str, ...]]:
        """Advance the clock and return every address set that a node chose. There must never be two writers."""
        given = set()
        for _ in range(round(seconds / STEP)):
            self.now += STEP
            for node, selector in self.selectors.items():
                for address in self.finds[node]:
                    selector.record_response(address, self.now)
                for other, report in self.said.items():
                    if other != node and {node, other} not in self.cut:
                        selector.record_report(other, report, self.now - STEP)
            self.said = {node: selector.decide(self.now) for node, selector in self.selectors.items()}
            given |= {report.answers for report in self.said.values()}
            assert len(self.writers) <= 1
        return given

    @property
    def writers(self) -> list[str]:
        return [node for node, report in self.said.items() if report.writes]


def test_removes_a_dead_address_after_a_delay_and_restores_it_when_stable() -> None:
    world = Simulation()
    world.finds["n2"].remove("g2")
    assert world.run(DEAD_SECONDS - STEP) == {ALL}
    assert world.run(20) == {("g1", "g3", "far")}, "relayed reports must not keep it alive"
    world.selectors["n2"].record_response("g2", world.now)
    assert world.run(10) == {("g1", "g3", "far")}
    world.finds["n2"].add("g2")
    world.run(3)
    assert world.run(1) == {ALL}


def test_keeps_a_moving_address_and_elects_the_next_writer() -> None:
    world = Simulation()
    assert world.writers == ["n1"]
    world.cut = [{"n1", "n2"}, {"n1", "n3"}]
    assert world.run(2.5) == {ALL}
    world.finds["n3"].add("g1")
    assert world.run(10) == {ALL} and world.writers == ["n2"]
    assert not world.said["n1"].has_majority and world.said["n1"].unheard == ("n2", "n3")
    world.cut = []
    assert world.run(10) == {ALL} and world.writers == ["n1"]


@pytest.mark.parametrize(
    ("cut", "writers"),
    [
        ([{"n1", "n2"}], ["n1"]),
        ([{"n1", "n3"}], ["n1"]),
        ([{"n1", "n2"}, {"n1", "n3"}, {"n2", "n3"}], []),
    ],
)
def test_partitions_between_nodes_remove_no_address(cut: list[set[str]], writers: list[str]) -> None:
    world = Simulation()
    world.cut = cut
    assert world.run(20) == {ALL} and world.writers == writers


def test_one_observer_keeps_an_address_and_the_set_is_never_empty() -> None:
    world = Simulation()
    world.finds = {"n1": set(), "n2": set(), "n3": {"far"}}
    assert world.run(10) == {ALL, ("far",)}
    world.finds["n3"] = set()
    world.run(5)
    assert {(report.answers, report.dead) for report in world.said.values()} == {(ALL, ALL)}


def test_started_or_resumed_watcher_waits_before_deciding() -> None:
    assert AddressSelector("n1", ["n1"], GATEWAYS, []).decide(0.0) == DnsFacts(follows="n1")
    world = Simulation()
    woken = world.selectors["n1"].decide(world.now + 60)
    assert woken.answers == ALL and not woken.writes


def test_uncertainty_does_not_restore_a_dead_address() -> None:
    world = Simulation()
    world.finds["n2"].remove("g2")
    world.run(5)
    world.cut = [{"n1", "n2"}, {"n1", "n3"}]
    world.run(10)
    assert world.said["n1"].answers == ("g1", "g3", "far")


def test_does_not_publish_decisions_made_in_isolation() -> None:
    world = Simulation()
    world.cut, world.finds["n1"] = [{"n1", "n2"}, {"n1", "n3"}], {"g1"}
    world.run(10)
    assert world.said["n1"].dead == ("far",)
    world.cut = []
    while world.writers != ["n1"]:
        world.run(STEP)
    assert world.said["n1"].answers == ALL


def test_provider_updates_back_off_but_changes_are_immediate() -> None:
    pace = publish.PublishSchedule()

    def attempts(failure: str, seconds: range) -> list[int]:
        made = []
        for now in seconds:
            if pace.is_due(("a",), now):
                pace.record_attempt(("a",), failure, now)
                made.append(now)
        return made

    assert attempts("no", range(200)) == [0, 2, 6, 14, 30, 62, 122, 182]
    assert pace.is_due(("b",), 200) and not pace.is_due((), 1000)
    assert attempts("", range(200, 1500)) == [242, 277, 877, 1477] and not pace.failure


def publish_with_command(script: str) -> None:
    given = Settings(
        publisher="command", zone="z.example", names=["z.example"], ttl_seconds=30, moving=["a"], fixed=["b"], secret=""
    )
    publish.publish(replace(given, command=script, command_environment={"TOKEN": "very secret"}), ["b"])


def test_command_receives_the_desired_records(tmp_path: Path) -> None:
    publish_with_command(f"cat > {tmp_path}/wanted")
    wanted = {"zone": "z.example", "names": ["z.example"], "ttl_seconds": 30, "addresses": ["b"], "left_out": ["a"]}
    assert json.loads((tmp_path / "wanted").read_text()) == wanted


@pytest.mark.parametrize(
    ("script", "told"),
    [
        ('echo first; echo "no $TOKEN here" >&2; exit 3', "dns_command: no … here$"),
        ("false\ntrue", "failed without output"),
        (r"printf '\377'; exit 1", "\ufffd"),
        ("head -c 1000000 /dev/zero | tr '\\0' x; exit 1", ": x{300}$"),
    ],
)
def test_command_error_omits_secrets(script: str, told: str) -> None:
    with pytest.raises(AgentError, match=told):
        publish_with_command(script)


def test_timed_out_command_cannot_publish_later(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(publish, "COMMAND_SECONDS", 0.1)
    with pytest.raises(AgentError, match="timed out after"):
        publish_with_command(f"(until test -e {tmp_path}/go; do sleep 0.02; done; touch {tmp_path}/late) & wait")
    (tmp_path / "go").touch()
    time.sleep(0.2)
    assert not (tmp_path / "late").exists()


REPORT = DnsFacts(answers=("a",), seen={"a": 0.5}, challenges={"proof": "name"})


def query_fake_watcher(answer: Callable[[bytes], bytes]) -> DnsFacts:
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            with listener.accept()[0] as connection:
                connection.sendall(answer(connection.recv(wire.NONCE_BYTES)))

        threading.Thread(target=serve, daemon=True).start()
        return wire.query_watcher("127.0.0.1", "ours", Deadline(10), listener.getsockname()[1])


def test_accepts_only_a_fresh_report_signed_by_this_environment() -> None:
    assert query_fake_watcher(lambda question: wire.sign_report(REPORT, question, "ours")) == REPORT
    wrong: list[Callable[[bytes], bytes]] = [
        lambda question: wire.sign_report(REPORT, question, "theirs"),
        lambda question: wire.sign_report(REPORT, question, "ours")[:-1],
        lambda _question: wire.sign_report(REPORT, b"an earlier one", "ours"),
        lambda _question: b"",
    ]
    for answer in wrong:
        with pytest.raises(NoAnswer, match="is not signed"):
            query_fake_watcher(answer)


def test_lists_the_addresses_of_an_interface() -> None:
    assert "127.0.0.1" in interface_addresses("lo")


def test_challenge_must_be_in_the_zone() -> None:
    assert challenge_name("_acme-challenge.WWW.z.example.", "-" * 43, "z.example") == "www.z.example"
    for record in (
        "_acme-challenge.xz.example.",
        "z.example.",
        "_acme-challenge.z-example",
        "_acme-challenge.-o.z.example",
    ):
        with pytest.raises(AgentError, match="CNAME"):
            challenge_name(record, "a" * 43, "z.example")
    with pytest.raises(AgentError, match="not a valid ACME challenge token"):
        challenge_name("_acme-challenge.z.example", "../" + "a" * 40, "z.example")


@pytest.mark.parametrize(
    ("facts", "state", "words", "count"),
    [
        (DnsFacts(error="refuses", down=True), State.BROKEN, "trivet-dns is not running", 3),
        (DnsFacts(server=ServiceFacts(error="refuses", down=True)), State.BROKEN, "gdnsd is not running", 3),
        (DnsFacts(failure="REFUSED"), State.HEALTHY, "REFUSED", 3),
        (
            DnsFacts(has_majority=False, unheard=("n4",), dead=("a",)),
            State.HEALTHY,
            "cannot reach the watcher on n4",
            3,
        ),
        (DnsFacts(answers=("b",), dead=("a",)), State.HEALTHY, "they are not responding: a", 1),
        (DnsFacts(answers=("a",), dead=("a",)), State.HEALTHY, "no address is responding", 1),
        (DnsFacts(answers=("a",)), State.HEALTHY, "", 0),
    ],
)
def test_only_a_stopped_daemon_blocks_changes(facts: DnsFacts, state: State, words: str, count: int) -> None:
    nodes = {name: with_services(node, facts) for name, node in healthy().items()}
    expected = DesiredState("test", tuple(ExpectedNode(name, node.address) for name, node in nodes.items()))
    found = list(findings(Cluster(expected, nodes)))
    assert len(found) == count
    assert all(item.state is state and words in item.reason and item.next_command for item in found)


def seen(facts: DnsFacts, units: dict[str, str], **settings: object) -> View:
    look = view(healthy(), "n1")
    own = with_services(replace(look.own, host=replace(look.own.host, units=units)), facts)
    return replace(look, own=own, config=replace(look.config, terms=terms_of(settings)))


def test_healer_repairs_only_enabled_units() -> None:
    facts, units = DnsFacts(error="timed out"), {"trivet-dns": "active", "gdnsd": "failed"}
    kill, start = RepairAction("kill", ("trivet-dns",)), RepairAction("start", ("gdnsd",))
    assert list(symptoms(seen(facts, units))) == []
    assert [item.remedy for item in symptoms(seen(facts, units, dns_enabled=True))] == [start, kill]
    assert [item.remedy for item in symptoms(seen(facts, units, dns_enabled=True, dns_publisher="command"))] == [kill]


def test_provider_errors_and_dead_addresses_alert() -> None:
    found = symptoms(seen(DnsFacts(failure="REFUSED", answers=("b",), dead=("a",)), {}, dns_enabled=True))
    assert [(item.remedy, item.cluster_wide) for item in found] == [(None, False), (None, True)]
