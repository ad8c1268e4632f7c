# SPDX-License-Identifier: GPL-3.0-or-later
"""Removes what has the label of an environment, and nothing else."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from hcloud.actions import BoundAction

from trivet.errors import TrivetError
from trivet.machines.providers.hetzner.resources import Kind, Resources

LOOSE_SECONDS = 180


@dataclass(frozen=True, slots=True)
class Thing:
    """Something at Hetzner."""

    kind: Kind
    name: str
    id: int

    def __str__(self) -> str:
        return f"{self.kind.word} {self.name}"


def survey(things: Resources) -> tuple[list[Thing], list[str]]:
    """What an environment has, in the order of its removal, and why it must not be removed. Touches nothing."""
    everything = {kind: things.everybodys(kind) for kind in Kind}
    own = [(kind, thing) for kind in Kind for thing in everything[kind] if things.is_own(thing)]
    reasons = [
        f"the {kind.word} {thing.name} is protected against deletion" for kind, thing in own if is_protected(thing)
    ]
    ids = {(kind, thing.id): thing.name for kind, thing in own}
    for kind in (Kind.SERVER, Kind.BALANCER):
        for other in (thing for thing in everything[kind] if not things.is_own(thing)):
            reasons += [
                f"the {kind.word} {other.name}, which Trivet did not make, uses the {used[0].word} {ids[used]}"
                for used in _used_by(kind, other, everything)
                if used in ids
            ]
    return [Thing(kind, thing.name, thing.id) for kind, thing in own], reasons


def is_protected(thing: Any) -> bool:
    """Whether somebody has told Hetzner not to delete it."""
    return bool((getattr(thing, "protection", None) or {}).get("delete"))


def _used_by(kind: Kind, user: Any, everything: Mapping[Kind, list[Any]]) -> Iterator[tuple[Kind, int]]:
    yield from ((Kind.NETWORK, net.network.id) for net in user.private_net or ())
    if kind is Kind.SERVER:
        yield from ((Kind.VOLUME, volume.id) for volume in user.volumes or ())
        yield from ((Kind.FIREWALL, applied.firewall.id) for applied in user.public_net.firewalls)
        yield from ((Kind.ADDRESS, one.id) for one in everything[Kind.ADDRESS] if one.assignee_id == user.id)
        if user.placement_group:
            yield Kind.GROUP, user.placement_group.id


def remove(things: Resources, kind: Kind, name: str) -> None:
    """Remove one of the environment's things for good. Harmless when there is none.

    Raises:
        TrivetError: Hetzner keeps it.
    """
    if things.find(kind, name) is None:
        return
    what = f"removing the {kind.word} {name}"
    things.cloud.tell(what)
    if kind is Kind.VOLUME:
        _loosen(things, name)
    if kind is Kind.ADDRESS:
        await_free_address(things, name)

    def delete() -> BoundAction | None:
        found = things.find(kind, name)
        answer = None if found is None else found.delete()
        # That of a server is an action, that of a balancer has one, and the others have none.
        return answer if isinstance(answer, BoundAction) else getattr(answer, "action", None)

    things.cloud.finish(what, things.cloud.ask(what, delete))
    things.cloud.until(what, lambda: things.find(kind, name) is None)


def await_free_address(things: Resources, name: str) -> None:
    """Wait until a server that was removed has let go of its address.

    Raises:
        TrivetError: it does not.
    """
    what = f"freeing the primary IP {name}"
    things.cloud.until(what, lambda: things.need(Kind.ADDRESS, name).assignee_id is None, LOOSE_SECONDS)


def _loosen(things: Resources, name: str) -> None:
    """Take a volume from a server that is gone. It comes loose by itself, as a rule."""
    what = f"detaching the volume {name}"

    def is_loose() -> bool:
        return things.need(Kind.VOLUME, name).server is None

    if is_loose():
        return
    holder = things.need(Kind.VOLUME, name).server
    for server in things.everybodys(Kind.SERVER):
        if holder is not None and server.id == holder.id:
            raise TrivetError(
                f"the volume {name} is attached to the server {server.name}, and is not taken from it",
                "detach it in Hetzner's console, if nobody needs it; then repeat or resume the command",
            )
    try:
        things.change(what, Kind.VOLUME, name, lambda volume: volume.server and volume.detach(), LOOSE_SECONDS)
        things.cloud.until(what, is_loose, LOOSE_SECONDS)
    except TrivetError as error:
        if not is_loose():
            raise TrivetError(
                f"the volume {name} does not come loose, and Hetzner goes on billing it: {error.message}",
                "detach it in Hetzner's console, or ask Hetzner's support to; then repeat or resume the command",
            ) from error
