# SPDX-License-Identifier: GPL-3.0-or-later
"""The scenario catalogue is complete, and each scenario acts on the lab as intended."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.unit.chaos.fake_lab import NODES, FakeClock, FakeInjector
from trivet.chaos.faults import FAULTS
from trivet.chaos.faults.files import SPLIT_BRAIN_SCRIPT
from trivet.chaos.scenario import Scenario, Targets, Where
from trivet.chaos.scenario_run import select_targets
from trivet.chaos.scenarios import catalogue, select_scenarios
from trivet.chaos.scenarios.network import rules_between, ruleset
from trivet.errors import ChaosHalted, InputError
from trivet.node.specs.application import INSTANCES

SERVICES = [
    "nginx",
    "php-fpm",
    "varnish",
    "purge-relay",
    "haproxy",
    "keepalived",
    "gdnsd",
    "dns-watcher",
    "mariadb-reader",
    "mariadb-writer",
    "redis-cache",
    "redis-session",
    "sentinel",
    "search",
    "rabbitmq",
    "glusterd",
    "brick",
    "mount",
    "agent",
]
KINDS = ("kill", "freeze", "stop", "disable")
OTHERS = [
    "power-off-quiet",
    "power-off-writer",
    "power-off-session-primary",
    "power-off-all",
    "galera-all-stopped",
    "galera-all-killed",
    "galera-member-missing",
    "partition-1-2",
    "partition-1-1-1",
    "loss",
    "latency",
    "stop-older-brick",
    "disk-full-reader",
    "disk-full-writer",
    "memory-exhausted",
    "clock-off",
    "galera-state-corrupted",
    "galera-stale-transfer",
    "redis-cache-two-primaries",
    "redis-session-two-primaries",
    "redis-session-damaged",
    "files-split-brain",
]
UNITS = {
    "nginx": "nginx",
    "haproxy": "haproxy",
    "keepalived": "gateway",
    "redis-cache": "redis",
    "trivet-shared": "files",
    "trivet-agent": "agent",
    "mariadb": "database",
}


def targets_for(scenario: Scenario) -> Targets:
    return Targets(NODES, ()) if scenario.where is Where.ALL else Targets(NODES[1:2], (NODES[0], NODES[2]))


def by_name(name: str) -> Scenario:
    (scenario,) = select_scenarios([name])
    return scenario


def test_the_catalogue_is_complete() -> None:
    names = [scenario.name for scenario in catalogue()]
    assert sorted(names) == sorted([f"{kind}-{service}" for kind in KINDS for service in SERVICES] + OTHERS)


@pytest.mark.parametrize("scenario", catalogue(), ids=lambda scenario: scenario.name)
def test_scenario_has_timeouts_an_idempotent_undo_and_the_right_group(scenario: Scenario) -> None:
    ground = FakeInjector(FakeClock())
    assert 0 <= scenario.lasts <= 60 and 0 < scenario.limit <= 300
    assert scenario.sentence and str(scenario.goal).startswith("0 orders lost")
    told_by_services = {"services", "data"}
    places = {f"trivet.chaos.scenarios.{scenario.group}"}
    if scenario.group in told_by_services:
        places |= {"trivet.chaos.faults.kinds", *(f"trivet.chaos.faults.{service}" for service in FAULTS)}
    assert scenario.inject.__module__ in places
    scenario.inject(ground, targets_for(scenario))
    acted = list(ground.done)
    assert acted or scenario.obstacle(ground)
    if scenario.undo is not None:
        for _ in range(2):
            scenario.undo(ground, targets_for(scenario))
        assert len(ground.done) > len(acted)
        assert scenario.lasts > 0 or scenario.obstacle(ground)
    if scenario.mend is not None:
        scenario.mend(ground, targets_for(scenario))
    # A scenario that fails closed needs a manual repair action, or the suite would halt there.
    assert scenario.mend is not None or not scenario.human


@pytest.mark.parametrize("scenario", catalogue(), ids=lambda scenario: scenario.name)
def test_node_commands_are_valid_shell_scripts(scenario: Scenario) -> None:
    ground = FakeInjector(FakeClock())
    for act in (scenario.inject, scenario.undo, scenario.mend):
        if act is not None:
            act(ground, targets_for(scenario))
    for line in ground.done:
        node, _, script = line.partition(": ")
        if node in NODES:
            subprocess.run(["sh", "-n", "-c", script], check=True, timeout=10)


def test_only_fail_closed_scenarios_expect_an_operator() -> None:
    assert [scenario.name for scenario in catalogue() if scenario.human] == [
        "galera-member-missing",
        "files-split-brain",
    ]


def test_scenario_goals() -> None:
    for service in ("nginx", "php-fpm", "search", "mariadb-reader"):
        assert by_name(f"kill-{service}").goal.failed == 0
    assert by_name("kill-mariadb-writer").goal.gap == 1
    assert by_name("kill-redis-session").goal.gap == 3
    assert by_name("power-off-writer").goal.other_gap == by_name("power-off-writer").goal.home_gap == 3
    assert by_name("power-off-all").goal.orders_again == 90
    assert str(by_name("power-off-all").goal).endswith("last failed request ≤ 240 s, ideally ≤ 45 s")


def test_targeted_units_are_installed_by_roles() -> None:
    roles = Path(__file__).parents[3] / "roles"
    ground = FakeInjector(FakeClock())
    for scenario in select_scenarios(["kill-*"]):
        scenario.inject(ground, targets_for(scenario))
    for unit, role in UNITS.items():
        assert any(f"'{unit}.service'" in line for line in ground.done), unit
        texts = (path.read_text(encoding="utf-8") for path in (roles / role).rglob("*.yml"))
        assert any(unit in text for text in texts), unit


@pytest.mark.parametrize(
    ("instance", "unit"), [(None, "php8.4-fpm.service"), ("store-1a-2b", "trivet-app@store-1a-2b.service")]
)
def test_php_faults_target_the_unit_that_serves(tmp_path: Path, instance: str | None, unit: str) -> None:
    if instance:
        (tmp_path / "current").symlink_to(instance)
    ground = FakeInjector(FakeClock())
    by_name("stop-php-fpm").inject(ground, Targets(("lab-1",), ()))
    script = ground.done[0].partition(": ")[2].replace(str(INSTANCES.default), str(tmp_path))
    systemctl = 'systemctl() { case $1 in list-unit-files) echo php8.4-fpm.service enabled;; *) echo "$*";; esac; }'
    result = subprocess.run(["sh", "-c", f"{systemctl}\n{script}"], capture_output=True, text=True, check=True)
    assert result.stdout == f"stop {unit}\n"


def test_freezing_glusterd_does_not_freeze_its_bricks() -> None:
    ground = FakeInjector(FakeClock())
    by_name("freeze-glusterd").inject(ground, Targets(("lab-1",), ()))
    by_name("freeze-nginx").inject(ground, Targets(("lab-1",), ()))
    assert "--kill-whom=main" in ground.done[0] and "--kill-whom=all" in ground.done[1]


def test_partition_affects_only_bridge_ports() -> None:
    assert rules_between([["a"], ["b", "c"]]) == [
        'iifname { "a" } oifname { "b", "c" } drop',
        'iifname { "b", "c" } oifname { "a" } drop',
    ]
    assert len(rules_between([["a"], ["b"], ["c"]])) == 6
    ground = FakeInjector(FakeClock())
    by_name("loss").inject(ground, Targets(("lab-2",), ("lab-1", "lab-3")))
    assert (
        'iifname { "veth-lab-2" } oifname { "veth-lab-1", "veth-lab-3" } numgen random mod 100 < 30' in ground.done[0]
    )
    assert ground.done[0].count("iifname") == 1


@pytest.mark.skipif(not shutil.which("unshare") or not shutil.which("nft"), reason="needs unshare and nft")
def test_kernel_accepts_the_nftables_rules() -> None:
    rules = ruleset(
        "trivet_chaos_test",
        rules_between([["a"], ["b"]]) + rules_between([["a"], ["b"]], "numgen random mod 100 < 30 drop"),
    )
    taken = subprocess.run(
        ["unshare", "--net", "nft", "-f", "-"], input=rules, capture_output=True, text=True, timeout=30, check=False
    )
    if "not permitted" in taken.stderr:
        pytest.skip("no permission to create a network namespace")
    assert taken.returncode == 0, taken.stderr


def test_split_brain_script_passes_the_linter() -> None:
    words = [sys.executable, "-m", "ruff", "check", "--isolated", "--quiet", "--select=F", "-"]
    done = subprocess.run(words, input=SPLIT_BRAIN_SCRIPT, capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (0, "")


def test_selects_scenarios_by_name_pattern_and_group() -> None:
    assert [item.name for item in select_scenarios(["loss", "power"])][-1] == "loss"
    assert len(select_scenarios(["kill-*"])) == len(SERVICES)
    assert len(select_scenarios([])) == len(catalogue())
    with pytest.raises(InputError, match="no scenario matches 'kill-all'"):
        select_scenarios(["kill-all"])


def test_selects_targets_by_role(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("trivet.chaos.scenario_run.writer", lambda _facts: "lab-2")
    primaries = {"cache": "lab-2", "session": "lab-3"}
    monkeypatch.setattr("trivet.chaos.scenario_run.redis_primary", lambda _facts, instance: primaries[instance])
    struck = {where: select_targets(where, NODES, {}).victims for where in Where}
    assert struck == {
        Where.QUIET: ("lab-1",),
        Where.WRITER: ("lab-2",),
        Where.READER: ("lab-1",),
        Where.CACHE_PRIMARY: ("lab-2",),
        Where.CACHE_REPLICA: ("lab-1",),
        Where.SESSION_PRIMARY: ("lab-3",),
        Where.SESSION_REPLICA: ("lab-1",),
        Where.ALL: NODES,
    }
    assert select_targets(Where.WRITER, NODES, {}).others == ("lab-1", "lab-3")
    monkeypatch.setattr("trivet.chaos.scenario_run.writer", lambda _facts: None)
    for where in (Where.WRITER, Where.READER):
        with pytest.raises(ChaosHalted, match="cannot determine which node"):
            select_targets(where, NODES, {})
