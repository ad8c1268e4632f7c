# SPDX-License-Identifier: GPL-3.0-or-later
"""The things of a project, and which of them are an environment's: those with its label, whatever their names."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from enum import StrEnum
from typing import Any

from hcloud.actions import BoundAction

from trivet.errors import InputError
from trivet.machines.providers.hetzner.cloud import ACTION_SECONDS, Cloud
from trivet.machines.providers.hetzner.settings import ID_LABEL, Settings

RESIZE_SECONDS = 1800
"""The longest that Hetzner may be busy with a server: a resize copies its disk."""


class Kind(StrEnum):
    """What is made, as the API calls it, in the order in which it can be removed."""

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
        """What Hetzner's console calls one."""
        return self.removesuffix("s").replace("_", " ").replace(" ip", " IP").replace("ssh", "SSH")


OF_A_NODE = (Kind.SERVER, Kind.VOLUME, Kind.ADDRESS)
"""They have the node's name. The others have the environment's."""


class Resources:
    """Finds and makes what is an environment's."""

    def __init__(self, cloud: Cloud, settings: Settings) -> None:
        self.cloud = cloud
        self.settings = settings

    def everybodys(self, kind: Kind) -> list[Any]:
        """All of a kind that the project has."""
        found: list[Any] = self.cloud.ask(f"looking for {kind.word}s", getattr(self.cloud.client, kind).get_all)
        return found

    def is_own(self, thing: Any) -> bool:
        """Whether it was made for this environment."""
        return bool((thing.labels or {}).get(ID_LABEL) == self.settings.id)

    def find(self, kind: Kind, name: str = "") -> Any:
        """The environment's own of a name, by default of the environment's name; None where there is none."""
        name = name or self.settings.environment
        found = self.cloud.ask(
            f"looking for the {kind.word} {name}",
            lambda: getattr(self.cloud.client, kind).get_all(label_selector=f"{ID_LABEL}={self.settings.id}"),
        )
        return next((thing for thing in found if thing.name == name and self.is_own(thing)), None)

    def need(self, kind: Kind, name: str = "") -> Any:
        """The same, where it must be there.

        Raises:
            InputError: it is not.
        """
        found = self.find(kind, name)
        if found is None:
            label = f"{ID_LABEL}={self.settings.id}"
            raise InputError(
                f"the project at Hetzner has no {kind.word} {name or self.settings.environment} with the label {label}",
                f"trivet destroy {self.settings.environment} --plan shows what it has",
            )
        return found

    def have(self, kind: Kind, name: str, make: Callable[[], Iterable[BoundAction | None]]) -> Any:
        """The same, made where it is missing.

        Args:
            make: has it made, with name and labels; gives what is to be waited for.
        """
        what = f"making the {kind.word} {name}"

        def unless_there() -> Any:
            if (found := self.find(kind, name)) is not None:
                return found
            self.cloud.tell(what)
            self.cloud.finish(what, *make())
            return self.need(kind, name)

        return self.cloud.ask(what, unless_there)

    def idle(self, kind: Kind, name: str = "") -> Any:
        """A server, volume or balancer once Hetzner does nothing to it: an earlier run may have left an action behind.

        Raises:
            TrivetError: it is not there, or stays busy.
        """
        thing = self.need(kind, name)
        running = self.cloud.ask(f"looking at the {kind.word} {thing.name}", lambda: thing.get_actions(["running"]))
        if not running:
            return thing
        what = f"{running[0].command} of the {kind.word} {thing.name}"
        self.cloud.tell(f"waiting for {what}")
        self.cloud.until(what, lambda: not thing.get_actions(["running"]), RESIZE_SECONDS)
        return self.need(kind, name)

    def change(
        self,
        what: str,
        kind: Kind,
        name: str,
        act: Callable[[Any], BoundAction | None],
        seconds: float = ACTION_SECONDS,
    ) -> None:
        """Do something to a server, volume or balancer, and wait for it.

        Args:
            act: gets it as it is now; gives the action, or None where nothing is to be done.
        """
        self.cloud.finish(what, self.cloud.ask(what, lambda: act(self.idle(kind, name))), seconds=seconds)

    def missing(self, nodes: Iterable[str]) -> list[tuple[Kind, str]]:
        """What an environment with these service nodes lacks, but for its key, which the project may have had before.

        Raises:
            InputError: somebody else's has one of the names.
        """
        names = list(nodes)
        lacking: list[tuple[Kind, str]] = []
        for kind in (kind for kind in Kind if kind is not Kind.KEY):
            present = {thing.name: thing for thing in self.everybodys(kind)}
            for name in names if kind in OF_A_NODE else [self.settings.environment]:
                if name in present and not self.is_own(present[name]):
                    raise InputError(
                        f"the project at Hetzner has a {kind.word} {name} that was not made for this inventory: it "
                        f"lacks the label {ID_LABEL}={self.settings.id}; nothing was touched",
                        "rename it in Hetzner's console, or give the shop another name or a project of its own",
                    )
                if name not in present:
                    lacking.append((kind, name))
        return lacking
