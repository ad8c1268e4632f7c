# SPDX-License-Identifier: GPL-3.0-or-later
"""Delete Hetzner resources, but only those that have the environment's label."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from hcloud.actions import BoundAction

from trivet.errors import TrivetError
from trivet.machines.providers.hetzner.resources import Kind, Resources

DETACH_TIMEOUT_SECONDS = 180


@dataclass(frozen=True, slots=True)
class ResourceRef:
    kind: Kind
    name: str
    id: int

    def __str__(self) -> str:
        return f"{self.kind.word} {self.name}"


def plan_removal(resources: Resources) -> tuple[list[ResourceRef], list[str]]:
    """Return the environment's resources in deletion order, and any reasons not to delete them. Change nothing."""
    by_kind = {kind: resources.list_all(kind) for kind in Kind}
    owned = [(kind, resource) for kind in Kind for resource in by_kind[kind] if resources.is_own(resource)]
    reasons = [
        f"the {kind.word} {resource.name} is protected against deletion"
        for kind, resource in owned
        if is_protected(resource)
    ]
    ids = {(kind, resource.id): resource.name for kind, resource in owned}
    for kind in (Kind.SERVER, Kind.BALANCER):
        for other in (resource for resource in by_kind[kind] if not resources.is_own(resource)):
            reasons += [
                f"the {kind.word} {other.name}, which Trivet did not create, uses the {used[0].word} {ids[used]}"
                for used in _dependencies(kind, other, by_kind)
                if used in ids
            ]
    return [ResourceRef(kind, resource.name, resource.id) for kind, resource in owned], reasons


def is_protected(resource: Any) -> bool:
    return bool((getattr(resource, "protection", None) or {}).get("delete"))


def _dependencies(kind: Kind, user: Any, by_kind: Mapping[Kind, list[Any]]) -> Iterator[tuple[Kind, int]]:
    yield from ((Kind.NETWORK, net.network.id) for net in user.private_net or ())
    if kind is Kind.SERVER:
        yield from ((Kind.VOLUME, volume.id) for volume in user.volumes or ())
        yield from ((Kind.FIREWALL, applied.firewall.id) for applied in user.public_net.firewalls)
        yield from ((Kind.ADDRESS, address.id) for address in by_kind[Kind.ADDRESS] if address.assignee_id == user.id)
        if user.placement_group:
            yield Kind.GROUP, user.placement_group.id


def delete_resource(resources: Resources, kind: Kind, name: str) -> None:
    """Delete one of the environment's resources, if it exists, and wait until it is gone."""
    if resources.find(kind, name) is None:
        return
    description = f"deleting the {kind.word} {name}"
    resources.cloud.report_progress(description)
    if kind is Kind.VOLUME:
        _detach_volume(resources, name)
    if kind is Kind.ADDRESS:
        wait_until_unassigned(resources, name)

    def delete() -> BoundAction | None:
        resource = resources.find(kind, name)
        response = None if resource is None else resource.delete()
        # Deleting a server returns an action, a balancer an object that has one, and other kinds nothing.
        return response if isinstance(response, BoundAction) else getattr(response, "action", None)

    resources.cloud.wait_for_actions(description, resources.cloud.call_with_retries(description, delete))
    resources.cloud.wait_until(description, lambda: resources.find(kind, name) is None)


def wait_until_unassigned(resources: Resources, name: str) -> None:
    description = f"unassigning the primary IP {name}"
    resources.cloud.wait_until(
        description, lambda: resources.require(Kind.ADDRESS, name).assignee_id is None, DETACH_TIMEOUT_SECONDS
    )


def _detach_volume(resources: Resources, name: str) -> None:
    """Detach a volume from a deleted server. Hetzner usually does so by itself."""
    description = f"detaching the volume {name}"

    def is_detached() -> bool:
        return resources.require(Kind.VOLUME, name).server is None

    if is_detached():
        return
    holder = resources.require(Kind.VOLUME, name).server
    for server in resources.list_all(Kind.SERVER):
        if holder is not None and server.id == holder.id:
            raise TrivetError(
                f"refusing to detach the volume {name}: the server {server.name} still uses it",
                "detach it in Hetzner's console, if it is unused; then repeat or resume the command",
            )
    try:
        resources.change(
            description, Kind.VOLUME, name, lambda volume: volume.server and volume.detach(), DETACH_TIMEOUT_SECONDS
        )
        resources.cloud.wait_until(description, is_detached, DETACH_TIMEOUT_SECONDS)
    except TrivetError as error:
        if not is_detached():
            raise TrivetError(
                f"cannot detach the volume {name}, and Hetzner continues to bill for it: {error.message}",
                "detach it in Hetzner's console, or contact Hetzner's support; then repeat or resume the command",
            ) from error
