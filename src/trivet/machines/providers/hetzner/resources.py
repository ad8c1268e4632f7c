# SPDX-License-Identifier: GPL-3.0-or-later
"""Find and create the resources of a Hetzner project. An environment owns those with its label, whatever their name."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from enum import StrEnum
from typing import Any

from hcloud.actions import BoundAction

from trivet.errors import InputError
from trivet.machines.providers.hetzner.cloud import ACTION_SECONDS, Cloud
from trivet.machines.providers.hetzner.settings import ID_LABEL, Settings

RESIZE_SECONDS = 1800
"""The longest that an action on a server may take: a resize copies the disk."""


class Kind(StrEnum):
    """Resource types by their API names, in deletion order."""

    BALANCER = "load_balancers"
    SERVER = "servers"
    VOLUME = "volumes"
    ADDRESS = "primary_ips"
    FIREWALL = "firewalls"
    GROUP = "placement_groups"
    NETWORK = "networks"
    KEY = "ssh_keys"

    @property
    def word(self) -> str:
        """The singular name that Hetzner's console uses."""
        return self.removesuffix("s").replace("_", " ").replace(" ip", " IP").replace("ssh", "SSH")


PER_NODE_KINDS = (Kind.SERVER, Kind.VOLUME, Kind.ADDRESS)
"""Resources named after their node. All others are named after the environment."""


class Resources:
    def __init__(self, cloud: Cloud, settings: Settings) -> None:
        self.cloud = cloud
        self.settings = settings

    def list_all(self, kind: Kind) -> list[Any]:
        """List all resources of a kind in the project, regardless of their owner."""
        resources: list[Any] = self.cloud.call_with_retries(
            f"listing {kind.word}s", getattr(self.cloud.client, kind).get_all
        )
        return resources

    def is_own(self, resource: Any) -> bool:
        return bool((resource.labels or {}).get(ID_LABEL) == self.settings.id)

    def find(self, kind: Kind, name: str = "") -> Any:
        """Return the environment's resource of a name, or None. The name defaults to the environment's."""
        name = name or self.settings.environment
        resources = self.cloud.call_with_retries(
            f"looking up the {kind.word} {name}",
            lambda: getattr(self.cloud.client, kind).get_all(label_selector=f"{ID_LABEL}={self.settings.id}"),
        )
        return next((resource for resource in resources if resource.name == name and self.is_own(resource)), None)

    def require(self, kind: Kind, name: str = "") -> Any:
        """Like :meth:`find`, but raise an InputError if the resource does not exist."""
        resource = self.find(kind, name)
        if resource is None:
            label = f"{ID_LABEL}={self.settings.id}"
            raise InputError(
                f"the Hetzner project has no {kind.word} {name or self.settings.environment} with the label {label}",
                f"trivet destroy {self.settings.environment} --plan lists the existing resources",
            )
        return resource

    def ensure(self, kind: Kind, name: str, create: Callable[[], Iterable[BoundAction | None]]) -> Any:
        """Return a resource, creating it if it is missing.

        Args:
            create: Creates the resource with its name and labels, and returns the actions to wait for.
        """
        description = f"creating the {kind.word} {name}"

        def find_or_create() -> Any:
            if (resource := self.find(kind, name)) is not None:
                return resource
            self.cloud.report_progress(description)
            self.cloud.wait_for_actions(description, *create())
            return self.require(kind, name)

        return self.cloud.call_with_retries(description, find_or_create)

    def _wait_until_idle(self, kind: Kind, name: str) -> Any:
        """Return a server, volume or balancer once it has no running action, such as one left by an earlier run."""
        resource = self.require(kind, name)
        running = self.cloud.call_with_retries(
            f"checking the {kind.word} {resource.name}", lambda: resource.get_actions(["running"])
        )
        if not running:
            return resource
        description = f"{running[0].command} of the {kind.word} {resource.name}"
        self.cloud.report_progress(f"waiting for {description}")
        self.cloud.wait_until(description, lambda: not resource.get_actions(["running"]), RESIZE_SECONDS)
        return self.require(kind, name)

    def change(
        self,
        description: str,
        kind: Kind,
        name: str,
        modify: Callable[[Any], BoundAction | None],
        seconds: float = ACTION_SECONDS,
    ) -> None:
        """Modify a server, volume or balancer, and wait for the action to finish.

        Args:
            modify: Called with the current resource. Returns the action, or None if no change is needed.
        """
        self.cloud.wait_for_actions(
            description,
            self.cloud.call_with_retries(description, lambda: modify(self._wait_until_idle(kind, name))),
            seconds=seconds,
        )

    def missing(self, nodes: Iterable[str]) -> list[tuple[Kind, str]]:
        """Return the missing resources of an environment, except the SSH key, which may predate it.

        Raises:
            InputError: A resource that the environment does not own has one of the names.
        """
        names = list(nodes)
        missing: list[tuple[Kind, str]] = []
        for kind in (kind for kind in Kind if kind is not Kind.KEY):
            existing = {resource.name: resource for resource in self.list_all(kind)}
            for name in names if kind in PER_NODE_KINDS else [self.settings.environment]:
                if name not in existing:
                    missing.append((kind, name))
                elif not self.is_own(existing[name]):
                    raise InputError(
                        f"the Hetzner project has a {kind.word} {name} that was not created for this inventory: it "
                        f"lacks the label {ID_LABEL}={self.settings.id}; nothing was changed",
                        "rename it in Hetzner's console, or give the shop another name or a separate project",
                    )
        return missing
