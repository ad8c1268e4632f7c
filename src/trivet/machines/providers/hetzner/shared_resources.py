# SPDX-License-Identifier: GPL-3.0-or-later
"""The resources that an environment's servers share: network, firewall, placement group and SSH key. All are free."""

from __future__ import annotations

import base64
import hashlib

from hcloud.firewalls import BoundFirewall, FirewallRule
from hcloud.networks import BoundNetwork, NetworkSubnet
from hcloud.placement_groups import BoundPlacementGroup
from hcloud.ssh_keys import BoundSSHKey

from trivet.machines.providers.hetzner.catalogue import Catalogue
from trivet.machines.providers.hetzner.resources import Kind, Resources

ANY_ADDRESS = ["0.0.0.0/0"]


class SharedResources:
    """Return each shared resource, creating it if it is missing."""

    def __init__(self, resources: Resources, catalogue: Catalogue) -> None:
        self._resources = resources
        self._catalogue = catalogue
        self._client = resources.cloud.client
        self._name = resources.settings.environment
        self._labels = resources.settings.labels

    def network(self) -> BoundNetwork:
        """Return the private network, which has a single subnet."""
        addresses = str(self._resources.settings.network)

        def make() -> tuple[()]:
            zone = self._catalogue.location(self._resources.settings.location).network_zone
            subnet = NetworkSubnet(addresses, "cloud", zone)
            self._client.networks.create(self._name, addresses, [subnet], labels=self._labels)
            return ()

        network: BoundNetwork = self._resources.ensure(Kind.NETWORK, self._name, make)
        return network

    def firewall(self) -> BoundFirewall:
        """Return the firewall, which allows only SSH and ICMP. The nodes limit SSH to the admin networks themselves."""
        rules = [FirewallRule("in", "tcp", ANY_ADDRESS, "22"), FirewallRule("in", "icmp", ANY_ADDRESS)]
        firewall: BoundFirewall = self._resources.ensure(
            Kind.FIREWALL,
            self._name,
            lambda: self._client.firewalls.create(self._name, rules, self._labels).actions or (),  # type: ignore[arg-type]
        )
        return firewall

    def group(self) -> BoundPlacementGroup:
        """Return the placement group, which keeps the service nodes on different physical hosts."""
        group: BoundPlacementGroup = self._resources.ensure(
            Kind.GROUP,
            self._name,
            lambda: [self._client.placement_groups.create(self._name, "spread", self._labels).action],
        )
        return group

    def key(self, public: str) -> BoundSSHKey:
        """Return the SSH key. A project cannot have a key twice, so an existing one is reused and left unlabelled."""
        keys = self._client.ssh_keys
        fingerprint = hashlib.md5(base64.b64decode(public.split()[1]), usedforsecurity=False).digest().hex(":")
        name = f"{self._name}-{fingerprint.replace(':', '')[:8]}"
        return self._resources.cloud.call_with_retries(
            f"creating the SSH key {name}",
            lambda: keys.get_by_fingerprint(fingerprint) or keys.create(name, public, self._labels),
        )
