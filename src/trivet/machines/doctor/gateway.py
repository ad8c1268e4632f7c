# SPDX-License-Identifier: GPL-3.0-or-later
"""Test whether gateway addresses can move between nodes, and recommend a gateway mode.

Only a test shows this: if ARP cannot move an address, keepalived still reports MASTER, but the address is unreachable.
"""

from __future__ import annotations

import ipaddress
import json
import secrets
import socket
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.machines.doctor import address_test
from trivet.machines.doctor.rules import Problem, Site, balancer_advice
from trivet.machines.remote import Nodes
from trivet.model import Node
from trivet.node.specs.gateway import ARP, BALANCER, DIRECT, HTTP_PORT, MODE

PORT = HTTP_PORT.default
SCRIPT_TIMEOUT_SECONDS = 30.0
CONNECT_SECONDS = 3.0


@dataclass(frozen=True, slots=True)
class GatewayRecommendation:
    """The result of the gateway test.

    Attributes:
        mode: The gateway mode that works; None if the test was inconclusive.
        reason: What was observed, or why the test could not run.
    """

    mode: str | None
    reason: str
    problems: tuple[Problem, ...] = ()


def recommend_gateway_mode(nodes: Nodes, site: Site) -> GatewayRecommendation:
    """Assign a free gateway address to a node for two seconds, and connect from another node and from this machine.

    After a converge the addresses are in use, so they are only checked for reachability.
    """
    environment = site.environment
    if any(node.name not in site.machines for node in environment.nodes):
        return GatewayRecommendation(None, "some nodes are unreachable")
    if any(machine.is_set_up for machine in site.machines.values()):
        return _check_converged(site)
    if environment.balancer:
        return GatewayRecommendation(BALANCER, "behind a balancer no address has to move")
    if not environment.gateways:
        return GatewayRecommendation(DIRECT, "customers connect to the node's own address")
    # Avoid the address's home node: the provider may have routed the address to that node permanently.
    holder, address = environment.nodes[1 % len(environment.nodes)], environment.gateways[0]
    interface = site.machines[holder.name].interface_of(holder.address)
    if interface is None or ipaddress.ip_address(address) not in interface[1]:
        return GatewayRecommendation(None, f"{address} is not in the network of {holder.name}")
    if any(address in machine.answering or machine.interface_of(address) for machine in site.machines.values()):
        return GatewayRecommendation(None, f"{address} is in use")
    peer = next((node for node in reversed(environment.nodes) if node is not holder), None)
    token = secrets.token_hex(8)
    arguments = {"address": address, "own": holder.address, "port": PORT, "word": token}
    with ThreadPoolExecutor(2) as pool:
        assignment = pool.submit(_run_script, nodes, holder, "lend", {**arguments, "interface": interface[0]})
        peer_check = pool.submit(_run_script, nodes, peer, "ask", arguments) if peer else None
        local_result = address_test.check_address(address, holder.address, PORT, token, assignment.done)["answer"]
        peer_result = peer_check.result().get("answer", address_test.UNKNOWN) if peer_check else address_test.UNKNOWN
    if used := assignment.result().get("used"):
        reason = f"the gateway address {address} is in use, or the provider's router responds for it: {used}"
        command = f"set trivet_gateway_addresses to free addresses; {balancer_advice(environment)}"
        return GatewayRecommendation(None, f"{address} is in use", (Problem(None, reason, command),))
    if failed := assignment.result().get("failed"):
        return GatewayRecommendation(None, f"cannot assign {address} to {holder.name}: {failed}")
    results = {peer.name: peer_result} if peer else {}
    return evaluate_results(site, f"{address} on {holder.name}", {**results, "this machine": local_result})


def evaluate_results(site: Site, target: str, results: dict[str, str]) -> GatewayRecommendation:
    """Derive the gateway mode from the clients' connection results.

    Args:
        target: The test address and its node, for messages.
        results: The result of each client.
    """
    succeeded, failed = (
        " and ".join(client for client, result in results.items() if result == wanted)
        for wanted in (address_test.REACHABLE, address_test.UNREACHABLE)
    )
    if not succeeded and not failed:
        return GatewayRecommendation(None, f"port {PORT} of the test node is unreachable: a firewall may block it")
    if not failed:
        return GatewayRecommendation(ARP, f"{target} is reachable from {succeeded}")
    reason = f"{target} is unreachable from {failed}, although the node's own address is reachable"
    command = balancer_advice(site.environment)
    if not succeeded:
        return GatewayRecommendation(
            BALANCER, reason, (Problem(None, f"gateway addresses cannot move here: {reason}", command),)
        )
    # Customers may use a different route than either client.
    warning = Problem(None, f"customers may not reach the gateway addresses: {reason}", command, stops=False)
    return GatewayRecommendation(None, f"{target} is reachable from {succeeded}, but not from {failed}", (warning,))


def _run_script(nodes: Nodes, node: Node, command: str, arguments: dict[str, Any]) -> dict[str, str]:
    argv = ["python3", "-I", "-S", "-", command, json.dumps(arguments)]
    result = nodes.send(node, argv, Path(address_test.__file__).read_text(encoding="utf-8"), SCRIPT_TIMEOUT_SECONDS)
    return dict(json.loads(result.output)) if result.code == 0 else {"failed": result.error or result.reason}


def _check_converged(site: Site) -> GatewayRecommendation:
    environment = site.environment
    unreachable = [address for address in environment.public_addresses if not _is_reachable(address)]
    if not unreachable:
        message = f"reachable from this machine: {', '.join(environment.public_addresses)}"
        return GatewayRecommendation(environment.terms[MODE], message)
    reason = f"port {PORT} of {', '.join(unreachable)} is unreachable from this machine"
    if environment.balancer:
        command = "check the load balancer's services: docs/how-to/balancer.md"
    elif not environment.gateways:
        command = f"trivet status {environment.label}; if it reports no problem, check the provider's firewall"
    elif any(_is_reachable(node.address) for node in environment.nodes):
        command = f"trivet status {environment.label}; if it reports no problem, ARP cannot move addresses here"
    else:
        return GatewayRecommendation(None, f"{reason}, as are the nodes themselves")
    return GatewayRecommendation(None, reason, (Problem(None, reason, command, stops=False),))


def _is_reachable(address: str) -> bool:
    try:
        socket.create_connection((address, PORT), CONNECT_SECONDS).close()
    except OSError:
        return False
    return True
