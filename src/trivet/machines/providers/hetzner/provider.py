# SPDX-License-Identifier: GPL-3.0-or-later
"""The provider actions for Hetzner Cloud servers."""

from __future__ import annotations

from functools import cached_property
from pathlib import Path

from hcloud.actions import BoundAction
from hcloud.locations import Location
from hcloud.server_types import ServerType
from hcloud.servers import BoundServer, ServerCreatePublicNetwork
from hcloud.volumes import BoundVolume

from trivet.errors import InputError, TrivetError
from trivet.machines.providers.hetzner.balancer import LoadBalancer
from trivet.machines.providers.hetzner.catalogue import Catalogue
from trivet.machines.providers.hetzner.cloud import Cloud
from trivet.machines.providers.hetzner.folder import InventoryFiles, public_key
from trivet.machines.providers.hetzner.login import prepare_server
from trivet.machines.providers.hetzner.removal import delete_resource, is_protected, wait_until_unassigned
from trivet.machines.providers.hetzner.resources import RESIZE_SECONDS, Kind, Resources
from trivet.machines.providers.hetzner.settings import FIRST_WEB_HOST, PREFIX, Settings
from trivet.machines.providers.hetzner.shared_resources import SharedResources
from trivet.machines.providers.progress import ProgressCallback
from trivet.model.environment import Environment, Node
from trivet.model.size import Size
from trivet.node.specs.host import DEBIAN_VERSION

USER_DATA = "#cloud-config\nmanage_etc_hosts: false\n"
"""With manage_etc_hosts enabled, cloud-init rewrites /etc/hosts at each boot and drops the other nodes."""


