# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup findings and alerts, and which node is eligible to create a backup."""

from __future__ import annotations

import argparse
import dataclasses
import time
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from trivet.node.health.config import Member, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.health.facts import Drain, HostFacts, LeaseMode, Vote
from trivet.node.services.backup import binary_logs, command
from trivet.node.services.backup.collect import collect, parse
from trivet.node.services.backup.eligibility import WRITER, reason_from_facts
from trivet.node.services.backup.facts import BackupFacts
from trivet.node.services.backup.rules import backup_problems, running_backup
from trivet.node.services.backup.shared_state import LAST, SHIPPED
from trivet.node.services.database.facts import DatabaseFacts
from trivet.node.services.proxy.facts import WRITER_BACKEND, ProxiesFacts, ProxyServer
from trivet.node.specs.files import MOUNT
from trivet.node.specs.registry import terms_of

NOW = 1_800_000_000.0
HOUR = 3600.0
GOOD = BackupFacts(
    hours=6, proof_hours=24, last="b", last_began=NOW - HOUR, proven="b", proven_began=NOW - HOUR, log_at=NOW - 30
)
MEMBERS = tuple(Member(f"n{number}", number, f"10.0.0.{number}") for number in (1, 2, 3))
NODE = NodeConfig("production", "n2", 2, "10.0.0.2", "eth0", MEMBERS)
SYNCED = DatabaseFacts(wsrep=True, cluster_status="Primary", state="Synced", ready=True)


def writer(name: str) -> ProxiesFacts:
    server = ProxyServer(backend=WRITER_BACKEND, server=name, server_id=1, status="UP")
    return ProxiesFacts(servers=(server,), sticky_writer=name)


@pytest.mark.parametrize(
    ("changed", "problems"),
    [
        ({}, []),
        ({"last_began": None, "proven_began": None}, ["none"]),
        ({"failed_at": NOW - 60, "failure": "the store is full"}, ["failed"]),
        ({"last_began": NOW - 9 * HOUR}, ["late"]),
        ({"proven_began": NOW - 25 * HOUR}, ["unproven"]),
        ({"proven_began": None}, ["new"]),
        ({"proven_began": None, "first_began": NOW - 25 * HOUR}, ["unproven"]),
        ({"running_on": "n2", "running_since": NOW - 600, "running_at": NOW - 300}, ["broken off"]),
        ({"running_on": "n2", "running_since": NOW - 600, "running_at": NOW - 9}, []),
        ({"unproven": "b", "problems": ("shop.orders: 2 instead of 3 rows",)}, ["damaged"]),
        ({"unread": 1, "lacks": ("/srv/shared/a: Input/output error",)}, ["incomplete"]),
        ({"unreplicated": ("shop.search",)}, ["unreplicated"]),
        ({"log_at": NOW - 20 * 60}, ["log"]),
        ({"last_began": None, "failed_at": NOW}, ["failed"]),
    ],
)
def test_reports_each_problem_with_a_next_command(changed: Any, problems: Any) -> None:
    found = list(backup_problems(dataclasses.replace(GOOD, **changed), NOW))
    assert [item.problem for item in found] == problems
    assert all("{environment}" in item.command for item in found)


def test_reports_a_running_backup() -> None:
    running = dataclasses.replace(GOOD, running_on="n2", running_since=NOW - 600, running_at=NOW - 9, running_step="x")
    assert [item.reason for item in running_backup(running, NOW)] == ["n2 started a backup 10 minutes ago: x"]
    assert list(running_backup(GOOD, NOW)) == []


def test_parses_state_files_into_facts() -> None:
    facts = parse(6, 24, "", {"id": "a", "began": 1.0}, {}, {"id": "a", "began": 1.0}, {}, {"at": 2.0}, {})
    assert (facts.last, facts.proven_began, facts.log_at, facts.failed_at) == ("a", 1.0, 2.0, None)


