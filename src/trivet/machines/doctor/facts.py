# SPDX-License-Identifier: GPL-3.0-or-later
"""What was seen of a machine."""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Any

from trivet.node.specs.debian import DEFAULT


@dataclass(frozen=True, slots=True)
class Listener:
    """A process that listens on a TCP port; ``unit`` is its service, empty when it is none."""

    port: int
    process: str
    unit: str = ""


@dataclass(frozen=True, slots=True)
class DiskSpace:
    """What a file system has left."""

    free_mib: int
    used_percent: float


@dataclass(frozen=True, slots=True)
class Machine:
    """A machine as :mod:`trivet.machines.doctor.collect` saw it. The defaults are those of one on which nothing is wrong.

    Attributes:
        system: distribution and version, as ``debian 12``.
        clock_ahead_seconds: against the controller's clock.
        addresses: with their prefix, by interface.
        answering: gateway addresses that some machine has, though this one is not set up yet.
        rooms: by folder.
        repositories: apt's first error when it asked them; empty when it did not ask.
        old_libraries_in: services that use libraries which were exchanged since.
        proxies: of ``/etc/environment``, for every process.
        client: where the login came from.
        relay: why the mail server cannot be asked from here; empty when it can, or when none is named.
        is_set_up: whether a converge has been here.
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
    def of(cls, said: Mapping[str, Any], asked_at: float, answered_at: float) -> Machine:
        """What a look printed.

        Args:
            asked_at: by the controller's clock, in epoch seconds, as is ``answered_at``.
        """
        known = {item.name for item in fields(cls)}
        values: dict[str, Any] = {
            name: tuple(value) if isinstance(value, list) else value for name, value in said.items()
        }
        # The machine read its clock at some moment between the two: only what lies outside is certain.
        ahead = said["at"] - min(max(said["at"], asked_at), answered_at)
        return cls(
            **{name: value for name, value in values.items() if name in known - {"addresses", "rooms", "listeners"}},
            clock_ahead_seconds=ahead,
            addresses={name: tuple(found) for name, found in said["addresses"].items()},
            rooms={folder: DiskSpace(**room) for folder, room in said["rooms"].items()},
            listeners=tuple(Listener(**item) for item in said["listeners"]),
        )

    @property
    def waits_for_reboot(self) -> bool:
        """Whether a package asked for a reboot, or a newer kernel than the running one is installed.

        Plain Debian asks for none: nobody writes /run/reboot-required there.
        """
        return self.reboot_required or (not self.container and self.newest_kernel not in (None, self.kernel))

    def interface_of(self, address: str) -> tuple[str, ipaddress.IPv4Network] | None:
        """The interface that holds an IPv4 address, and its network; None when none does."""
        for name, found in self.addresses.items():
            for text in found:
                own = ipaddress.ip_interface(text)
                if isinstance(own, ipaddress.IPv4Interface) and str(own.ip) == address:
                    return name, own.network
        return None
