# SPDX-License-Identifier: GPL-3.0-or-later
"""An inventory as written by ``trivet init --provider hetzner``, loaded without Ansible, and a fake clock."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from tests.hetzner.api import TOKEN
from trivet.machines.providers.hetzner import folder as files
from trivet.machines.providers.hetzner.provider import HetznerProvider
from trivet.machines.providers.hetzner.provisioning import HetznerProvisioner
from trivet.model import Environment, Node
from trivet.operations.new_inventory import EnvironmentKind, InventoryRequest, inventory_files
from trivet.operations.provisioning import ProviderCatalog, ProvisionRequest

ANSWERS = InventoryRequest(EnvironmentKind.PRODUCTION, "shop", (), (), ["shop.example"])
PUBLIC_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
NODES = ["shop-1", "shop-2", "shop-3"]


class Clock:
    """A replacement for the ``time`` module."""

    def __init__(self) -> None:
        self.now = 0.0

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds


class Shop:
    """An inventory directory, and a provider for its current contents.

    Attributes:
        said: The reported progress messages.
        variables: Overrides for the variables in the files.
        web: Web node addresses by name.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.said: list[str] = []
        self.variables: dict[str, Any] = {}
        self.web: dict[str, str] = {}
        written = inventory_files(ProviderCatalog(TOKEN).offer(ANSWERS, ProvisionRequest("fsn1")).answers)
        self.write({**written, files.TOKEN: TOKEN, f"{files.KEY}.pub": PUBLIC_KEY})

    def write(self, texts: Mapping[Any, str]) -> None:
        for name, text in texts.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)

    def _read(self, name: Path | str) -> Any:
        file = self.folder / name
        text = file.read_text().replace("{{ inventory_dir }}", str(self.folder)) if file.exists() else "{}"
        return yaml.load(text, yaml.CSafeLoader)

    def load(self) -> Environment:
        nodes = self._read("hosts.yml")["all"]["children"]["trivet_nodes"]["hosts"]
        web = {name: {"ansible_host": ip, "trivet_node_id": 11 + at} for at, (name, ip) in enumerate(self.web.items())}
        shared = self._read(files.SETTINGS) | self.variables
        hosts = {
            name: shared | own | self._read(f"host_vars/{name}/hetzner.yml") for name, own in (nodes | web).items()
        }
        listing = {"trivet_nodes": {"hosts": nodes}, "trivet_web": {"hosts": web}, "_meta": {"hostvars": hosts}}
        return Environment.from_inventory(listing, self.folder)

    def node(self, name: str = "shop-2") -> Node:
        return self.load().node(name)

    def provider(self) -> HetznerProvider:
        return HetznerProvider(self.load(), self.said.append)

    def rental(self) -> HetznerProvisioner:
        return HetznerProvisioner(self.load(), self.said.append)

    def destroy(self) -> None:
        self.rental().destroy(self.rental().plan_removal()[0])

    def known_hosts(self) -> dict[str, str]:
        file = self.folder / files.KNOWN_HOSTS
        return dict(line.split(" ", 1) for line in file.read_text().splitlines()) if file.exists() else {}
