# SPDX-License-Identifier: GPL-3.0-or-later
"""A broker joins an existing cluster, and forms a new one only if no node has data."""

from __future__ import annotations

import json
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import pytest

from trivet.node.health.external import NoAnswer, NotRunning
from trivet.node.services.rabbitmq import broker, cluster, queries
from trivet.node.services.rabbitmq.broker import BrokerError
from trivet.node.services.rabbitmq.cluster import MARKER_FILE, Member, Report, broker_name, why_cannot_form
from trivet.node.services.rabbitmq.definitions import Definitions

NODES = ("node-1", "node-2", "node-3")
NOTHING = {name: Report(name, "none", up=False, members=()) for name in NODES}
GOOD = {"count": 0, "names": []}


def broker_status(*members: str, **other: Any) -> dict[str, Any]:
    """Build the status of a serving broker."""
    names = [broker_name(name) for name in members]
    queues = dict.fromkeys(("not_member", "stopped", "leaderless", "unsynchronised"), GOOD)
    return {"up": True, "members": names, "running": names, "maintenance": False, **queues, **other}


class Brokers:
    """Fake brokers with configurable responses, which record the operations that they receive."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.statuses: dict[str, dict[str, Any]] = {}
        self.member: dict[str, bool] = {}
        self.asked: list[tuple[str, str]] = []
        self.started: list[tuple[str, ...]] = []
        self.refusals: list[str] = []
        monkeypatch.setattr(cluster, "_systemctl", lambda *words: self.started.append(words))
        monkeypatch.setattr(
            broker.Broker, "evaluate", lambda asked, expression, seconds: self.answer(asked.node, expression)
        )

    def answer(self, node: str, expression: str) -> Any:
        if node not in self.statuses:
            raise NotRunning(f"{node} is not there")
        if expression == queries.STATUS:
            return self.statuses[node]
        if "filelib:is_file" in expression:
            return {"member": self.member.get(node, False), "members": self.statuses[node]["members"]}
        self.asked.append((node, expression))
        if "join_cluster" in expression and self.refusals:
            raise BrokerError(self.refusals.pop())
        return {}


@pytest.fixture
def brokers(monkeypatch: pytest.MonkeyPatch) -> Brokers:
    return Brokers(monkeypatch)


@pytest.fixture
def member(tmp_path: Path) -> Member:
    (tmp_path / broker_name("node-1")).mkdir()
    return Member("node-1", NODES[1:], tmp_path)


def save_members(member: Member, *nodes: str) -> None:
    """Write the cluster's members in RabbitMQ's on-disk format."""
    names = ",".join(f"'{broker_name(node)}'" for node in nodes)
    (member.directory / "cluster_nodes.config").write_text(f"{{[{names}],[{names}]}}.\n")


def test_forms_a_new_cluster_only_if_no_node_has_data() -> None:
    assert why_cannot_form(NODES, NOTHING) is None
    unfinished = replace(NOTHING["node-2"], data="unfinished")
    assert why_cannot_form(NODES, {**NOTHING, "node-2": unfinished}) is None


@pytest.mark.parametrize("up", [True, False])
def test_does_not_form_a_cluster_if_one_exists(up: bool) -> None:
    other = Report("node-3", "member", up, tuple(map(broker_name, NODES)))
    assert "node-3" in (why_cannot_form(NODES, {**NOTHING, "node-3": other}) or "")


def test_does_not_form_a_cluster_while_a_node_is_unreachable() -> None:
    reports = {name: report for name, report in NOTHING.items() if name != "node-2"}
    assert "node-2" in (why_cannot_form(NODES, reports) or "")


def test_rejects_an_invalid_report() -> None:
    with pytest.raises(ValueError, match="perhaps"):
        Report.from_dict({"node": "node-1", "data": "perhaps", "up": False, "members": []})


def test_detects_membership_from_the_marker_or_saved_peers(member: Member, brokers: Brokers) -> None:
    assert member.report().data == "none"
    save_members(member, "node-1")
    assert member.report().data == "unfinished"
    save_members(member, "node-1", "node-2")
    assert member.report() == Report("node-1", "member", False, (broker_name("node-1"), broker_name("node-2")))
    save_members(member, "node-1")
    (member.directory / MARKER_FILE).touch()
    assert member.report().data == "member"


def test_reconnects_until_the_broker_has_started(member: Member, monkeypatch: pytest.MonkeyPatch) -> None:
    states = [NoAnswer("systemctl did not end"), *["activating"] * 4, "active"]
    responses = [NotRunning("no such node"), [], BrokerError("node_not_running"), [broker_name("node-3")]]

    def take(results: list[Any]) -> Any:
        if isinstance(result := results.pop(0), Exception):
            raise result
        return result

    monkeypatch.setattr(cluster, "RECONNECT_INTERVAL_SECONDS", 0.0)
    monkeypatch.setattr(cluster, "unit_state", lambda *_unused: take(states))
    monkeypatch.setattr(broker.Broker, "evaluate", lambda *_unused: take(responses))
    assert list(member.reconnect_while_starting()) == [broker_name("node-3")]
    assert states == responses == []


def test_starts_a_member_without_waiting(member: Member, brokers: Brokers) -> None:
    save_members(member, *NODES)
    assert member.start() == "started"
    assert brokers.started == [("start", "--no-block", "rabbitmq-server")]
    assert brokers.asked == []


def test_does_not_start_without_data_until_a_peer_can_be_joined(member: Member, brokers: Brokers) -> None:
    brokers.statuses[broker_name("node-2")] = broker_status("node-2")
    assert member.start() == "nobody"
    assert brokers.started == []


def test_joins_an_existing_member(member: Member, brokers: Brokers) -> None:
    brokers.statuses[broker_name("node-1")] = broker_status("node-1")
    brokers.statuses[broker_name("node-3")] = broker_status("node-3")
    brokers.member[broker_name("node-3")] = True
    assert member.start() == "joined"
    words = [expression for node, expression in brokers.asked if node == broker_name("node-1")]
    assert ["rabbit:stop" in words[0], "'rabbit@node-3'" in words[1], "rabbit:start" in words[2]] == [True] * 3
    assert member.marked


def test_replacement_machine_takes_over_the_old_membership(member: Member, brokers: Brokers) -> None:
    brokers.statuses[broker_name("node-1")] = broker_status("node-1")
    brokers.statuses[broker_name("node-2")] = broker_status(*NODES)
    brokers.member[broker_name("node-2")] = True
    brokers.refusals = ['{inconsistent_cluster,"Node thinks it is clustered"}']
    assert member.start() == "joined"
    forgotten = [node for node, expression in brokers.asked if "forget_cluster_node" in expression]
    assert forgotten == [broker_name("node-2")]


def test_failed_join_leaves_no_marker(member: Member, brokers: Brokers) -> None:
    brokers.statuses[broker_name("node-1")] = broker_status("node-1")
    brokers.statuses[broker_name("node-2")] = broker_status("node-2")
    brokers.member[broker_name("node-2")] = True
    brokers.refusals = ["{badrpc,nodedown}"]
    with pytest.raises(BrokerError):
        member.start()
    assert not member.marked


def test_refuses_to_choose_between_two_clusters(member: Member, brokers: Brokers) -> None:
    for node in NODES[1:]:
        brokers.statuses[broker_name(node)] = broker_status(node)
        brokers.member[broker_name(node)] = True
    with pytest.raises(BrokerError, match="different clusters"):
        member.start()


def test_member_with_data_does_not_form_a_cluster(member: Member, brokers: Brokers) -> None:
    save_members(member, *NODES)
    with pytest.raises(BrokerError, match="already has cluster data"):
        member.form()


@pytest.mark.parametrize(
    ("said", "missing"),
    [
        (broker_status(*NODES), None),
        (broker_status(*NODES, up=False), "it is waiting for its cluster"),
        (broker_status(*NODES, not_member={"count": 2, "names": []}), "it has no replica of 2 queues"),
        (broker_status(*NODES, stopped={"count": 1, "names": []}), "its replicas of 1 queues are not running"),
        (broker_status(*NODES, stopped={"count": 1, "names": []}, maintenance=True), None),
    ],
)
def test_reports_why_the_broker_is_not_ready(
    member: Member, brokers: Brokers, said: dict[str, Any], missing: str | None
) -> None:
    brokers.statuses[broker_name("node-1")] = said
    assert member.not_ready_reason() == "it is not a cluster member"
    (member.directory / MARKER_FILE).touch()
    assert member.not_ready_reason() == missing


def test_no_queue_depends_on_a_broker_in_maintenance(member: Member, brokers: Brokers) -> None:
    brokers.statuses[broker_name("node-1")] = broker_status(*NODES, maintenance=True)
    assert member.critical_queues() == []


@pytest.fixture
def erl_call(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A fake erl_call, which saves its input next to itself."""
    program = tmp_path / "erl_call"
    monkeypatch.setattr(broker, "PROGRAM", str(program))
    return program