class HetznerProvider:
    """Create, stop, resize, start and delete servers. A service node has a volume and a persistent public address."""

    def __init__(self, environment: Environment, on_progress: ProgressCallback) -> None:
        self._environment = environment
        self._on_progress = on_progress
        self.settings = Settings.of(environment)
        self.folder = InventoryFiles(environment.inventory)
        self._cloud = Cloud(self.settings.endpoint, self.folder.token(), self.folder.token_advice, on_progress)
        self.resources = Resources(self._cloud, self.settings)
        self.catalogue = Catalogue(self._cloud)
        self.shared_resources = SharedResources(self.resources, self.catalogue)

    @cached_property
    def balancer(self) -> LoadBalancer:
        return LoadBalancer(self.resources, self._environment)

    def check(self, node: Node, size: str = "") -> None:
        """Check that the node's server exists and can be resized to ``size``, and that the balancer is fast enough."""
        server = self.resources.require(Kind.SERVER, node.name)
        self._verify_address(server, node.address)
        self.balancer.check()
        if not size or server.server_type.name == self.settings.server_type(size):
            return
        server_type = self.catalogue.available_server_type(self.settings, size)
        advice = f"set another type for size {size} in {PREFIX}server_types"
        if server_type.disk_gb < server.primary_disk_size:
            raise InputError(
                f"cannot resize {node.name} to {server_type.name}: its disk of {server.primary_disk_size} GB "
                f"cannot shrink to the {server_type.disk_gb} GB of that type",
                advice,
            )
        if server_type.architecture != server.server_type.architecture:
            raise InputError(
                f"cannot resize {node.name} to {server_type.name}, whose architecture is {server_type.architecture}",
                advice,
            )

    def target(self, size: str) -> Size:
        """Return the resources of the size's server type, which may have more memory than the standard size."""
        server_type = self.catalogue.server_type(self.settings.server_type(size))
        return Size(size, server_type.cores, server_type.memory_mib)

    def stop(self, node: Node) -> None:
        """Shut the server down gracefully and wait until it is off. Never force a power-off."""
        description = f"shutting down the server {node.name}"
        self.resources.change(
            description, Kind.SERVER, node.name, lambda server: None if _is_off(server) else server.shutdown()
        )
        # The action finishes as soon as the shutdown request is sent.
        self._cloud.wait_until(description, lambda: _is_off(self.resources.require(Kind.SERVER, node.name)))

    def resize(self, node: Node, size: str) -> None:
        """Change the type of the stopped server. Keep its disk size, so that it can be downsized again."""
        server_type = ServerType(name=self.settings.server_type(size))

        def change(server: BoundServer) -> BoundAction | None:
            if server.server_type is not None and server.server_type.name == server_type.name:
                return None
            return server.change_type(server_type, upgrade_disk=False)

        self.resources.change(
            f"resizing the server {node.name} to {server_type.name}", Kind.SERVER, node.name, change, RESIZE_SECONDS
        )

    def start(self, node: Node) -> None:
        """Start the server, unless the resize already did, and wait until it is ready."""
        self._power_on(node.name)
        self.prepare_server(node.name)

    def record(self, variable: str, value: str) -> bool:
        """Update the variable in the file that ``trivet init`` wrote, from which a replacement gets its size."""
        return self.folder.update_variable(variable, self._environment.variables.get(variable), value)

    def create(self, name: str, size: str, address: str | None = None) -> str:
        """Create and set up a server, or finish a partly created one. Return its private address."""
        self.provision_server(name, size, address)
        return self.prepare_server(name)

    def provision_server(self, name: str, size: str, address: str | None) -> None:
        """Run the API steps of :meth:`create`. Afterwards the server is running, but may not accept logins yet."""
        network = self.shared_resources.network()
        server = self.resources.ensure(Kind.SERVER, name, lambda: self._create_server(name, size))

        def attach(current: BoundServer) -> BoundAction | None:
            if self._private_address(current):
                return None
            # The server is new, so any known host key belongs to a previous owner of its public address.
            self.folder.set_host_keys(server.public_net.ipv4.ip)
            # Only this call accepts an address. A server that boots without its network may never configure it.
            return current.attach_to_network(network, address or self._free_address())

        self.resources.change(f"attaching the server {name}", Kind.SERVER, name, attach)
        if self._is_service_node(name):
            self._ensure_volume(name, server)
        self._power_on(name)

    def prepare_server(self, name: str) -> str:
        """Run the steps of :meth:`create` that need SSH, and return the private address."""
        server = self.resources.require(Kind.SERVER, name)
        public, private = server.public_net.ipv4.ip, self._private_address(server)
        device = self.resources.require(Kind.VOLUME, name).linux_device if self._is_service_node(name) else ""
        self._on_progress(f"waiting for SSH on {name} ({public})")
        prepare_server(self._environment, name, public, private, device)
        return private

    def admit(self, node: Node) -> None:
        """Add the server to the load balancer. Not earlier: a target may get traffic before its first check.

        See hetznercloud/hcloud-cloud-controller-manager, issue 109.
        """
        self.balancer.add(self.resources.require(Kind.SERVER, node.name))

    def check_create(self, name: str, size: str, address: str | None = None) -> None:
        """Check that a new server can be created, before the old one is deleted."""
        server_type = self.catalogue.available_server_type(self.settings, size)
        self.catalogue.image(self._environment.terms[DEBIAN_VERSION], server_type)
        self._public_key()
        self.balancer.check()
        self.resources.missing([name])
        for resource_kind in (Kind.SERVER, Kind.VOLUME):
            resource = self.resources.find(resource_kind, name)
            if resource is None:
                continue
            if is_protected(resource):
                raise InputError(
                    f"the {resource_kind.word} {name} is protected against deletion",
                    "disable its protection in Hetzner's console, if this is intended",
                )
            if resource_kind is Kind.SERVER and address and self._private_address(resource):
                self._verify_address(resource, address)

    def delete(self, node: Node) -> None:
        """Delete the server and its volume. A service node keeps its public address for its next server."""
        delete_resource(self.resources, Kind.SERVER, node.name)
        self.folder.set_host_keys(node.ssh_host)
        if self._is_service_node(node.name):
            delete_resource(self.resources, Kind.VOLUME, node.name)
        else:
            self.folder.remove_node(node.name)

    def _create_server(self, name: str, size: str) -> list[BoundAction]:
        """Create a server without starting it. A web node's public address is created and deleted with its server."""
        server_type = self.catalogue.available_server_type(self.settings, size)
        image = self.catalogue.image(self._environment.terms[DEBIAN_VERSION], server_type)
        client, labels, location = self._cloud.client, self.settings.labels, Location(name=self.settings.location)
        key, firewall = self.shared_resources.key(self._public_key()), self.shared_resources.firewall()
        group = address = None
        if self._is_service_node(name):
            group = self.shared_resources.group()
            address = self.resources.ensure(
                Kind.ADDRESS,
                name,
                lambda: [client.primary_ips.create("ipv4", name, location, auto_delete=False, labels=labels).action],
            )
            wait_until_unassigned(self.resources, name)
        response = client.servers.create(
            name,
            ServerType(name=server_type.name),
            image,
            ssh_keys=[key],
            firewalls=[firewall],
            user_data=USER_DATA,
            labels=labels,
            location=location,
            start_after_create=False,
            placement_group=group,
            public_net=ServerCreatePublicNetwork(ipv4=address, enable_ipv6=False),
        )
        return [response.action, *response.next_actions]

    def _ensure_volume(self, name: str, server: BoundServer) -> None:
        def make() -> list[BoundAction]:
            response = self._cloud.client.volumes.create(
                self.settings.volume_gb,
                name,
                self.settings.labels,  # type: ignore[arg-type]
                Location(name=self.settings.location),
                format="ext4",
            )
            return [response.action, *response.next_actions]

        def attach(volume: BoundVolume) -> BoundAction | None:
            if volume.server is None:
                return volume.attach(server, automount=False)
            if volume.server.id != server.id:
                raise TrivetError(
                    f"the volume {volume.name} is attached to a server other than {server.name}",
                    "detach it in Hetzner's console, if it is unused; then repeat or resume the command",
                )
            return None

        self.resources.ensure(Kind.VOLUME, name, make)
        self.resources.change(f"attaching the volume {name}", Kind.VOLUME, name, attach)

    def _power_on(self, name: str) -> None:
        description = f"starting the server {name}"
        self.resources.change(
            description, Kind.SERVER, name, lambda server: server.power_on() if _is_off(server) else None
        )

    def _is_service_node(self, name: str) -> bool:
        return any(node.name == name for node in self._environment.nodes)

    def _public_key(self) -> str:
        key = self._environment.variables.get("ansible_ssh_private_key_file")
        if not key:
            raise InputError(
                f"{self._environment.inventory}: ansible_ssh_private_key_file is not set; a new server needs that key"
            )
        return public_key(Path(str(key)))

    def _private_address(self, server: BoundServer) -> str:
        """Return the server's address in the environment's network, or "" if it has none."""
        network = self.resources.require(Kind.NETWORK)
        return next((str(net.ip) for net in server.private_net or () if net.network.id == network.id), "")

    def _free_address(self) -> str:
        """Return a free address for a web node. Hetzner might choose that of a node that is being replaced."""
        taken = {node.address for node in self._environment.machines}
        taken |= {net.ip for server in self.resources.list_all(Kind.SERVER) for net in server.private_net or ()}
        for host in range(FIRST_WEB_HOST, self.settings.network.num_addresses - 1):
            if self.settings.address(host) not in taken:
                return self.settings.address(host)
        raise TrivetError(f"the network {self.settings.network} has no free address")

    def _verify_address(self, server: BoundServer, address: str) -> None:
        actual = self._private_address(server)
        if actual != address:
            raise InputError(
                f"the server {server.name} has the private address {actual or 'none'}, "
                f"but {self._environment.inventory} specifies {address}",
                f"attach it to the network {self.settings.environment} with that address in Hetzner's console",
            )


def _is_off(server: BoundServer) -> bool:
    return bool(server.status == "off")
