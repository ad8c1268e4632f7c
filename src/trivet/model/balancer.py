# SPDX-License-Identifier: GPL-3.0-or-later
"""The load balancer in front of an environment, as the inventory describes it."""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from trivet.errors import InputError
from trivet.node.specs.gateway import BALANCER, MODE
from trivet.user_input import is_ipv4

ADDRESSES = "trivet_balancer_addresses"
NETWORKS = "trivet_balancer_networks"
INTERVAL = "trivet_balancer_check_interval_seconds"
FAILURES = "trivet_balancer_check_failures"
TIMEOUT = "trivet_balancer_check_timeout_seconds"
VARIABLES = (ADDRESSES, NETWORKS, INTERVAL, FAILURES, TIMEOUT)
LONGEST_NOTICE_SECONDS = 600
"""A node is drained for a limited time, and must have left the balancer well within it."""


@dataclass(frozen=True, slots=True)
class Checks:
    """How a balancer asks the health page of a node.

    Attributes:
        failures: so many checks in a row take a node out. No more than as many bring it back.
    """

    interval_seconds: int = 15
    failures: int = 3
    timeout_seconds: int = 10

    @property
    def notice_seconds(self) -> int:
        """The longest that the balancer needs to learn that a node has left, or is back."""
        return self.interval_seconds * self.failures + self.timeout_seconds

    @property
    def dead_seconds(self) -> int:
        """The longest that it sends customers to a node that has died: each check may wait for its timeout."""
        return (self.interval_seconds + self.timeout_seconds) * self.failures

    @property
    def quiet_seconds(self) -> int:
        """When no connection has come for so long, the balancer sends none any more."""
        return 2 * self.interval_seconds

    @classmethod
    def from_variables(cls, variables: Mapping[str, Any], where: str) -> Checks:
        """Read them from an inventory's variables.

        Raises:
            InputError: one is no whole number above 0, or together they are too slow.
        """
        usual = cls()
        checks = cls(
            _number(variables, INTERVAL, usual.interval_seconds, where),
            _number(variables, FAILURES, usual.failures, where),
            _number(variables, TIMEOUT, usual.timeout_seconds, where),
        )
        if checks.notice_seconds > LONGEST_NOTICE_SECONDS:
            raise InputError(
                f"{where}: {INTERVAL} times {FAILURES}, plus {TIMEOUT}, is {checks.notice_seconds} s; "
                f"a balancer may take {LONGEST_NOTICE_SECONDS} s at most to notice that a node is gone",
                "have the balancer check more often, and set these variables to what it does",
            )
        return checks


@dataclass(frozen=True, slots=True)
class Balancer:
    """Somebody's load balancer, which passes TCP on to the service nodes.

    Attributes:
        addresses: where customers connect.
        networks: where its connections and checks come from.
    """

    addresses: tuple[str, ...]
    networks: tuple[str, ...]
    checks: Checks = Checks()

    @classmethod
    def from_variables(cls, variables: Mapping[str, Any], where: str) -> Balancer:
        """Read it from an inventory's variables.

        Raises:
            InputError: for a missing or malformed value.
        """
        addresses = _words(variables, ADDRESSES, "the addresses that customers connect to", "203.0.113.10", where)
        for address in addresses:
            if not is_ipv4(address):
                raise InputError(f"{where}: {ADDRESSES} has {address!r}, which is not an IPv4 address")
        networks = _words(variables, NETWORKS, "the networks that the balancer connects from", "10.0.0.5/32", where)
        for network in networks:
            _check_network(network, where)
        return cls(addresses, networks, Checks.from_variables(variables, where))


def _words(variables: Mapping[str, Any], key: str, what: str, example: str, where: str) -> tuple[str, ...]:
    found = variables.get(key)
    if not isinstance(found, list) or not found:
        said = "is not set" if found is None else f"is {found!r}"
        raise InputError(f"{where}: {key} {said}; with {MODE.name} {BALANCER} it takes a list of {what}: [{example}]")
    words = tuple(map(str, found))
    if len(set(words)) != len(words):
        raise InputError(f"{where}: {key} names one twice")
    return words


def _check_network(text: str, where: str) -> None:
    try:
        network = ipaddress.IPv4Network(text, strict=False)
    except ValueError as error:
        raise InputError(f"{where}: {NETWORKS} has {text!r}, which is no IPv4 network, such as 10.0.0.0/24") from error
    if text not in (str(network), str(network.network_address)):
        raise InputError(f"{where}: {NETWORKS} has {text!r}; write {network}, or {text.partition('/')[0]} alone")
    if network.prefixlen == 0:
        raise InputError(
            f"{where}: {NETWORKS} has {text}, which is everybody; who connects from there can pass for any customer",
            "name the balancer's own addresses, or the private network that it is in",
        )


def _number(variables: Mapping[str, Any], key: str, default: int, where: str) -> int:
    value = variables.get(key, default)
    if isinstance(value, str) and value.isdecimal():
        value = int(value)
    if isinstance(value, bool) or not isinstance(value, int) or value < 1:
        raise InputError(f"{where}: {key} is {value!r}; it takes a whole number above 0, as it is set in the balancer")
    return value
