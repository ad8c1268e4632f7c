# SPDX-License-Identifier: GPL-3.0-or-later
"""Restart loops: collecting them from systemd and the journal, detecting them, and reporting them."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from tests.unit.health.clusters import NOW, change, expectation, healthy
from trivet.node.health.external import Deadline, NoAnswer, Output
from trivet.node.health.facts import HostFacts
from trivet.node.health.findings import State
from trivet.node.health.flaps import flapping
from trivet.node.services.host import restarts
from trivet.node.specs.registry import SPECS
from trivet.node.specs.service_spec import SettingValues
from trivet.node.status.assess import assess

UNITS = [
    (contract.service, unit.name if isinstance(unit.name, str) else unit.name.default)
    for contract in SPECS
    for unit in contract.units
]
SHOWN = """\
Id=redis-cache.service
NRestarts=12
InactiveExitTimestampMonotonic=995000000

Id=nginx.service
NRestarts=12
InactiveExitTimestampMonotonic=700000000

Id=haproxy.service
NRestarts=0
InactiveExitTimestampMonotonic=999000000
"""


def entry(unit: str, moment: float) -> str:
    return json.dumps({"UNIT": unit, "__REALTIME_TIMESTAMP": str(int(moment * 1e6)), "__CURSOR": "s=1"})


def host(state: str, *ages: float) -> HostFacts:
    moments = tuple(NOW - age for age in ages)
    return HostFacts(clock=NOW, units={"redis-cache": state}, falls={"redis-cache": moments} if ages else {})


def test_selects_only_recently_restarted_units() -> None:
    assert restarts.recently_restarted(SHOWN, 1000.0) == ["redis-cache.service"]


def test_parses_restart_times_by_unit() -> None:
    names = restarts.full_names(["redis-cache", "php-fpm"], {"php8.2-fpm.service": "active", "cron.service": "active"})
    assert names == {"redis-cache.service": "redis-cache", "php8.2-fpm.service": "php-fpm"}
    lines = "\n".join(
        [entry("redis-cache.service", 20.5), "torn", entry("php8.2-fpm.service", 3), entry("redis-cache.service", 12)]
    )
    assert restarts.parse_restart_times(names, lines) == {"redis-cache": (12.0, 20.5), "php-fpm": (3.0,)}


def test_reads_the_journal_only_after_restarts(monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[str] = []

    def run(arguments: list[str], _deadline: Deadline) -> Output:
        asked.append(arguments[0])
        return Output(0, SHOWN if "redis-cache.service" in arguments else "", "")

    monkeypatch.setattr(restarts, "run", run)
    monkeypatch.setattr(restarts, "monotonic", lambda: 1000.0)
    assert restarts.collect(["nginx"], {}, 4.0) == {}
    assert asked == ["systemctl"]
    restarts.collect(["redis-cache"], {}, 4.0)
    assert asked == ["systemctl", "systemctl", "journalctl"]


def test_systemd_failure_returns_no_restarts(monkeypatch: pytest.MonkeyPatch) -> None:
    def run(_arguments: list[str], _deadline: Deadline) -> Output:
        raise NoAnswer("systemctl did not end in 3.0 s")

    monkeypatch.setattr(restarts, "run", run)
    assert restarts.collect(["nginx"], {}, 4.0) == {}


def test_runs_no_command_when_no_time_is_left() -> None:
    assert restarts.collect(["nginx"], {}, 0.2) == {}


@pytest.mark.parametrize(
    ("state", "ages", "words"),
    [
        ("activating", (23, 15, 7), "keeps crashing: 3 starts in 23 s"),
        # A service that needs most of a minute to fail.
        ("activating", (52, 1), "keeps crashing: 2 starts in 52 s"),
        # Briefly active between two crashes.
        ("active", (23, 15, 7), "keeps crashing: 3 starts in 23 s"),
        ("active", (90, 60, 30), "keeps crashing: 3 starts in 90 s"),
    ],
)
def test_repeated_restarts_are_flapping(state: str, ages: tuple[float, ...], words: str) -> None:
    assert {unit: str(flap) for unit, flap in flapping(host(state, *ages)).items()} == {"redis-cache": words}


@pytest.mark.parametrize(
    ("state", "ages"),
    [
        ("active", ()),
        ("active", (5,)),
        ("active", (5, 3)),
        ("activating", (5,)),
        # It has run for longer than its time between crashes.
        ("active", (60, 50, 40, 30)),
        ("active", (175, 120, 65)),
        # Reported as down instead.
        ("failed", (15, 10, 5)),
        ("inactive", (15, 10, 5)),
        # Long ago.
        ("activating", (1000, 900, 800)),
    ],
)
def test_recovered_unit_is_not_flapping(state: str, ages: tuple[float, ...]) -> None:
    assert flapping(host(state, *ages)) == {}


@pytest.mark.parametrize(("service", "unit"), UNITS)
def test_health_report_names_every_flapping_unit(service: str, unit: str) -> None:
    fallen = change(healthy(), "node-2.host.falls", {unit: (NOW - 40.0, NOW - 20.0, NOW - 2.0)})
    fallen = change(fallen, f"node-2.host.units.{unit}", "activating")
    verdict = assess(expectation(terms=SettingValues({f"{service}_enabled": True})), fallen)
    [finding] = [item for item in verdict.problems if "keeps crashing" in item.reason]
    assert (finding.service, finding.node, finding.state) == (service, "node-2", State.BROKEN)
    assert finding.reason == f"{unit} keeps crashing: 3 starts in 41 s"
    assert (finding.next_command or "").startswith("ssh 10.0.0.12 journalctl -u ")


def test_facts_of_an_older_agent_have_no_restarts() -> None:
    assert flapping(replace(HostFacts(error="invalid facts"), clock=NOW)) == {}
