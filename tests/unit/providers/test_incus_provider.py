# SPDX-License-Identifier: GPL-3.0-or-later
"""The lab provider's logic, without Incus."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from trivet.changes.rollout.priorities import DedicatedCores, core_priorities
from trivet.containers import instances
from trivet.containers.instances import Instance
from trivet.errors import InputError
from trivet.machines.lab import LabPriorities, LabState, cores
from trivet.machines.providers import provider_for
from trivet.model import Environment, Node

ENVIRONMENT = Environment(
    name="lab",
    inventory=Path("/var/lib/trivet/labs/lab"),
    nodes=(Node("lab-1", 1, "10.0.0.11"),),
    gateways=("10.0.0.21",),
    size="6",
    domains=("shop.example",),
    variables={"trivet_provider": "incus", "trivet_lab": "lab"},
)


STATE = LabState("lab", 1, "6", [], [], like="inventories/lab", scale=1.0)


def instance(lab: str) -> Instance:
    return Instance("lab-1", "Running", 1, 1024, lab, made=True)


@pytest.mark.parametrize("present", [{}, {"lab-1": instance("lab")}])
def test_can_recreate_an_existing_or_missing_machine(
    present: dict[str, Instance], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(LabState, "load", lambda _name: STATE)
    answers = [present]
    monkeypatch.setattr(instances, "list_instances", answers.pop)
    provider_for(ENVIRONMENT).check_create("lab-1", "6", "10.0.0.11")
    assert answers == [], "Incus was not asked"


def test_rejects_the_name_of_another_labs_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(LabState, "load", lambda _name: STATE)
    monkeypatch.setattr(instances, "list_instances", lambda: {"lab-1": instance("other")})
    with pytest.raises(InputError, match="lab-1 already belongs to lab other"):
        provider_for(ENVIRONMENT).check_create("lab-1", "6", "10.0.0.11")


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> list[tuple[object, ...]]:
    """Record the calls to Incus and to the kernel."""
    told: list[tuple[object, ...]] = []
    monkeypatch.setattr(LabState, "load", lambda _name: STATE)
    monkeypatch.setattr(instances, "start", lambda name: told.append(("start", name)))
    monkeypatch.setattr(instances, "set_cpu_allowance", lambda name, percent: told.append(("allowance", name, percent)))
    monkeypatch.setattr(cores, "pin_one_core_each", lambda names: told.append(("pin", *names)))
    monkeypatch.setattr(cores, "set_idle", lambda name, idle: told.append(("idle", name, idle)))
    return told


def test_clears_cpu_idle_before_setting_an_allowance(calls: list[tuple[object, ...]]) -> None:
    LabPriorities().lower_node_priority("lab-1")
    assert calls == [("pin",), ("idle", "lab-1", False), ("allowance", "lab-1", 10), ("idle", "lab-1", True)]
    calls.clear()
    LabPriorities().restore_node_priority("lab-1")
    assert calls == [("idle", "lab-1", False), ("allowance", "lab-1", 100)]


def test_the_serving_nodes_get_separate_cores_without_a_container_restart(calls: list[tuple[object, ...]]) -> None:
    nodes = tuple(Node(f"lab-{number}", number, f"10.0.0.1{number}") for number in (1, 2, 3))
    core_priorities(replace(ENVIRONMENT, nodes=nodes)).lower_node_priority("lab-2")
    assert ("pin", "lab-1", "lab-3") in calls


def test_only_labs_have_cpu_priorities() -> None:
    assert isinstance(core_priorities(ENVIRONMENT), LabPriorities)
    other = replace(ENVIRONMENT, variables={"trivet_provider": "command"})
    assert isinstance(core_priorities(other), DedicatedCores)


@pytest.mark.parametrize(("allowance", "low"), [("10%", [("idle", "lab-1", True)]), ("100%", [])])
def test_a_low_priority_survives_a_restart(
    allowance: str, low: list[tuple[object, ...]], calls: list[tuple[object, ...]], monkeypatch: pytest.MonkeyPatch
) -> None:
    started = Instance("lab-1", "Running", 1, 1024, "lab", made=True, cpu_allowance=allowance)
    monkeypatch.setattr(instances, "list_instances", lambda: {"lab-1": started})
    provider_for(ENVIRONMENT).start(ENVIRONMENT.nodes[0])
    assert calls == [("start", "lab-1"), ("pin",), *low]
