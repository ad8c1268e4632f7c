# SPDX-License-Identifier: GPL-3.0-or-later
"""The inventory's description of the load balancer in front of an environment."""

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
MAX_DETECTION_SECONDS = 600
"""Upper limit for detecting a drained node. A drain expires, so the balancer must stop using the node well before."""


@dataclass(frozen=True, slots=True)
class Checks:
    """The health check settings of a load balancer.

    Attributes:
        failures: The number of consecutive failed checks that take a node out of service. The balancer must not
            need more successful checks than this to put the node back.
    """

    interval_seconds: int = 15
    failures: int = 3
    timeout_seconds: int = 10

    @property
    def notice_seconds(self) -> int:
        """The maximum time until the balancer detects that a node was drained or is back in service."""
        return self.interval_seconds * self.failures + self.timeout_seconds

    @property
    def dead_seconds(self) -> int:
        """The maximum time that the balancer keeps sending traffic to a dead node, on which every check times out."""
        return (self.interval_seconds + self.timeout_seconds) * self.failures

    @property
    def quiet_seconds(self) -> int:
        """The time without new connections after which the balancer is assumed to have stopped using a node."""
        return 2 * self.interval_seconds

    @classmethod
    def from_variables(cls, variables: Mapping[str, Any], where: str) -> Checks:
        """Read the settings from inventory variables. Raise an InputError if invalid or if detection takes too long."""
        defaults = cls()
        checks = cls(
            _positive_integer(variables, INTERVAL, defaults.interval_seconds, where),
            _positive_integer(variables, FAILURES, defaults.failures, where),
            _positive_integer(variables, TIMEOUT, defaults.timeout_seconds, where),
        )
        if checks.notice_seconds > MAX_DETECTION_SECONDS:
            raise InputError(
                f"{where}: {INTERVAL} times {FAILURES}, plus {TIMEOUT}, is {checks.notice_seconds} s; "
                f"a balancer must detect a failed node within {MAX_DETECTION_SECONDS} s",
                "shorten the balancer's health check interval, and set these variables to match",
            )
        return checks


@dataclass(frozen=True, slots=True)
class Balancer:
    """An external load balancer that forwards TCP to the service nodes.

    Attributes:
        addresses: The addresses that customers connect to.
        networks: The networks that the balancer's connections and health checks come from.
    """

    addresses: tuple[str, ...]
    networks: tuple[str, ...]
    checks: Checks = Checks()

    @classmethod
    def from_variables(cls, variables: Mapping[str, Any], where: str) -> Balancer:
        """Read the balancer from inventory variables. Raise an InputError for a missing or malformed value."""
        addresses = _string_list(variables, ADDRESSES, "the addresses that customers connect to", "203.0.113.10", where)
        for address in addresses:
            if not is_ipv4(address):
                raise InputError(f"{where}: {ADDRESSES} has {address!r}, which is not an IPv4 address")
        networks = _string_list(
            variables, NETWORKS, "the networks that the balancer connects from", "10.0.0.5/32", where
        )
        for network in networks:
            _check_network(network, where)
        return cls(addresses, networks, Checks.from_variables(variables, where))


def _string_list(variables: Mapping[str, Any], key: str, description: str, example: str, where: str) -> tuple[str, ...]:
    value = variables.get(key)
    if not isinstance(value, list) or not value:
        state = "is not set" if value is None else f"is {value!r}"
        raise InputError(f"{where}: {key} {state}; with {MODE.name} {BALANCER} it must list {description}: [{example}]")
    items = tuple(map(str, value))
    if len(set(items)) != len(items):
        raise InputError(f"{where}: {key} contains a duplicate")
    return items


def _check_network(text: str, where: str) -> None:
    try:
        network = ipaddress.IPv4Network(text, strict=False)
    except ValueError as error:
        raise InputError(f"{where}: {NETWORKS} has {text!r}, which is not an IPv4 network like 10.0.0.0/24") from error
    if text not in (str(network), str(network.network_address)):
        raise InputError(f"{where}: {NETWORKS} has {text!r}; write {network} or {text.partition('/')[0]}")
    if network.prefixlen == 0:
        raise InputError(
            f"{where}: {NETWORKS} must not contain {text}: any host could forge client addresses",
            "list the balancer's own addresses, or its private network",
        )


def _positive_integer(variables: Mapping[str, Any], key: str, default: int, where: str) -> int:
    value = variables.get(key, default)
    if isinstance(value, str) and value.isdecimal():
        value = int(value)
    if isinstance(value, bool) or not isinstance(value, int) or value < 1:
        raise InputError(f"{where}: {key} is {value!r}; it must be a positive integer that matches the balancer")
    return value