def write_script(program: Path, script: str) -> None:
    program.write_text(f'#!/bin/sh\necho "$@" > {program}.words\ncat > {program}.text\n{script}\n')
    program.chmod(0o755)


def test_passes_the_expression_on_standard_input(erl_call: Path) -> None:
    write_script(erl_call, """printf '{"said": [1]}'""")
    assert broker.Broker("rabbit@node-1").evaluate("[1]", 5) == [1]
    assert "-sname rabbit@node-1" in Path(f"{erl_call}.words").read_text()
    assert "[1]" in Path(f"{erl_call}.text").read_text()
    assert broker.Broker("rabbit@node-1.example").evaluate("[1]", 5) == [1]
    assert "-name rabbit@node-1.example" in Path(f"{erl_call}.words").read_text()


@pytest.mark.parametrize(
    ("script", "problem"),
    [
        ("""printf '{"refused": "no"}'""", BrokerError),
        ("""printf '{"failed": "error: badarg"}'""", BrokerError),
        ("printf nonsense", NoAnswer),
        ("echo 'failed to connect to node' >&2; exit 1", NotRunning),
        ("sleep 20", NoAnswer),
    ],
)
def test_maps_erl_call_failures_to_exceptions(erl_call: Path, script: str, problem: type[Exception]) -> None:
    write_script(erl_call, script)
    with pytest.raises(problem):
        broker.Broker("rabbit@node-1").evaluate("ok", 0.5)


def test_text_cannot_escape_an_erlang_term() -> None:
    assert broker.binary('a"é') == "<<97,34,195,169>>"
    with pytest.raises(ValueError, match="not a valid Erlang node name"):
        broker.atom("rabbit@x', halt()")


def test_password_is_not_interpreted_as_code() -> None:
    wanted = Definitions("c", "shop", "shop", '">>), halt(), <<"', "classic_mirrored")
    said = wanted._expression()
    assert "halt" not in said
    assert "Kind = undefined" in said and "Mirrored = true" in said
    assert "Kind = <<113,117,111,114,117,109>>" in replace(wanted, queue_type="quorum")._expression()


def test_reports_round_trip_through_json() -> None:
    report = Report("node-1", "member", True, ("rabbit@node-1",))
    assert Report.from_dict(json.loads(json.dumps(asdict(report)))) == report
