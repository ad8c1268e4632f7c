# SPDX-License-Identifier: GPL-3.0-or-later
"""Validate a request to grow, and check the machines without changing them."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from trivet.changes.grow.inventory import GATEWAYS, check_editable, with_new_nodes
from trivet.changes.grow.plan import STEP_DESCRIPTIONS, GrowPlan, GrowRequest, NewNode, Step
from trivet.changes.grow.rented import is_rented, provisioner
from trivet.changes.rollout.agents import foreign_agents
from trivet.changes.rollout.cluster_state import describe_problems
from trivet.changes.rollout.plan import Refusal, describe_unfinished
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.journal import unfinished_changes
from trivet.errors import InputError
from trivet.machines.ansible.secrets import check_secrets
from trivet.machines.doctor import examine
from trivet.machines.remote import Nodes, observe
from trivet.machines.remote.local import is_this_machine
from trivet.model import Environment
from trivet.model.addresses import check_ingress, parse_machine
from trivet.model.balancer import ADDRESSES, NETWORKS
from trivet.node.specs import backup, mesh, rabbitmq
from trivet.node.specs.gateway import ARP, BALANCER, MODE
from trivet.node.specs.host import NODE_FILE

HELP = "trivet grow --help"
MAX_REASONS_SHOWN = 4


def draft_plan(environment: Environment, request: GrowRequest) -> GrowPlan:
    """Return the plan without contacting a machine. Raise InputError if the request is invalid."""
    _check_environment(environment)
    first = environment.nodes[0]
    if is_rented(environment):
        if request.nodes:
            raise InputError(f"{environment.provider} creates the machines of {environment.name}: omit --node", HELP)
        request = replace(request, nodes=[str(ipaddress.ip_address(first.address) + offset) for offset in (1, 2)])
    if len(request.nodes) != 2:
        raise InputError(f"--node is required twice, but was given {len(request.nodes)} times", HELP)
    user = first.login.partition("@")[0]
    short, dot, domain = first.name.partition(".")
    # The names must sort after the first, like the bricks.
    prefix = short[:-1] if short.endswith("1") else f"{short}{'x' if dot else '-'}"
    nodes = tuple(
        NewNode(f"{prefix}{number}{dot}{domain}", number, *parse_machine(text, user))
        for number, text in enumerate(request.nodes, 2)
    )
    if environment.terms[mesh.ENABLED] and is_this_machine(first) and any(node.host == node.address for node in nodes):
        raise InputError("a new node's mesh would block SSH from this node's private address: use HOST=PRIVATE", HELP)
    variables = _ingress_variables(environment, request)
    check_editable(environment, variables)
    optional = {Step.CREATE: is_rented(environment), Step.QUEUES: environment.terms[rabbitmq.ENABLED]}
    steps = [step for step in STEP_DESCRIPTIONS if optional.get(step, True)]
    former = {name: environment.variables.get(name) for name in variables}
    has_backup = environment.terms[backup.ENABLED] and not request.skip_backup
    plan = GrowPlan(environment.name, nodes, variables, former, (), tuple(steps), has_backup)
    grown = with_new_nodes(environment, plan)
    return replace(plan, addresses=grown.public_addresses, warnings=tuple(_warnings(environment, grown, plan)))


def check_machines(nodes: Nodes, plan: GrowPlan) -> GrowPlan:
    """Return the plan with the problems of the existing node and of the new machines."""
    environment = nodes.environment
    check_secrets(environment)
    grown = with_new_nodes(environment, plan)
    refusals = [*first_node_refusals(nodes)]
    if is_rented(environment):
        provisioner(grown).check_servers()
        before, after = provisioner(environment).price(), provisioner(grown).price()
        cost = f"the price per month rises from {before.gross} to {after.gross} {after.currency}, with VAT"
        return replace(plan, refusals=tuple(refusals), warnings=(*plan.warnings, cost))
    new_gateways = tuple(address for address in grown.gateways if address not in environment.gateways)
    new = nodes.of(replace(grown, nodes=grown.nodes[1:], gateways=new_gateways))
    for result in new.run_on(new.environment.nodes, ["test", "-e", str(NODE_FILE.default)], timeout=15):
        if result.code == 0:
            refusals.append(
                Refusal(f"{result.node} has been a node before, and may hold data", "reinstall Debian there")
            )
    warnings = list(plan.warnings)
    for problem in examine(new, gateway=True).problems:
        reason = f"{problem.node}: {problem.reason}" if problem.node else problem.reason
        if problem.stops:
            refusals.append(Refusal(reason, problem.next_command))
        elif problem.node:
            warnings.append(reason)
    return replace(plan, refusals=tuple(refusals), warnings=tuple(warnings))


def first_node_refusals(nodes: Nodes) -> Iterator[Refusal]:
    environment, label = nodes.environment, nodes.environment.label
    for item in unfinished_changes(NodeJournals(nodes)):
        yield Refusal(describe_unfinished(item), item["change"].get("command") or f"trivet rollout status {label}")
    if reasons := describe_problems(observe(nodes).verdict.findings):
        details = "; ".join(reasons[:MAX_REASONS_SHOWN])
        yield Refusal(f"{environment.name} is not healthy: {details}", f"trivet status {label}")
    elif foreign_agents(nodes):
        yield Refusal("the node's agent is from a different Trivet version", f"trivet converge {label}")


def _check_environment(environment: Environment) -> None:
    label = environment.label
    if len(environment.nodes) > 1:
        raise InputError(
            f"{environment.name} has three nodes in its inventory",
            f"trivet grow {label} --resume, if it is unfinished; for more capacity, trivet web scale-out --help",
        )
    if environment.variables.get("trivet_lab"):
        raise InputError("the nodes of a lab are fixed", "see docs/how-to/grow.md for how to try it in a lab")
    if not environment.inventory.is_dir():
        raise InputError(
            f"{environment.inventory} is a single file, and the new nodes are recorded in a separate one",
            f"repeat the command with {environment.inventory.parent} as ENV",
        )
    if count := len(environment.web_nodes):
        raise InputError(f"{environment.name} has web nodes", f"trivet web scale-in {label} --web {count}")


def _ingress_variables(environment: Environment, request: GrowRequest) -> dict[str, Any]:
    """Return the variables that say where customers will connect. Every former address stays."""
    gateways, balancers, networks = (
        [text.strip() for text in values] for values in (request.gateways, request.balancers, request.balancer_networks)
    )
    check_ingress(gateways, balancers, networks, "grow")
    if environment.balancer:
        if gateways or balancers:
            raise InputError(f"{environment.name} keeps its load balancer: omit --gateway and --balancer", HELP)
        return {}
    if balancers and not environment.gateways:
        return {MODE.name: BALANCER, ADDRESSES: balancers, NETWORKS: networks}
    addresses = [*environment.gateways, *(address for address in gateways if address not in environment.gateways)]
    if len(addresses) != 3:
        needed = f"twice, besides {environment.gateways[0]}" if environment.gateways else "3 times, or --balancer"
        raise InputError(f"--gateway is required {needed}: customers need addresses that outlive a node", HELP)
    return {MODE.name: ARP, GATEWAYS: addresses}


def _warnings(environment: Environment, grown: Environment, plan: GrowPlan) -> Iterator[str]:
    if not plan.backup:
        yield "no backup is created first"
    if environment.terms[MODE] == ARP:
        yield f"searches fail while the search engine of {environment.nodes[0].name} restarts, once"
    if grown.balancer and not is_rented(environment):
        yield "the load balancer must already list all three nodes: docs/how-to/balancer.md"
    if not environment.terms[mesh.ENABLED] and any(
        ipaddress.ip_address(node.address).is_global for node in grown.nodes
    ):
        yield f"the nodes would exchange unencrypted data on public addresses: first converge with {mesh.ENABLED.name}"