@pytest.mark.parametrize(
    ("machine", "member", "proxies", "why"),
    [
        (HostFacts(), SYNCED, writer("n1"), None),
        (HostFacts(), SYNCED, writer("n2"), "has the database writer"),
        (HostFacts(drains={"all": Drain(owner="anna")}), SYNCED, writer("n1"), "is drained by anna"),
        (
            HostFacts(vote=Vote(owner="anna", purpose="upscale", mode=LeaseMode.HANDS_OFF)),
            SYNCED,
            writer("n1"),
            "anna holds the lease for: upscale",
        ),
        (HostFacts(vote=Vote(owner="anna", purpose="x", mode=LeaseMode.NO_CHANGE)), SYNCED, writer("n1"), None),
        (HostFacts(), DatabaseFacts(error="hangs"), writer("n1"), "has a database that is not responding: hangs"),
        (
            HostFacts(),
            DatabaseFacts(cluster_status="Primary", state="Joined"),
            writer("n1"),
            "has a database in state Joined",
        ),
    ],
)
def test_only_an_eligible_node_creates_a_backup(machine: Any, member: Any, proxies: Any, why: Any) -> None:
    assert reason_from_facts(NODE, machine, member, proxies) == why


CHANGE = HostFacts(vote=Vote(owner="anna", purpose="upscale", mode=LeaseMode.HANDS_OFF))


def test_uploads_binary_logs_during_a_change() -> None:
    assert reason_from_facts(NODE, CHANGE, SYNCED, writer("n1"), during_changes=True) is None
    drained = dataclasses.replace(CHANGE, drains={"all": Drain(owner="anna")})
    assert reason_from_facts(NODE, drained, SYNCED, writer("n1"), during_changes=True) == "is drained by anna"


def test_other_reasons_take_precedence_over_the_writer() -> None:
    """An overdue backup may run on the writer's node, but never during a change."""
    assert reason_from_facts(NODE, CHANGE, SYNCED, writer("n2")) == "anna holds the lease for: upscale"


@pytest.mark.parametrize(
    ("why", "silent_seconds", "gap", "sent"),
    [
        (None, 30, False, True),
        (WRITER, 30, False, False),
        (WRITER, 30, True, True),
        (WRITER, 200, False, True),
        ("is drained by anna", 200, True, False),
    ],
)
def test_writer_uploads_its_logs_when_no_other_node_does(
    monkeypatch: pytest.MonkeyPatch, why: str | None, silent_seconds: float, gap: bool, sent: bool
) -> None:
    notes = {LAST: {"id": "a"}, SHIPPED: {"at": time.time() - silent_seconds}}
    fake = SimpleNamespace(read=notes.get, has_log_gap=lambda: gap, try_lock=lambda _what: nullcontext(True))
    monkeypatch.setattr(command, "BackupState", lambda _node: fake)
    monkeypatch.setattr(command, "load", lambda: None)
    monkeypatch.setattr(command, "Repository", lambda _settings: SimpleNamespace(remove_stale_prune_lock=lambda: None))
    monkeypatch.setattr(command, "ineligibility_reason", lambda _node, during_changes: why)
    monkeypatch.setattr(NodeConfig, "from_mapping", lambda _config: NODE)
    monkeypatch.setattr(binary_logs, "ship", lambda *_words: {"sent": True})
    assert command.run_log(argparse.Namespace(), {}) == ({"sent": True} if sent else {"why": why})


def test_single_node_is_eligible() -> None:
    alone = NodeConfig("staging", "n1", 1, "10.0.0.1", "eth0", MEMBERS[:1])
    assert reason_from_facts(alone, HostFacts(), SYNCED, writer("n1")) is None


def test_unavailable_volume_yields_no_backup_facts(tmp_path: Path) -> None:
    node = dataclasses.replace(NODE, terms=terms_of({MOUNT.name: str(tmp_path)}))
    with pytest.raises(NoAnswer, match="is not mounted"):
        collect(node, Deadline(10))
