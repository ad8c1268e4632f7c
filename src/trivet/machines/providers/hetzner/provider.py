# SPDX-License-Identifier: GPL-3.0-or-later
"""The verbs of a provider on Hetzner's servers."""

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
from trivet.machines.providers.hetzner.folder import Folder, public_key
from trivet.machines.providers.hetzner.login import make_ready
from trivet.machines.providers.hetzner.removal import await_free_address, is_protected, remove
from trivet.machines.providers.hetzner.resources import RESIZE_SECONDS, Kind, Resources
from trivet.machines.providers.hetzner.settings import FIRST_WEB_HOST, PREFIX, Settings
from trivet.machines.providers.hetzner.shared_resources import Surroundings
from trivet.machines.providers.progress import Tell, silent
from trivet.model.environment import Environment, Node
from trivet.model.size import Size
from trivet.node.specs.host import DEBIAN_VERSION

USER_DATA = "#cloud-config\nmanage_etc_hosts: false\n"
"""Where an image has it true, cloud-init writes /etc/hosts anew at each start, without the other nodes."""


class HetznerProvider:
    """Makes, stops, resizes, starts and removes servers. A service node has a volume, and keeps its public address.

    Raises:
        InputError: the inventory lacks a setting, or the token.
    """

    def __init__(self, environment: Environment, tell: Tell = silent) -> None:
        self._environment = environment
        self._tell = tell
        self.settings = Settings.of(environment)
        self.folder = Folder(environment.inventory)
        self._cloud = Cloud(self.settings.endpoint, self.folder.token(), self.folder.other_token, tell)
        self.things = Resources(self._cloud, self.settings)
        self.catalogue = Catalogue(self._cloud)
        self.surroundings = Surroundings(self.things, self.catalogue)

    @cached_property
    def balancer(self) -> LoadBalancer:
        """The one in front of the service nodes."""
        return LoadBalancer(self.things, self._environment)

    def check(self, node: Node, size: str = "") -> None:
        """Refuse a server that is not there or not the node, a slow balancer, and a size that it cannot get."""
        server = self.things.need(Kind.SERVER, node.name)
        self._refuse_another(server, node.address)
        self.balancer.check()
        if not size or server.server_type.name == self.settings.server_type(size):
            return
        kind = self.catalogue.on_sale(self.settings.server_type(size), self.settings.location)
        other = f"name another type for size {size} in {PREFIX}server_types"
        if kind.disk_gb < server.primary_disk_size:
            raise InputError(
                f"{node.name} cannot become {kind.name}: its disk has {server.primary_disk_size} GB, "
                f"that type takes {kind.disk_gb} GB, and no disk shrinks",
                other,
            )
        if kind.architecture != server.server_type.architecture:
            raise InputError(f"{node.name} cannot become {kind.name}, whose architecture is {kind.architecture}", other)

    def target(self, size: str) -> Size:
        """What the server type of a size has, which may be more memory than the table's."""
        kind = self.catalogue.server_type(self.settings.server_type(size))
        return Size(size, kind.cores, kind.memory_mib)

    def stop(self, node: Node) -> None:
        """Shut the server down by its operating system, and wait until it is off. Its power is never cut."""
        what = f"shutting the server {node.name} down"
        self.things.change(what, Kind.SERVER, node.name, lambda found: None if _is_off(found) else found.shutdown())
        # The action ends when the server was asked.
        self._cloud.until(what, lambda: _is_off(self.things.need(Kind.SERVER, node.name)))

    def resize(self, node: Node, size: str) -> None:
        """Change the type of the stopped server. Its disk stays as it is, or there would be no way back."""
        kind = ServerType(name=self.settings.server_type(size))

        def change(server: BoundServer) -> BoundAction | None:
            if server.server_type is not None and server.server_type.name == kind.name:
                return None
            return server.change_type(kind, upgrade_disk=False)

        self.things.change(
            f"making the server {node.name} a {kind.name}", Kind.SERVER, node.name, change, RESIZE_SECONDS
        )

    def start(self, node: Node) -> None:
        """Start the server, unless a resize has, and wait until it is ready."""
        self._power_on(node.name)
        self.make_ready(node.name)

    def record(self, variable: str, value: str) -> bool:
        """Write it into the file that ``trivet init`` wrote: a replacement gets the size that stands there."""
        return self.folder.note(variable, self._environment.variables.get(variable), value)

    def create(self, name: str, size: str, address: str | None = None) -> str:
        """Make a server with all that its node needs, or finish the one of this name.

        Returns:
            its private address.
        """
        self.make(name, size, address)
        return self.make_ready(name)

    def make(self, name: str, size: str, address: str | None = None) -> None:
        """The part of :meth:`create` that Hetzner does: the server runs then, and may take no login yet."""
        network = self.surroundings.network()
        server = self.things.have(Kind.SERVER, name, lambda: self._order(name, size))

        def attach(found: BoundServer) -> BoundAction | None:
            if self._private_address(found):
                return None
            # It has never run. Whoever had its public address before had another host key.
            self.folder.note_host(server.public_net.ipv4.ip)
            # Only this call takes an address; and a server that starts without its network may never see it.
            return found.attach_to_network(network, address or self._free_address())

        self.things.change(f"attaching the server {name}", Kind.SERVER, name, attach)
        if self._is_service_node(name):
            self._give_volume(name, server)
        self._power_on(name)

    def make_ready(self, name: str) -> str:
        """The part of :meth:`create` that is done on the machine; its private address."""
        server = self.things.need(Kind.SERVER, name)
        public, private = server.public_net.ipv4.ip, self._private_address(server)
        device = self.things.need(Kind.VOLUME, name).linux_device if self._is_service_node(name) else ""
        self._tell(f"waiting for SSH on {name} ({public})")
        make_ready(self._environment, name, public, private, device)
        return private

    def admit(self, node: Node) -> None:
        """Make the server a target. No sooner: a new target may get customers before its first check.

        Source: hetznercloud/hcloud-cloud-controller-manager, issue 109.
        """
        self.balancer.add(self.things.need(Kind.SERVER, node.name))

    def check_create(self, name: str, size: str, address: str | None = None) -> None:
        """Refuse what would leave the node without a machine once the old one is removed."""
        kind = self.catalogue.on_sale(self.settings.server_type(size), self.settings.location)
        self.catalogue.image(self._environment.terms[DEBIAN_VERSION], kind)
        self._public_key()
        self.balancer.check()
        self.things.missing([name])
        for what in (Kind.SERVER, Kind.VOLUME):
            found = self.things.find(what, name)
            if found is not None and is_protected(found):
                raise InputError(
                    f"the {what.word} {name} is protected against deletion",
                    "switch its protection off in Hetzner's console, if you mean it",
                )
            if found is not None and what is Kind.SERVER and address and self._private_address(found):
                self._refuse_another(found, address)

    def delete(self, node: Node) -> None:
        """Remove the server and its volume. A service node keeps its public address for its next machine."""
        remove(self.things, Kind.SERVER, node.name)
        self.folder.note_host(node.ssh_host)
        if self._is_service_node(node.name):
            remove(self.things, Kind.VOLUME, node.name)
        else:
            self.folder.forget_node(node.name)

    def _order(self, name: str, size: str) -> list[BoundAction]:
        """Have Hetzner make a server that is off. The address of a web node comes and goes with it."""
        kind = self.catalogue.on_sale(self.settings.server_type(size), self.settings.location)
        image = self.catalogue.image(self._environment.terms[DEBIAN_VERSION], kind)
        client, labels, location = self._cloud.client, self.settings.labels, Location(name=self.settings.location)
        key, firewall = self.surroundings.key(self._public_key()), self.surroundings.firewall()
        group = address = None
        if self._is_service_node(name):
            group = self.surroundings.group()
            address = self.things.have(
                Kind.ADDRESS,
                name,
                lambda: [client.primary_ips.create("ipv4", name, location, auto_delete=False, labels=labels).action],
            )
            await_free_address(self.things, name)
        made = client.servers.create(
            name,
            ServerType(name=kind.name),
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
        return [made.action, *made.next_actions]

    def _give_volume(self, name: str, server: BoundServer) -> None:
        def make() -> list[BoundAction]:
            made = self._cloud.client.volumes.create(
                self.settings.volume_gb,
                name,
                self.settings.labels,  # type: ignore[arg-type]
                Location(name=self.settings.location),
                format="ext4",
            )
            return [made.action, *made.next_actions]

        def attach(volume: BoundVolume) -> BoundAction | None:
            if volume.server is None:
                return volume.attach(server, automount=False)
            if volume.server.id != server.id:
                raise TrivetError(
                    f"the volume {volume.name} is attached to another server than {server.name}",
                    "detach it in Hetzner's console, if nobody needs it; then repeat or resume the command",
                )
            return None

        self.things.have(Kind.VOLUME, name, make)
        self.things.change(f"attaching the volume {name}", Kind.VOLUME, name, attach)

    def _power_on(self, name: str) -> None:
        what = f"starting the server {name}"
        self.things.change(what, Kind.SERVER, name, lambda found: found.power_on() if _is_off(found) else None)

    def _is_service_node(self, name: str) -> bool:
        return any(node.name == name for node in self._environment.nodes)

    def _public_key(self) -> str:
        key = self._environment.variables.get("ansible_ssh_private_key_file")
        if not key:
            raise InputError(
                f"{self._environment.inventory}: ansible_ssh_private_key_file is not set; a new server gets that key"
            )
        return public_key(Path(str(key)))

    def _private_address(self, server: BoundServer) -> str:
        """Its address in the environment's network; empty where it has none."""
        network = self.things.need(Kind.NETWORK)
        return next((str(net.ip) for net in server.private_net or () if net.network.id == network.id), "")

    def _free_address(self) -> str:
        """One for a web node. Hetzner's own choice might be that of a node which is being replaced."""
        taken = {node.address for node in self._environment.machines}
        taken |= {net.ip for server in self.things.everybodys(Kind.SERVER) for net in server.private_net or ()}
        for host in range(FIRST_WEB_HOST, self.settings.network.num_addresses - 1):
            if self.settings.address(host) not in taken:
                return self.settings.address(host)
        raise TrivetError(f"the network {self.settings.network} has no address left")

    def _refuse_another(self, server: BoundServer, address: str) -> None:
        found = self._private_address(server)
        if found != address:
            raise InputError(
                f"the server {server.name} has the private address {found or 'none'}, "
                f"and {self._environment.inventory} says {address}",
                f"attach it to the network {self.settings.environment} with that address in Hetzner's console",
            )


def _is_off(server: BoundServer) -> bool:
    return bool(server.status == "off")
