# SPDX-License-Identifier: GPL-3.0-or-later
"""The provider interface, and the selection of an environment's provider."""

from __future__ import annotations

from typing import Protocol

from trivet.errors import InputError
from trivet.machines.providers import hetzner
from trivet.machines.providers.aws import AwsProvider
from trivet.machines.providers.command import CommandProvider
from trivet.machines.providers.incus import IncusProvider
from trivet.machines.providers.progress import ProgressCallback, ignore_progress
from trivet.model.environment import Environment, Node
from trivet.model.size import Size


class Provider(Protocol):
    """Create, stop, resize, start and delete machines.

    Every action is synchronous and idempotent. On failure it raises a TrivetError that names the machine, the action,
    the provider's error and the next command to run.
    """

    def check(self, node: Node, size: str = "") -> None:
        """Raise a TrivetError if the machine could not be resized (to ``size``, if given). Change nothing."""

    def target(self, size: str) -> Size:
        """Return the CPUs and memory that this provider gives a node of a size."""

    def stop(self, node: Node) -> None:
        """Shut the machine down cleanly."""

    def resize(self, node: Node, size: str) -> None:
        """Give the stopped machine the CPUs and memory of a size."""

    def start(self, node: Node) -> None:
        """Start the machine and wait for SSH."""

    def record(self, variable: str, value: str) -> bool:
        """Save an inventory variable. Return False if the provider does not manage the inventory."""

    def create(self, name: str, size: str, address: str | None = None) -> str:
        """Create a machine that accepts the environment's SSH key, or reuse the one of this name.

        Args:
            address: The address to request, if other nodes already know the machine by it.

        Returns:
            Its IPv4 address. The caller must check that it is the requested one.
        """

    def admit(self, node: Node) -> None:
        """Add a service node's new machine to the provider's load balancer. Its HAProxy is already running."""

    def check_create(self, name: str, size: str, address: str | None = None) -> None:
        """Raise a TrivetError if :meth:`create` could not create this machine. Change nothing.

        A machine of this name may still exist. It is deleted before the new one is created.
        """

    def delete(self, node: Node) -> None:
        """Delete the machine and its disks permanently, if it exists."""


def provider_for(environment: Environment, on_progress: ProgressCallback = ignore_progress) -> Provider:
    name = environment.provider
    if name == "incus":
        return IncusProvider(environment)
    if name == "command":
        return CommandProvider(environment, on_progress)
    if name == "aws":
        return AwsProvider(environment, on_progress)
    if name == hetzner.NAME:
        hetzner.require_hcloud()
        from trivet.machines.providers.hetzner.provider import HetznerProvider

        return HetznerProvider(environment, on_progress)
    raise InputError(f"{environment.inventory}: trivet_provider is {name!r}; it must be incus, command, aws or hetzner")
