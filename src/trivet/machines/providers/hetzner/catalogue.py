# SPDX-License-Identifier: GPL-3.0-or-later
"""Hetzner's locations, server types and prices. No server type is hard-coded, because they change every year."""

from __future__ import annotations

from dataclasses import dataclass
from decimal import ROUND_HALF_UP, Decimal
from functools import cached_property
from typing import Any

from hcloud.images import BoundImage
from hcloud.locations import BoundLocation
from hcloud.server_types import BoundServerType

from trivet.errors import InputError
from trivet.machines.providers.hetzner.cloud import Cloud
from trivet.machines.providers.hetzner.settings import PREFIX, Settings
from trivet.machines.providers.price import Item, Price
from trivet.model.size import SIZES, Size, size_named

ARCHITECTURE = "x86"


@dataclass(frozen=True, slots=True)
class ServerType:
    """A Hetzner server type.

    Attributes:
        cpu_type: ``shared`` or ``dedicated``.
        available: The locations where it can be ordered now.
        lasting: The locations where it is not deprecated.
        prices: One entry per location, in the API's format.
    """

    name: str
    architecture: str
    cores: int
    cpu_type: str
    memory_mib: int
    disk_gb: int
    available: frozenset[str]
    lasting: frozenset[str]
    prices: list[dict[str, Any]]

    @classmethod
    def of(cls, server_type: BoundServerType) -> ServerType:
        locations = server_type.locations or []
        return cls(
            name=str(server_type.name),
            architecture=str(server_type.architecture),
            cores=server_type.cores or 0,
            cpu_type=str(server_type.cpu_type),
            memory_mib=int((server_type.memory or 0) * 1024),
            disk_gb=int(server_type.disk or 0),
            available=frozenset(str(entry.location.name) for entry in locations if entry.available is not False),
            lasting=frozenset(str(entry.location.name) for entry in locations if entry.deprecation is None),
            prices=server_type.prices or [],
        )

    def fits(self, size: Size) -> bool:
        """Return whether it has exactly the CPUs of a size, and at least its memory."""
        return self.cores == size.cpus and self.memory_mib >= size.memory_mib


class Catalogue:
    """Hetzner's current offerings."""

    def __init__(self, cloud: Cloud) -> None:
        self._cloud = cloud

    @cached_property
    def locations(self) -> list[BoundLocation]:
        return self._cloud.call_with_retries("listing locations", self._cloud.client.locations.get_all)

    @cached_property
    def _types(self) -> list[ServerType]:
        server_types = self._cloud.call_with_retries("listing server types", self._cloud.client.server_types.get_all)
        return [ServerType.of(server_type) for server_type in server_types]

    def location(self, name: str) -> BoundLocation:
        for location in self.locations:
            if location.name == name:
                return location
        known = ", ".join(f"{location.name} ({location.city})" for location in self.locations)
        raise InputError(f"Hetzner has no location {name!r}; it has {known}")

    def server_type(self, name: str) -> ServerType:
        for server_type in self._types:
            if server_type.name == name:
                return server_type
        raise InputError(f"Hetzner has no server type {name}", f"set another one in {PREFIX}server_types")

    def available_server_type(self, settings: Settings, size: str) -> ServerType:
        """Return the server type for a size. Raise an InputError if it cannot be ordered in the location now."""
        name, location = settings.server_type(size), settings.location
        server_type = self.server_type(name)
        if location not in server_type.available:
            raise InputError(
                f"the Hetzner server type {name} is currently unavailable in {location}",
                f"try again later, or set another type in {PREFIX}server_types",
            )
        return server_type

    def image(self, debian_version: str, server_type: ServerType) -> BoundImage:
        name, images = f"debian-{debian_version}", self._cloud.client.images
        image = self._cloud.call_with_retries(
            f"looking up the image {name}", lambda: images.get_by_name_and_architecture(name, server_type.architecture)
        )
        if image is None:
            raise InputError(f"Hetzner has no image {name} for a server of type {server_type.name}")
        return image

    def choose(self, location: str, initial_size: str, *, dedicated: bool) -> dict[str, str]:
        """Choose the cheapest server type for each size. Skip types whose disk is smaller than the initial one.

        Args:
            initial_size: The size that the nodes start with. A server type must be available for it.
            dedicated: Consider only types with dedicated CPUs.
        """
        offered = [
            server_type
            for server_type in self._types
            if server_type.architecture == ARCHITECTURE
            and location in server_type.lasting
            and (server_type.cpu_type == "dedicated" or not dedicated)
        ]
        offered.sort(
            key=lambda server_type: (
                location not in server_type.available,
                _monthly_price(server_type.prices, location)["net"],
            )
        )
        initial_type = next(
            (server_type for server_type in offered if server_type.fits(size_named(initial_size))), None
        )
        if initial_type is None or location not in initial_type.available:
            raise InputError(
                f"Hetzner currently has no server of size {initial_size} in {location}",
                "use another --location or --size",
            )
        chosen = {}
        for name, size in SIZES.items():
            if fitting := [item for item in offered if item.fits(size) and item.disk_gb >= initial_type.disk_gb]:
                chosen[name] = fitting[0].name
        return chosen

    def price(self, settings: Settings, size: str, nodes: int) -> Price:
        """Return the monthly price of the service nodes, their volumes and addresses, and the load balancer."""
        pricing = self._cloud.call_with_retries(
            "fetching prices", lambda: self._cloud.client.request("GET", "/pricing")
        )
        price_lists, location = pricing["pricing"], settings.location
        server_type = self.server_type(settings.server_type(size))
        memory = f"{server_type.memory_mib / 1024:g} GB"
        cpus = f"{server_type.cores} {server_type.cpu_type} CPUs"
        server = f"server {server_type.name}: {cpus}, {memory}, disk of {server_type.disk_gb} GB"
        volume = {
            tax: Decimal(entry) * settings.volume_gb
            for tax, entry in price_lists["volume"]["price_per_gb_month"].items()
        }
        addresses = [
            price for entry in price_lists["primary_ips"] if entry["type"] == "ipv4" for price in entry["prices"]
        ]
        balancer = settings.balancer_type
        balancers = [
            price
            for entry in price_lists["load_balancer_types"]
            if entry["name"] == balancer
            for price in entry["prices"]
        ]
        lines = (
            (nodes, server, _monthly_price(server_type.prices, location, f"server type {server_type.name}")),
            (nodes, f"volume of {settings.volume_gb} GB for the shared files", volume),
            (nodes, "IPv4 address", _monthly_price(addresses, location, "IPv4 address")),
            (1, f"load balancer {balancer}", _monthly_price(balancers, location, f"load balancer {balancer}")),
        )
        items = tuple(
            Item(
                count,
                description,
                _round_to_cents(count * unit_price["net"]),
                _round_to_cents(count * unit_price["gross"]),
            )
            for count, description, unit_price in lines
        )
        return Price(price_lists["currency"], items)


def _round_to_cents(amount: Decimal) -> Decimal:
    return amount.quantize(Decimal("0.01"), ROUND_HALF_UP)


def _monthly_price(prices: list[dict[str, Any]], location: str, description: str = "server") -> dict[str, Decimal]:
    for price in prices:
        if price["location"] == location:
            return {tax: Decimal(amount) for tax, amount in price["price_monthly"].items()}
    raise InputError(f"Hetzner lists no price for a {description} in {location}")
