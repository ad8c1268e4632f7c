# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds out whether a gateway address moves here, and which gateway mode fits.

Nothing else tells: where ARP moves no address, keepalived says MASTER all the same, and the address answers nobody.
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
from trivet.machines.doctor.rules import Problem, Site, to_balancer
from trivet.machines.remote import Nodes
from trivet.model import Node
from trivet.node.specs.gateway import ARP, BALANCER, HTTP_PORT

PORT = HTTP_PORT.default
PART_SECONDS = 30.0
CONNECT_SECONDS = 3.0


@dataclass(frozen=True, slots=True)
class Fit:
    """Which gateway mode fits.

    Attributes:
        mode: None where that was not found out.
        reason: what was seen, or why nothing was.
    """

    mode: str | None
    reason: str
    problems: tuple[Problem, ...] = ()


def try_gateway(nodes: Nodes, site: Site) -> Fit:
    """Lend a free gateway address to one node for two seconds, and ask for it from another and from here.

    Where a converge has been, the addresses are in use: then they are only asked for.
    """
    environment = site.environment
    if any(node.name not in site.machines for node in environment.nodes):
        return Fit(None, "not every node answers")
    if any(machine.is_set_up for machine in site.machines.values()):
        return _of_set_up(site)
    if environment.balancer:
        return Fit(BALANCER, "behind a balancer no address has to move")
    # Not the node at which it is at home: a provider may have given it to that one for good.
    holder, address = environment.nodes[1 % len(environment.nodes)], environment.gateways[0]
    found = site.machines[holder.name].interface_of(holder.address)
    if found is None or ipaddress.ip_address(address) not in found[1]:
        return Fit(None, f"{address} is not of the network of {holder.name}")
    if any(address in machine.answering or machine.interface_of(address) for machine in site.machines.values()):
        return Fit(None, f"{address} is in use")
    asker = environment.nodes[-1] if len(environment.nodes) > 1 else None
    asked = {"address": address, "own": holder.address, "port": PORT, "word": secrets.token_hex(8)}
    with ThreadPoolExecutor(2) as pool:
        lent = pool.submit(_part, nodes, holder, "lend", {**asked, "interface": found[0]})
        beside = pool.submit(_part, nodes, asker, "ask", asked) if asker else None
        here = address_test.ask(address, holder.address, PORT, str(asked["word"]), lent.done)["answer"]
        there = beside.result().get("answer", address_test.UNKNOWN) if beside else address_test.UNKNOWN
    if used := lent.result().get("used"):
        reason = f"the gateway address {address} is not free, or the provider's router speaks for it: {used}"
        command = f"set trivet_gateway_addresses to free addresses; {to_balancer(environment)}"
        return Fit(None, f"{address} is in use", (Problem(None, reason, command),))
    if failed := lent.result().get("failed"):
        return Fit(None, f"{holder.name} could not take {address}: {failed}")
    answers = {asker.name: there} if asker else {}
    return judged(site, f"{address} on {holder.name}", {**answers, "this machine": here})


def judged(site: Site, what: str, answers: dict[str, str]) -> Fit:
    """What follows from who heard a lent address. Pure.

    Args:
        what: the address and the node that had it, in words.
        answers: by who asked.
    """
    heard, unheard = (
        " and ".join(who for who, answer in answers.items() if answer == wanted)
        for wanted in (address_test.HEARD, address_test.UNHEARD)
    )
    if not heard and not unheard:
        return Fit(None, f"nobody reached port {PORT} of the node that had the address: a firewall may be between")
    if not unheard:
        return Fit(ARP, f"{what} answered {heard}")
    reason = f"{what} did not answer {unheard}, though the node's own address did"
    command = to_balancer(site.environment)
    if not heard:
        return Fit(BALANCER, reason, (Problem(None, f"no gateway address moves here: {reason}", command),))
    # Customers may come by another way than either of them.
    note = Problem(None, f"gateway addresses may not reach customers: {reason}", command, stops=False)
    return Fit(None, f"{what} answered {heard}, and not {unheard}", (note,))


def _part(nodes: Nodes, node: Node, part: str, asked: dict[str, Any]) -> dict[str, str]:
    words = ["python3", "-I", "-S", "-", part, json.dumps(asked)]
    answer = nodes.send(node, words, Path(address_test.__file__).read_text(encoding="utf-8"), PART_SECONDS)
    return dict(json.loads(answer.output)) if answer.code == 0 else {"failed": answer.error or answer.reason}


def _of_set_up(site: Site) -> Fit:
    environment = site.environment
    silent = [address for address in environment.public_addresses if not _connects(address)]
    if not silent:
        told = f"{', '.join(environment.public_addresses)} answered this machine"
        return Fit(BALANCER if environment.balancer else ARP, told)
    reason = f"port {PORT} of {', '.join(silent)} does not answer this machine"
    if environment.balancer:
        command = "look at the balancer's services: docs/how-to/balancer.md"
    elif any(_connects(node.address) for node in environment.nodes):
        command = f"trivet status {environment.label}; if that finds nothing, ARP moves no address here"
    else:
        return Fit(None, f"{reason}, nor does that of a node")
    return Fit(None, reason, (Problem(None, reason, command, stops=False),))


def _connects(address: str) -> bool:
    try:
        socket.create_connection((address, PORT), CONNECT_SECONDS).close()
    except OSError:
        return False
    return True
