# SPDX-License-Identifier: GPL-3.0-or-later
"""Inventory settings of the hetzner provider, validated before any API call."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from ipaddress import IPv4Network
from typing import Any, TypeVar
from urllib.parse import urlsplit

from trivet.errors import InputError
from trivet.model.environment import Environment
from trivet.model.size import SIZES, size_named

PREFIX = "trivet_hetzner_"
DOCS_PAGE = "docs/how-to/hetzner.md"
ENDPOINT = "https://api.hetzner.cloud/v1"
ENDPOINT_VARIABLE = "HCLOUD_ENDPOINT"
"""The same variable that Hetzner's own tools use."""
ID_LABEL, ENVIRONMENT_LABEL = "trivet-id", "trivet-environment"

NETWORK = "10.0.0.0/24"
VOLUME_GB = 50
BALANCER_TYPE = "lb11"
VOLUME_GB_RANGE = range(10, 10241)
PRIVATE_NETWORKS = tuple(map(IPv4Network, ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")))
# Host numbers in the private network. The first address is Hetzner's router.
BALANCER_HOST, FIRST_NODE_HOST, FIRST_WEB_HOST = 5, 11, 31

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Settings:
    """The ``trivet_hetzner_*`` variables of an inventory.

    Attributes:
        environment: The environment's name, which prefixes all resource names.
        id: A random label on every resource, so that two environments of the same name never share machines.
        server_types: The server type for each size.
    """

    environment: str
    id: str
    location: str
    server_types: Mapping[str, str]
    network: IPv4Network
    volume_gb: int
    balancer_type: str
    endpoint: str

    @classmethod
    def of(cls, environment: Environment) -> Settings:
        def read(key: str, parse: Callable[[object, str], T], default: object = None) -> T:
            name = f"{PREFIX}{key}"
            return parse(environment.variables.get(name, default), f"{environment.inventory}: {name}")

        return cls(
            environment=environment.name,
            id=read("id", _parse_identifier),
            location=read("location", _parse_identifier),
            server_types=read("server_types", _server_types),
            network=read("network", parse_network, NETWORK),
            volume_gb=read("volume_gb", parse_volume_gb, VOLUME_GB),
            balancer_type=read("balancer_type", _parse_identifier, BALANCER_TYPE),
            endpoint=read("endpoint", resolve_endpoint),
        )

    def variables(self) -> dict[str, Any]:
        values = {
            "id": self.id,
            "location": self.location,
            "server_types": dict(self.server_types),
            "network": str(self.network),
            "volume_gb": self.volume_gb,
            "balancer_type": self.balancer_type,
            **({} if self.endpoint == ENDPOINT else {"endpoint": self.endpoint}),
        }
        return {f"{PREFIX}{key}": value for key, value in values.items()}

    @property
    def labels(self) -> dict[str, str]:
        """The labels for every created resource. The environment's name is only informational."""
        return {ID_LABEL: self.id, ENVIRONMENT_LABEL: self.environment}

    def address(self, host: int) -> str:
        """Return the private address with a host number."""
        return str(self.network[host])

    def server_type(self, size: str) -> str:
        size_named(size)
        if size not in self.server_types:
            known = ", ".join(self.server_types)
            raise InputError(
                f"{PREFIX}server_types has no server type for size {size}; it has {known}", f"add one: see {DOCS_PAGE}"
            )
        return self.server_types[size]


def parse_network(value: object, where: str) -> IPv4Network:
    """Parse a network, and check that Hetzner accepts it."""
    try:
        network = IPv4Network(str(value))
        if network.prefixlen <= 24 and any(network.subnet_of(private) for private in PRIVATE_NETWORKS):
            return network
    except ValueError:
        pass
    raise InputError(f"{where} is {value!r}; it must be a private IPv4 network of /24 or larger, such as {NETWORK}")


def parse_volume_gb(value: object, where: str) -> int:
    if not isinstance(value, int) or value not in VOLUME_GB_RANGE:
        raise InputError(
            f"{where} is {value!r}; it must be an integer from {VOLUME_GB_RANGE[0]} to {VOLUME_GB_RANGE[-1]}"
        )
    return value


def resolve_endpoint(value: object = None, where: str = "") -> str:
    """Return the API URL: ``value``, else ``$HCLOUD_ENDPOINT``, else Hetzner's. Plain HTTP is allowed only locally."""
    if not value:
        value, where = os.environ.get(ENDPOINT_VARIABLE) or ENDPOINT, f"${ENDPOINT_VARIABLE}"
    try:
        url = urlsplit(str(value))
        is_local = url.scheme == "http" and url.hostname in ("127.0.0.1", "::1", "localhost")
        if url.hostname and (is_local or url.scheme == "https"):
            return str(value).rstrip("/")
    except ValueError:
        pass
    raise InputError(f"{where} is {value!r}; it must be an https or a localhost URL, because it receives the token")


def _parse_identifier(value: object, where: str) -> str:
    if value in (None, ""):
        raise InputError(f"{where} is not set", f"trivet init --provider hetzner writes it: see {DOCS_PAGE}")
    if not isinstance(value, str) or not re.fullmatch(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?", value):
        raise InputError(f"{where} is {value!r}; it must consist of lower-case letters and digits, without a template")
    return value


def _server_types(value: object, where: str) -> dict[str, str]:
    if not isinstance(value, dict) or not value:
        raise InputError(f'{where} is {value!r}; it must be a map from size to server type, such as {{"6": ccx13}}')
    for size in value:
        if str(size) not in SIZES:
            raise InputError(f"{where} has size {size!r}; sizes are {', '.join(SIZES)}")
    return {str(size): _parse_identifier(name, f"{where} of size {size}") for size, name in value.items()}
