# SPDX-License-Identifier: GPL-3.0-or-later
"""Validate the addresses that an operator gives for new machines."""

from __future__ import annotations

import re
from collections.abc import Sequence

from trivet.errors import InputError
from trivet.user_input import is_ipv4


def parse_machine(text: str, user: str) -> tuple[str, str]:
    """Return the SSH host and the private address in ``HOST`` or ``HOST=PRIVATE``. ``user`` is the SSH user."""
    machine, _, private = (part.strip() for part in text.partition("="))
    for address in (machine, private):
        _require_plain_address("--node", address)
    if not is_ipv4(private or machine):
        raise InputError(
            f"the private IPv4 address of {machine} is unknown: use {machine}=ADDRESS",
            f"ssh {user}@{machine} ip -4 -brief address",
        )
    return machine, private or machine


def check_ingress(gateways: Sequence[str], balancers: Sequence[str], networks: Sequence[str], command: str) -> None:
    """Validate the options of ``trivet COMMAND`` that say where customers connect."""
    if gateways and (balancers or networks):
        raise InputError("--gateway and --balancer are mutually exclusive")
    if bool(balancers) != bool(networks):
        raise InputError("--balancer and --balancer-network must be used together", f"trivet {command} --help")
    for gateway in gateways:
        _require_plain_address("--gateway", gateway)
    for balancer in balancers:
        _require_plain_address("--balancer", balancer)


def _require_plain_address(option: str, value: str) -> None:
    """Reject an address that includes a user, network mask or port, and suggest the correct form."""
    login, _, address = value.rpartition("@")
    if login:
        raise InputError(f"{option} {value!r} includes a user: use {option} {address} --user {login}")
    match = re.fullmatch(r"(?P<address>\d+\.\d+\.\d+\.\d+)(?P<sign>[/:])(?P<more>\d+)", value)
    if match is None:
        return
    if match["sign"] == "/":
        raise InputError(f"{option} {value!r} includes a network mask: use {option} {match['address']}")
    port = f" --port {match['more']}" if option == "--node" else ""
    raise InputError(f"{option} {value!r} includes a port: use {option} {match['address']}{port}")
