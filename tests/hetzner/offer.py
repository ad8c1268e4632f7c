# SPDX-License-Identifier: GPL-3.0-or-later
"""The catalog of the Hetzner fake, in the API's format. The prices are fictional."""

from __future__ import annotations

from decimal import Decimal
from typing import Any

Data = dict[str, Any]
CREATED = "2026-01-01T00:00:00+00:00"
ENDING = {"announced": CREATED, "unavailable_after": "2099-01-01T00:00:00+00:00"}
PLACES = {"fsn1": ("Falkenstein", "DE", "eu-central"), "ash": ("Ashburn, VA", "US", "us-east")}
# Name, architecture, CPU type, cores, GB of memory and of disk, price, locations.
TYPES = (
    ("cx22", "x86", "shared", 2, 4, 40, "2", "fsn1"),
    ("cax11", "arm", "shared", 2, 4, 40, "3", "fsn1"),
    ("cpx11", "x86", "shared", 2, 2, 40, "4", "ash"),
    ("cx23", "x86", "shared", 2, 4, 40, "5", "fsn1"),
    ("cx33", "x86", "shared", 4, 8, 80, "8", "fsn1"),
    ("cx43", "x86", "shared", 8, 16, 160, "15", "fsn1"),
    ("cpx22", "x86", "shared", 2, 4, 80, "9", "fsn1"),
    ("ccx13", "x86", "dedicated", 2, 8, 80, "20", "fsn1 ash"),
    ("ccx23", "x86", "dedicated", 4, 16, 160, "40", "fsn1 ash"),
    ("ccx33", "x86", "dedicated", 8, 32, 240, "80", "fsn1 ash"),
    ("ccx43", "x86", "dedicated", 16, 64, 360, "160", "fsn1 ash"),
    ("ccx53", "x86", "dedicated", 32, 128, 600, "320", "fsn1 ash"),
    # For containers on a small host. They match no size, so an inventory must name them explicitly.
    ("small", "x86", "shared", 1, 2, 40, "1", "fsn1"),
    ("larger", "x86", "shared", 2, 3.5, 80, "2", "fsn1"),
)
DEPRECATED = ("cx22",)


def amount(net: str) -> Data:
    return {"net": f"{Decimal(net):.10f}", "gross": f"{Decimal(net) * Decimal('1.19'):.16f}"}


def prices(net: str, places: Any = PLACES) -> list[Data]:
    hourly = amount(str(Decimal(net) / 625))
    more = {"price_hourly": hourly, "included_traffic": 2**40, "price_per_tb_traffic": amount("1")}
    return [{"location": place, "price_monthly": amount(net), **more} for place in places]


def locations() -> list[Data]:
    where = {"latitude": 0.0, "longitude": 0.0}
    return [
        {"id": number, "name": name, "description": city, "city": city, "country": land, "network_zone": zone, **where}
        for number, (name, (city, land, zone)) in enumerate(PLACES.items(), 1)
    ]


def server_types() -> list[Data]:
    return [
        {
            "id": number,
            "name": name,
            "description": name.upper(),
            "architecture": architecture,
            "cpu_type": cpu_type,
            "cores": cores,
            "memory": memory,
            "disk": disk,
            "storage_type": "local",
            "prices": prices(price, places.split()),
            "locations": [
                {
                    "id": place["id"],
                    "name": place["name"],
                    "available": True,
                    "recommended": False,
                    "deprecation": ENDING if name in DEPRECATED else None,
                }
                for place in locations()
                if place["name"] in places.split()
            ],
        }
        for number, (name, architecture, cpu_type, cores, memory, disk, price, places) in enumerate(TYPES, 1)
    ]


def images() -> list[Data]:
    return [
        {
            **dict.fromkeys(("bound_to", "created_from", "deleted", "deprecation", "image_size")),
            "id": int(version) * 10 + number,
            "name": f"debian-{version}",
            "description": f"Debian {version}",
            "architecture": architecture,
            "os_flavor": "debian",
            "os_version": version,
            "type": "system",
            "status": "available",
            "disk_size": 5,
            "created": CREATED,
            "labels": {},
            "protection": {"delete": False},
        }
        for version in ("12", "13")
        for number, architecture in enumerate(("x86", "arm"))
    ]


def load_balancer_types() -> list[Data]:
    most = {"max_assigned_certificates": 10, "max_connections": 10000, "max_services": 5, "max_targets": 25}
    return [{"id": 1, "name": "lb11", "description": "LB11", "deprecation": None, "prices": prices("6"), **most}]


def pricing() -> Data:
    def listed(kinds: list[Data]) -> list[Data]:
        return [{key: kind[key] for key in ("id", "name", "prices")} for kind in kinds]

    addresses = [{key: one[key] for key in ("location", "price_hourly", "price_monthly")} for one in prices("0.5")]
    return {
        "currency": "EUR",
        "vat_rate": "19.00",
        "floating_ips": [],
        "image": {"price_per_gb_month": amount("0.01")},
        "volume": {"price_per_gb_month": amount("0.05")},
        "server_backup": {"percentage": "20.00"},
        "primary_ips": [{"type": "ipv4", "prices": addresses}],
        "server_types": listed(server_types()),
        "load_balancer_types": listed(load_balancer_types()),
    }
