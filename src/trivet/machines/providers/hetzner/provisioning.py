# SPDX-License-Identifier: GPL-3.0-or-later
"""A whole environment at Hetzner: all of it made, and all of it removed."""

from __future__ import annotations

from trivet.errors import InputError, TrivetError
from trivet.machines.providers.hetzner.provider import HetznerProvider
from trivet.machines.providers.hetzner.removal import Thing, remove, survey
from trivet.machines.providers.hetzner.resources import Kind
from trivet.machines.providers.hetzner.settings import BALANCER_HOST
from trivet.machines.providers.price import Price
from trivet.machines.providers.progress import Tell, silent
from trivet.model.balancer import ADDRESSES
from trivet.model.environment import Environment


class Rental:
    """What an inventory of provider hetzner has at Hetzner, or is to have.

    Raises:
        InputError: the inventory lacks a setting, or the token.
    """

    def __init__(self, environment: Environment, tell: Tell = silent) -> None:
        self._environment = environment
        self._provider = HetznerProvider(environment, tell)
        self._tell = tell

    def price(self) -> Price:
        """Of the service nodes and all that they need, whether or not it is there."""
        environment = self._environment
        return self._provider.catalogue.price(self._provider.settings, environment.size, len(environment.nodes))

    def missing(self) -> list[str]:
        """What :meth:`make` would make, in words. Touches nothing.

        Raises:
            InputError: a name is taken; or a node has lost its machine, and a bare one must not take its place unasked.
        """
        lacking = self._provider.things.missing(node.name for node in self._environment.nodes)
        for kind, name in lacking:
            if kind is Kind.SERVER and self._provider.folder.has_node(name):
                label = self._environment.label
                raise InputError(
                    f"{name} had a server, and the project of this token has none; nothing was touched",
                    f"trivet node replace {label} --node {name}; to begin anew, trivet destroy {label}",
                )
        return [f"{kind.word} {name}" for kind, name in lacking]

    def make(self) -> None:
        """Make what is missing, and write the addresses into the inventory. A node that was ready is left alone."""
        self.missing()
        provider = self._provider
        self._note_balancer(provider.balancer.have(provider.surroundings.network()))
        new = [node for node in self._environment.nodes if not provider.folder.has_node(node.name)]
        # They boot side by side.
        for node in new:
            provider.make(node.name, self._environment.size, node.address)
        for node in self._environment.nodes:
            if node in new:
                provider.make_ready(node.name)
            provider.admit(node)

    def await_customers(self) -> None:
        """Wait until the balancer sends customers to every node."""
        self._provider.balancer.await_nodes()

    def survey(self) -> tuple[list[Thing], list[str]]:
        """What :meth:`destroy` would remove, and why it would refuse to. Touches nothing."""
        return survey(self._provider.things)

    def destroy(self, things: list[Thing]) -> None:
        """Remove what a survey has found. What Hetzner keeps does not stop the removal of the rest.

        Raises:
            TrivetError: something is left.
        """
        # First: these addresses go to other customers, and nothing of Trivet may connect to them any more.
        self._note_balancer(self._provider.settings.address(BALANCER_HOST))
        self._provider.folder.forget_all()
        errors = []
        for thing in things:
            try:
                remove(self._provider.things, thing.kind, thing.name)
            except InputError:
                raise
            except TrivetError as error:
                self._tell(error.message)
                errors.append(error)
        if left := self.survey()[0]:
            why = f": {errors[0].message}" if errors else ""
            raise TrivetError(
                f"left at Hetzner: {', '.join(map(str, left))}{why}",
                errors[0].next_command if errors else f"trivet destroy {self._environment.label}",
            )

    def _note_balancer(self, address: str) -> None:
        before = self._environment.variables.get(ADDRESSES)
        if before != [address] and not self._provider.folder.note(ADDRESSES, before, [address]):
            self._tell(f"now set {ADDRESSES}: [{address}] in {self._environment.inventory}")
