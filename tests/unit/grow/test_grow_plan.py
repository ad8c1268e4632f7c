# SPDX-License-Identifier: GPL-3.0-or-later
"""The validation of a request to grow, and its plan."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from tests.unit.grow.shops import GATEWAYS, REQUEST, one_node
from trivet.changes.grow import GrowPlan, GrowRequest, planner
from trivet.changes.grow.inventory import SETTINGS_FILE, with_new_nodes
from trivet.changes.grow.plan import ABORTABLE_STEPS, NewNode, Step
from trivet.changes.grow.planner import check_machines, draft_plan
from trivet.errors import InputError
from trivet.machines.doctor import Examination
from trivet.machines.doctor.rules import Problem
from trivet.machines.remote import RemoteResult
from trivet.model import Environment, Node

BALANCER = {"gateways": [], "balancers": ["203.0.113.5"], "balancer_networks": ["10.0.0.0/29"]}
ONE_GATEWAY = {"trivet_gateway_mode": "arp", "trivet_gateway_addresses": ["10.0.0.22"]}
BEHIND_BALANCER = {
    "trivet_gateway_mode": "balancer",
    "trivet_balancer_addresses": ["203.0.113.5"],
    "trivet_balancer_networks": ["10.0.0.0/29"],
}


def test_plan_names_the_nodes_and_switches_to_gateway_addresses(tmp_path: Path) -> None:
    plan = draft_plan(one_node(tmp_path), REQUEST)
    assert plan.nodes == (
        NewNode("shop-2", 2, "10.0.0.12", "10.0.0.12"),
        NewNode("shop-3", 3, "c.example", "10.0.0.13"),
    )
    assert plan.variables == {"trivet_gateway_mode": "arp", "trivet_gateway_addresses": GATEWAYS}
    assert plan.former_variables == {"trivet_gateway_mode": "direct", "trivet_gateway_addresses": None}
    assert plan.addresses == tuple(GATEWAYS)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(("first", "names"), [("node01", ("node02", "node03")), ("shop", ("shop-2", "shop-3"))])
def test_new_names_sort_after_the_first(first: str, names: tuple[str, ...], tmp_path: Path) -> None:
    assert draft_plan(one_node(tmp_path, first), REQUEST).names == names


def test_new_nodes_get_their_own_short_host_names(tmp_path: Path) -> None:
    # The base role refuses nodes whose names differ only after the first dot.
    names = ("www.shop.example", *draft_plan(one_node(tmp_path, "www.shop.example"), REQUEST).names)
    assert len({name.partition(".")[0] for name in names}) == 3
    assert list(names) == sorted(names)


def test_votes_precede_traffic_and_follow_the_abortable_steps(tmp_path: Path) -> None:
    steps = draft_plan(one_node(tmp_path), REQUEST).steps
    assert (Step.CREATE, *steps[: steps.index(Step.SEARCH)]) == ABORTABLE_STEPS
    assert steps[-4:] == (Step.VOTES, Step.TRAFFIC, Step.CONVERGE, Step.HEALTH)


@pytest.mark.parametrize("enabled", [True, False])
def test_queues_are_a_step_only_with_rabbitmq(enabled: bool, tmp_path: Path) -> None:
    assert (Step.QUEUES in draft_plan(one_node(tmp_path, rabbitmq_enabled=enabled), REQUEST).steps) is enabled


@pytest.mark.parametrize(("enabled", "skip"), [(True, False), (True, True), (False, False)])
def test_warns_if_no_backup_is_created(enabled: bool, skip: bool, tmp_path: Path) -> None:
    plan = draft_plan(one_node(tmp_path, backup_enabled=enabled), replace(REQUEST, skip_backup=skip))
    assert plan.backup is (enabled and not skip)
    assert plan.warnings == (() if plan.backup else ("no backup is created first",))


def test_existing_gateway_address_stays_with_the_first_node(tmp_path: Path) -> None:
    environment = one_node(tmp_path, **ONE_GATEWAY)
    for given in (GATEWAYS, [" 10.0.0.21", "10.0.0.23 "]):
        plan = draft_plan(environment, replace(REQUEST, gateways=given))
        assert plan.addresses == ("10.0.0.22", "10.0.0.21", "10.0.0.23")
        assert any("searches fail" in warning for warning in plan.warnings)
    for wrong in ({"gateways": ["10.0.0.21"]}, BALANCER):
        with pytest.raises(InputError, match=r"twice, besides 10\.0\.0\.22"):
            draft_plan(environment, replace(REQUEST, **wrong))


def test_balancer_replaces_the_direct_address(tmp_path: Path) -> None:
    plan = draft_plan(one_node(tmp_path), replace(REQUEST, **BALANCER))
    assert (plan.variables, plan.addresses) == (BEHIND_BALANCER, ("203.0.113.5",))
    assert any("must already list all three nodes" in warning for warning in plan.warnings)


def test_existing_balancer_is_kept(tmp_path: Path) -> None:
    environment = one_node(tmp_path, **BEHIND_BALANCER)
    plan = draft_plan(environment, replace(REQUEST, gateways=[]))
    assert (plan.variables, plan.addresses) == ({}, ("203.0.113.5",))
    with pytest.raises(InputError, match="keeps its load balancer"):
        draft_plan(environment, REQUEST)


def test_hetzner_creates_the_machines_at_the_next_addresses(tmp_path: Path) -> None:
    environment = one_node(tmp_path, **BEHIND_BALANCER, trivet_provider="hetzner")
    plan = draft_plan(environment, GrowRequest())
    assert plan.steps[0] is Step.CREATE and [node.address for node in plan.nodes] == ["10.0.0.12", "10.0.0.13"]
    with pytest.raises(InputError, match="omit --node"):
        draft_plan(environment, GrowRequest(REQUEST.nodes))


@pytest.mark.parametrize("mesh", [True, False])
def test_warns_of_unencrypted_data_on_public_addresses(mesh: bool, tmp_path: Path) -> None:
    # A range that is neither private nor assigned to machines (RFC 7526). Planning contacts no address.
    plan = draft_plan(one_node(tmp_path, mesh_enabled=mesh), replace(REQUEST, nodes=["192.88.99.12", "192.88.99.13"]))
    assert any("unencrypted" in warning for warning in plan.warnings) is not mesh


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        ({"nodes": []}, "--node is required twice"),
        ({"nodes": ["10.0.0.12", "10.0.0.13", "10.0.0.14"]}, "--node is required twice, but was given 3"),
        ({"nodes": ["10.0.0.12", "10.0.0.12"]}, "shop-2 and shop-3 have the same address"),
        ({"nodes": ["10.0.0.11", "10.0.0.12"]}, "shop-1 and shop-2 have the same address"),
        ({"nodes": ["b.example", "10.0.0.13"]}, "address of b.example is unknown"),
        ({"nodes": ["10.0.0.12/24", "10.0.0.13"]}, "includes a network mask"),
        ({"nodes": ["admin@10.0.0.12", "10.0.0.13"]}, "includes a user"),
        ({"gateways": []}, "--gateway is required 3 times, or --balancer"),
        ({"gateways": [*GATEWAYS, "10.0.0.24"]}, "--gateway is required 3 times"),
        ({"gateways": ["10.0.0.21", "10.0.0.21", "10.0.0.23"]}, "duplicate"),
        ({"gateways": ["10.0.0.11", "10.0.0.22", "10.0.0.23"]}, "both a gateway address and the address of shop-1"),
        ({"gateways": ["shop.example", "10.0.0.22", "10.0.0.23"]}, "not an IPv4 address"),
        ({**BALANCER, "gateways": GATEWAYS}, "mutually exclusive"),
        ({**BALANCER, "balancer_networks": []}, "must be used together"),
        ({**BALANCER, "balancer_networks": ["0.0.0.0/0"]}, "must not contain"),
    ],
)
def test_refuses_an_invalid_request(wrong: dict[str, Any], message: str, tmp_path: Path) -> None:
    with pytest.raises(InputError, match=message):
        draft_plan(one_node(tmp_path), replace(REQUEST, **wrong))


def test_refuses_an_environment_that_cannot_grow(tmp_path: Path) -> None:
    environment = one_node(tmp_path)
    (tmp_path / "hosts.yml").touch()
    for wrong, message in (
        (with_new_nodes(environment, draft_plan(environment, REQUEST)), "has three nodes"),
        (one_node(tmp_path, trivet_lab="lab"), "lab"),
        (one_node(tmp_path / "hosts.yml"), "is a single file"),
        (replace(environment, web_nodes=(Node("web-1", 11, "10.0.0.31"),)), "has web nodes"),
    ):
        with pytest.raises(InputError, match=message) as raised:
            draft_plan(wrong, REQUEST)
        assert raised.value.next_command


@pytest.mark.parametrize(
    "text", ["$ANSIBLE_VAULT;1.1;AES256\n6162\n6364\n", '{"trivet_size": "6"}\n'], ids=["encrypted", "JSON"]
)
def test_settings_that_cannot_be_edited_are_refused_before_anything_changes(text: str, tmp_path: Path) -> None:
    # Later, neither the first step nor an abort could finish, and the unfinished growth would block every change.
    (tmp_path / SETTINGS_FILE).parent.mkdir(parents=True)
    (tmp_path / SETTINGS_FILE).write_text(text)
    with pytest.raises(InputError, match=r"environment\.yml"):
        draft_plan(one_node(tmp_path), REQUEST)


def test_plan_survives_the_journal(tmp_path: Path) -> None:
    plan = draft_plan(one_node(tmp_path, backup_enabled=True), REQUEST)
    assert GrowPlan.from_dict(json.loads(json.dumps(plan.to_dict()))) == plan


class Machines:
    """A fake :class:`trivet.machines.remote.Nodes` in which shop-3 has the identity file of a node."""

    def __init__(self, environment: Environment) -> None:
        self.environment = environment

    def of(self, environment: Environment) -> Machines:
        return Machines(environment)

    def run_on(self, nodes: list[Node], _command: list[str], timeout: float) -> list[RemoteResult]:
        return [RemoteResult(node.name, int(node.name != "shop-3"), "", "") for node in nodes]


def test_examines_only_the_new_machines_and_addresses(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    examined = []

    def examine(nodes: SimpleNamespace, gateway: bool) -> Examination:
        examined.append(([node.name for node in nodes.environment.nodes], nodes.environment.gateways))
        problems = (
            Problem("shop-2", "it rejects your SSH keys", "ssh"),
            Problem("shop-2", "it needs a reboot", "reboot", stops=False),
            Problem(None, "no mail relay is configured", "edit", stops=False),
        )
        return Examination("shop", problems)

    monkeypatch.setattr(planner, "examine", examine)
    monkeypatch.setattr(planner, "check_secrets", lambda environment: None)
    monkeypatch.setattr(planner, "first_node_refusals", lambda nodes: [])
    environment = one_node(tmp_path, **ONE_GATEWAY)
    draft = draft_plan(environment, REQUEST)
    plan = check_machines(Machines(environment), draft)
    assert examined == [(["shop-2", "shop-3"], ("10.0.0.21", "10.0.0.23"))]
    assert [item.reason for item in plan.refusals] == [
        "shop-3 has been a node before, and may hold data",
        "shop-2: it rejects your SSH keys",
    ]
    assert plan.warnings == (*draft.warnings, "shop-2: it needs a reboot")
