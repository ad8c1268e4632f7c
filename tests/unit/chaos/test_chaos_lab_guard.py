# SPDX-License-Identifier: GPL-3.0-or-later
"""Chaos tests refuse anything but a lab, before they change anything."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from typer.testing import CliRunner

from trivet.chaos import catalogue, require_lab, run_chaos
from trivet.chaos.events import SuiteMessage
from trivet.cli import chaos as command
from trivet.cli.main import app
from trivet.containers import GridNode
from trivet.errors import ChaosStopped, InputError
from trivet.machines.lab import LabState
from trivet.model import Balancer, Environment, Node


@pytest.fixture
def state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> LabState:
    monkeypatch.setenv("TRIVET_LABS", str(tmp_path / "labs"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    nodes = [GridNode(f"lab-{number}", number, f"10.86.3.1{number}") for number in (1, 2, 3)]
    gateways = [f"10.86.3.2{number}" for number in (1, 2, 3)]
    lab = LabState("lab", 3, "6", nodes, gateways, like="production", scale=0.5)
    lab.save()
    return lab


@pytest.fixture
def environment(state: LabState) -> Environment:
    return Environment(
        name="lab",
        inventory=state.inventory,
        nodes=tuple(Node(node.name, node.node_id, node.address) for node in state.nodes),
        gateways=tuple(state.gateways),
        size="6",
        domains=("shop.example",),
        variables={"trivet_lab": "lab", "trivet_provider": "incus"},
    )


def without_lab(environment: Environment) -> Environment:
    return replace(environment, variables={"trivet_provider": "incus"})


def test_rejects_a_lab_behind_a_load_balancer(environment: Environment) -> None:
    with pytest.raises(InputError, match="is behind a load balancer"):
        require_lab(replace(environment, gateways=(), balancer=Balancer(("10.86.3.5",), ("10.86.3.5/32",))))


def with_foreign_inventory(environment: Environment) -> Environment:
    return replace(environment, inventory=Path("/srv/inventories/production"))


def with_unknown_lab(environment: Environment) -> Environment:
    return replace(environment, variables={"trivet_lab": "gone", "trivet_provider": "incus"})


def with_another_provider(environment: Environment) -> Environment:
    return replace(environment, variables={"trivet_lab": "lab", "trivet_provider": "command"})


def with_a_real_machine(environment: Environment) -> Environment:
    return replace(environment, nodes=(*environment.nodes[:2], Node("lab-3", 3, "192.0.2.3")))


def with_other_ssh_host(environment: Environment) -> Environment:
    real = Node("lab-3", 3, environment.nodes[2].address, {"ansible_host": "192.0.2.3"})
    return replace(environment, nodes=(*environment.nodes[:2], real))


NO_LABS = [
    without_lab,
    with_foreign_inventory,
    with_unknown_lab,
    with_another_provider,
    with_a_real_machine,
    with_other_ssh_host,
]


def test_accepts_a_lab(environment: Environment, state: LabState) -> None:
    assert require_lab(environment) == state


@pytest.mark.parametrize("change", NO_LABS)
def test_rejects_a_non_lab_before_changing_anything(
    environment: Environment, change: Callable[[Environment], Environment], monkeypatch: pytest.MonkeyPatch
) -> None:
    def touched(*_words: Any, **_options: Any) -> None:
        raise AssertionError("a program was run")

    monkeypatch.setattr("subprocess.run", touched)
    monkeypatch.setattr("subprocess.Popen", touched)
    with pytest.raises(InputError, match="trivet test chaos is destructive and runs only on labs"):
        run_chaos(change(environment), catalogue())


def test_rejects_a_single_node_lab(environment: Environment) -> None:
    with pytest.raises(InputError, match="need three"):
        require_lab(replace(environment, nodes=environment.nodes[:1]))


@pytest.fixture
def invoked(environment: Environment, monkeypatch: pytest.MonkeyPatch) -> list[list[str]]:
    """The scenario names of each run that the command started."""
    runs: list[list[str]] = []

    def run(_environment: Environment, scenarios: Any, **options: Any) -> SimpleNamespace:
        runs.append([scenario.name for scenario in scenarios])
        options["listener"](SuiteMessage("working"))
        if options["rate"] == 7:
            raise KeyboardInterrupt
        return SimpleNamespace(rows=(), json=Path("a.json"), markdown=Path("a.md"), ok=options["rate"] == 50)

    monkeypatch.setattr("trivet.api.load_environment", lambda _name: environment)
    monkeypatch.setattr(command, "run_chaos", run)
    return runs


def test_command_runs_the_named_scenarios(invoked: list[list[str]]) -> None:
    result = CliRunner().invoke(app, ["chaos", "lab", "loss", "kill-nginx", "--yes", "--json"])
    assert result.exit_code == 0 and invoked == [["kill-nginx", "loss"]]
    assert '"event": "table"' in result.output


def test_missed_goal_exits_with_code_1(invoked: list[list[str]]) -> None:
    assert CliRunner().invoke(app, ["chaos", "lab", "loss", "--yes", "--rate", "20"]).exit_code == 1


def test_list_option_injects_nothing(invoked: list[list[str]]) -> None:
    result = CliRunner().invoke(app, ["chaos", "lab", "--list", "--json"])
    assert result.exit_code == 0 and invoked == []
    assert len(result.output.splitlines()) == len(catalogue())


def test_declined_prompt_injects_nothing(invoked: list[list[str]]) -> None:
    assert CliRunner().invoke(app, ["chaos", "lab", "loss"], input="n\n").exit_code == 1
    assert CliRunner().invoke(app, ["chaos", "lab", "loss", "--json"]).exit_code != 0
    assert invoked == []


def test_ctrl_c_prints_a_single_error(invoked: list[list[str]]) -> None:
    result = CliRunner().invoke(app, ["chaos", "lab", "loss", "--yes", "--rate", "7"])
    assert isinstance(result.exception, ChaosStopped) and result.exception.exit_code == 130
