# SPDX-License-Identifier: GPL-3.0-or-later
"""The facts that the doctor collects about a machine."""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Any

from trivet.node.specs.debian import DEFAULT


@dataclass(frozen=True, slots=True)
class Listener:
    """A process that listens on a TCP port. ``unit`` is its systemd service, if any."""

    port: int
    process: str
    unit: str = ""


@dataclass(frozen=True, slots=True)
class DiskSpace:
    free_mib: int
    used_percent: float


@dataclass(frozen=True, slots=True)
class Machine:
    """The facts from :mod:`trivet.machines.doctor.collect`. The defaults describe a machine without problems.

    Attributes:
        system: Distribution and version, such as ``debian 12``.
        clock_ahead_seconds: The offset from the controller's clock.
        addresses: Addresses in CIDR notation, by interface.
        answering: Gateway addresses that respond although this machine is not set up yet.
        rooms: Disk space by directory.
        repositories: The first error from ``apt-get update``; empty if it succeeded or was not run.
        old_libraries_in: Services that still use replaced libraries.
        proxies: The proxy variables in ``/etc/environment``.
        client: The address that the SSH login came from.
        relay: Why the mail relay is unusable; empty if it works or none is configured.
        is_set_up: Whether the machine has been converged.
    """

    system: str = f"debian {DEFAULT.version}"
    systemd: bool = True
    container: bool = False
    memory_mib: int = 4096
    clock_ahead_seconds: float = 0.0
    addresses: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    default_interface: str | None = None
    answering: tuple[str, ...] = ()
    rooms: Mapping[str, DiskSpace] = field(default_factory=dict)
    tmp_noexec: bool = False
    brick_is_mounted: bool = True
    held: tuple[str, ...] = ()
    half_installed: tuple[str, ...] = ()
    apt_check: str = ""
    repositories: str = ""
    listeners: tuple[Listener, ...] = ()
    firewalls: tuple[str, ...] = ()
    kernel: str = ""
    newest_kernel: str | None = None
    reboot_required: bool = False
    old_libraries_in: tuple[str, ...] = ()
    proxies: Mapping[str, str] = field(default_factory=dict)
    tcp_forwarding: str = "yes"
    client: str = ""
    relay: str = ""
    is_set_up: bool = False
    cloud_init_resets_hosts: bool = False

    @classmethod
    def of(cls, facts: Mapping[str, Any], requested_at: float, received_at: float) -> Machine:
        """Parse the collector's output. Both timestamps are in epoch seconds, by the controller's clock."""
        known = {item.name for item in fields(cls)} - {"addresses", "rooms", "listeners"}
        values: dict[str, Any] = {
            name: tuple(value) if isinstance(value, list) else value for name, value in facts.items() if name in known
        }
        # The machine read its clock between request and response, so only an offset beyond that interval is certain.
        ahead = facts["at"] - min(max(facts["at"], requested_at), received_at)
        return cls(
            **values,
            clock_ahead_seconds=ahead,
            addresses={name: tuple(cidrs) for name, cidrs in facts["addresses"].items()},
            rooms={directory: DiskSpace(**space) for directory, space in facts["rooms"].items()},
            listeners=tuple(Listener(**item) for item in facts["listeners"]),
        )

    @property
    def needs_reboot(self) -> bool:
        """Whether a package requested a reboot, or a kernel newer than the running one is installed.

        The kernel check is needed because a plain Debian never creates /run/reboot-required.
        """
        return self.reboot_required or (not self.container and self.newest_kernel not in (None, self.kernel))

    def interface_of(self, address: str) -> tuple[str, ipaddress.IPv4Network] | None:
        """Return the interface that has an IPv4 address and its network, or None."""
        for name, cidrs in self.addresses.items():
            for cidr in cidrs:
                interface = ipaddress.ip_interface(cidr)
                if isinstance(interface, ipaddress.IPv4Interface) and str(interface.ip) == address:
                    return name, interface.network
        return None
