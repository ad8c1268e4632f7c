# SPDX-License-Identifier: GPL-3.0-or-later
"""Provision or destroy a whole environment at Hetzner."""

from __future__ import annotations

from trivet.errors import InputError, TrivetError
from trivet.machines.providers.hetzner.provider import HetznerProvider
from trivet.machines.providers.hetzner.removal import ResourceRef, delete_resource, plan_removal
from trivet.machines.providers.hetzner.resources import Kind
from trivet.machines.providers.hetzner.settings import BALANCER_HOST
from trivet.machines.providers.price import Price
from trivet.machines.providers.progress import ProgressCallback
from trivet.model.balancer import ADDRESSES
from trivet.model.environment import Environment, Node


class HetznerProvisioner:
    def __init__(self, environment: Environment, on_progress: ProgressCallback) -> None:
        self._environment = environment
        self._provider = HetznerProvider(environment, on_progress)
        self._on_progress = on_progress

    def price(self) -> Price:
        """Return the monthly price of the service nodes and their resources, whether or not they exist yet."""
        environment = self._environment
        return self._provider.catalogue.price(self._provider.settings, environment.size, len(environment.nodes))

    def missing(self) -> list[str]:
        """Describe the resources that :meth:`provision` would create, without changing anything.

        Raises:
            InputError: A name is taken, or a node lost its server. An empty server must not silently replace it.
        """
        missing = self._provider.resources.missing(node.name for node in self._environment.nodes)
        for kind, name in missing:
            if kind is Kind.SERVER and self._provider.folder.has_node(name):
                label = self._environment.label
                raise InputError(
                    f"the server of {name} no longer exists in this token's project; nothing was changed",
                    f"trivet node replace {label} --node {name}; to start over, trivet destroy {label}",
                )
        return [f"{kind.word} {name}" for kind, name in missing]

    def provision(self) -> None:
        """Create the missing resources and write their addresses to the inventory. Skip nodes that are set up."""
        self.missing()
        provider = self._provider
        self._save_balancer_address(provider.balancer.ensure(provider.shared_resources.network()))
        self.create_servers()
        self.admit_servers()

    def check_servers(self) -> None:
        """Raise a TrivetError if :meth:`create_servers` could not create a server. Change nothing."""
        for node in self._new_nodes():
            self._provider.check_create(node.name, self._environment.size, node.address)

    def create_servers(self) -> None:
        """Create and set up the servers of the nodes that have none yet."""
        provider, new = self._provider, self._new_nodes()
        # Start all servers first, so that they boot in parallel.
        for node in new:
            provider.provision_server(node.name, self._environment.size, node.address)
        for node in new:
            provider.prepare_server(node.name)

    def _new_nodes(self) -> list[Node]:
        return [node for node in self._environment.nodes if not self._provider.folder.has_node(node.name)]

    def admit_servers(self) -> None:
        """Add every node to the load balancer."""
        for node in self._environment.nodes:
            self._provider.admit(node)

    def remove_server(self, node: Node) -> None:
        """Delete a service node's server, volume and public address."""
        self._provider.delete(node)
        self._provider.folder.remove_node(node.name)
        delete_resource(self._provider.resources, Kind.ADDRESS, node.name)

    def wait_until_serving(self) -> None:
        """Wait until the load balancer sends traffic to every node."""
        self._provider.balancer.wait_until_healthy()

    def plan_removal(self) -> tuple[list[ResourceRef], list[str]]:
        """Return the resources that :meth:`destroy` would delete, and any reasons not to. Change nothing."""
        return plan_removal(self._provider.resources)

    def destroy(self, resources: list[ResourceRef]) -> None:
        """Delete the resources, continuing after a failure. Raise a TrivetError if any remain."""
        # Forget the addresses first: Hetzner reassigns them to other customers, so Trivet must not connect to them.
        self._save_balancer_address(self._provider.settings.address(BALANCER_HOST))
        self._provider.folder.remove_all_nodes()
        errors = []
        for resource in resources:
            try:
                delete_resource(self._provider.resources, resource.kind, resource.name)
            except InputError:
                raise
            except TrivetError as error:
                self._on_progress(error.message)
                errors.append(error)
        if remaining := self.plan_removal()[0]:
            cause = f": {errors[0].message}" if errors else ""
            raise TrivetError(
                f"could not delete at Hetzner: {', '.join(map(str, remaining))}{cause}",
                errors[0].next_command if errors else f"trivet destroy {self._environment.label}",
            )

    def _save_balancer_address(self, address: str) -> None:
        before = self._environment.variables.get(ADDRESSES)
        if before != [address] and not self._provider.folder.update_variable(ADDRESSES, before, [address]):
            self._on_progress(f"now set {ADDRESSES}: [{address}] in {self._environment.inventory}")
