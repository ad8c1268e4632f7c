# SPDX-License-Identifier: GPL-3.0-or-later
"""Provision and destroy an environment's machines at Hetzner."""

from __future__ import annotations

import secrets
import shlex
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from trivet.errors import InputError
from trivet.machines.ansible import load_environment
from trivet.machines.providers import hetzner
from trivet.machines.providers.hetzner import folder as files
from trivet.machines.providers.hetzner import settings as usual
from trivet.machines.providers.hetzner.folder import InventoryFiles, public_key, validate_token
from trivet.machines.providers.hetzner.settings import NETWORK, VOLUME_GB, Settings
from trivet.machines.providers.price import Price
from trivet.machines.providers.progress import ProgressCallback, ignore_progress
from trivet.model import Environment
from trivet.model.size import size_named
from trivet.operations.new_inventory import (
    EnvironmentKind,
    InventoryRequest,
    ProviderSettings,
    check_name,
    create_inventory,
)
from trivet.user_input import host, is_host

if TYPE_CHECKING:
    from trivet.machines.providers.hetzner.provisioning import HetznerProvisioner

__all__ = [
    "NETWORK",
    "VOLUME_GB",
    "Offer",
    "Price",
    "ProviderCatalog",
    "ProvisionRequest",
    "check_request",
    "has_token",
    "load_existing_inventory",
    "resources_for",
    "store_credentials",
    "validate_token",
]


@dataclass(frozen=True, slots=True)
class ProvisionRequest:
    """The options for the machines to create. None selects the default.

    Attributes:
        dedicated: Use only servers with dedicated CPUs.
        one_server: Start with one server, which ``trivet grow`` can turn into three.
    """

    location: str | None = None
    network: str | None = None
    volume_gb: int | None = None
    dedicated: bool = False
    one_server: bool = False


@dataclass(frozen=True, slots=True)
class Offer:
    """The inventory, price and resources of a proposed environment."""

    answers: InventoryRequest
    price: Price
    things: list[str]

    def accept(self, folder: Path, token: str, *, mail_password: str = "") -> Environment:
        """Write the inventory directory. Nothing is billed until ``Environment.create_machines``."""
        environment = create_inventory(folder, self.answers, mail_password=mail_password)
        store_credentials(environment, token)
        return environment


def check_request(request: InventoryRequest, options: ProvisionRequest) -> None:
    """Validate the options before any prompt or API request."""
    hetzner.require_hcloud()
    check_name(request.name)
    size_named(request.size)
    for domain in request.domains:
        if not is_host(host(domain.strip())):
            raise InputError(f"--domain {domain!r} is not a valid host name, such as shop.example.com")
    if request.key:
        public_key(Path(request.key))
    usual.parse_network(options.network or NETWORK, "--network")
    usual.parse_volume_gb(VOLUME_GB if options.volume_gb is None else options.volume_gb, "--volume-gb")


class ProviderCatalog:
    """The locations and prices that a Hetzner API token can access. Creates nothing.

    Raises:
        InputError: The Hetzner client library is not installed.
    """

    def __init__(self, token: str, tell: ProgressCallback = ignore_progress) -> None:
        hetzner.require_hcloud()
        from trivet.machines.providers.hetzner.catalogue import Catalogue
        from trivet.machines.providers.hetzner.cloud import Cloud

        self._endpoint = usual.resolve_endpoint()
        advice = "create a read and write token in Hetzner's console: your project, Security, API tokens"
        self._cloud = Cloud(self._endpoint, token, advice, tell)
        self._catalogue = Catalogue(self._cloud)

    def locations(self) -> dict[str, str]:
        """Return the city of each location, by name."""
        return {str(location.name): str(location.city) for location in self._catalogue.locations}

    def offer(self, answers: InventoryRequest, wish: ProvisionRequest) -> Offer:
        """Choose the cheapest servers for the size, and the resources that they need.

        Args:
            answers: The inventory request, without nodes and addresses.

        Raises:
            InputError: A value is invalid, Hetzner has no suitable server, or a name is already used in the project.
        """
        from trivet.machines.providers.hetzner.resources import Resources

        check_request(answers, wish)
        location = str(self._catalogue.location(wish.location or "").name)
        settings = Settings(
            environment=answers.name,
            id=f"t{secrets.token_hex(8)}",
            location=location,
            server_types=self._catalogue.choose(location, answers.size, dedicated=wish.dedicated),
            network=usual.parse_network(wish.network or NETWORK, "--network"),
            volume_gb=wish.volume_gb or VOLUME_GB,
            balancer_type=usual.BALANCER_TYPE,
            endpoint=self._endpoint,
        )
        numbers = range(1 if wish.one_server else answers.kind.node_count)
        missing = Resources(self._cloud, settings).missing(f"{answers.name}-{number + 1}" for number in numbers)
        balancer = settings.address(usual.BALANCER_HOST)
        complete = replace(
            answers,
            nodes=[settings.address(usual.FIRST_NODE_HOST + number) for number in numbers],
            # A placeholder until the load balancer has a public address.
            balancers=[balancer],
            balancer_networks=[f"{balancer}/32"],
            rented=_provider_settings(settings, own_key=not answers.key),
        )
        price = self._catalogue.price(settings, answers.size, len(numbers))
        return Offer(complete, price, [f"{kind.word} {name}" for kind, name in missing])


def _provider_settings(settings: Settings, *, own_key: bool) -> ProviderSettings:
    known_hosts = shlex.quote(f'UserKnownHostsFile="{{{{ inventory_dir }}}}/{files.KNOWN_HOSTS}"')
    login = {"ansible_ssh_common_args": f"-o {known_hosts} -o StrictHostKeyChecking=yes -o IdentitiesOnly=yes"}
    secret_files = {str(files.TOKEN): "the token for Hetzner, encrypted"}
    if own_key:
        login["ansible_ssh_private_key_file"] = f"{{{{ inventory_dir }}}}/{files.KEY}"
        secret_files[str(files.KEY)] = "the SSH key of the machines"
    return ProviderSettings(hetzner.NAME, settings.variables(), login, secret_files)


def load_existing_inventory(directory: Path, request: InventoryRequest, options: ProvisionRequest) -> Environment:
    """Load the inventory that an earlier ``init --provider`` wrote.

    Raises:
        InputError: The directory has other content, or a non-default option differs from the earlier run.
    """
    if not (directory / files.SETTINGS).is_file():
        raise InputError(
            f"{directory} already exists; nothing was written", f"choose another directory, or edit {directory}"
        )
    environment = load_environment(str(directory.absolute()))
    if environment.provider != hetzner.NAME:
        raise InputError(
            f"{directory} already exists, with provider {environment.provider}; nothing was written",
            "choose another directory",
        )
    settings, defaults = Settings.of(environment), InventoryRequest(EnvironmentKind.PRODUCTION, "", (), (), ())
    compared = {
        "--kind": (request.kind is not defaults.kind and request.kind.value, environment.branch),
        "--size": (request.size != defaults.size and request.size, environment.size),
        "--domain": (" ".join(host(name.strip()) for name in request.domains), " ".join(environment.domains)),
        "--one-server": (options.one_server, len(environment.nodes) == 1),
        "--location": (options.location, settings.location),
        "--network": (options.network, str(settings.network)),
        "--volume-gb": (options.volume_gb, settings.volume_gb),
    }
    for option, (given, written) in compared.items():
        if given and given != written:
            raise InputError(
                f"{option} is {given}, but {directory} was created with {written}; nothing was changed",
                f"omit {option} to resume; or run trivet destroy {directory}, remove the directory, and start again",
            )
    return environment


def has_token(environment: Environment) -> bool:
    return InventoryFiles(environment.inventory).has_token()


def store_credentials(environment: Environment, token: str = "") -> None:
    """Store the encrypted token in the inventory, and generate an SSH key unless a machine already uses one.

    An empty token keeps the existing one.
    """
    folder = InventoryFiles(environment.inventory)
    if token:
        folder.save_token(token)
    key = Path(str(environment.variables.get("ansible_ssh_private_key_file")))
    if key == folder.path / files.KEY and not any(folder.has_node(node.name) for node in environment.nodes):
        folder.ensure_key()


def resources_for(environment: Environment, log: ProgressCallback = ignore_progress) -> HetznerProvisioner:
    """Return the manager of an environment's Hetzner resources. Raise InputError for any other provider."""
    if environment.provider != hetzner.NAME:
        lab = environment.variables.get("trivet_lab")
        raise InputError(
            f"{environment.inventory}: trivet_provider is {environment.provider}: Trivet did not create its machines",
            f"trivet lab down {lab}" if lab else "delete or reinstall them yourself",
        )
    hetzner.require_hcloud()
    from trivet.machines.providers.hetzner.provisioning import HetznerProvisioner

    return HetznerProvisioner(environment, log)


@dataclass(frozen=True, slots=True)
class Resource:
    """A server, volume, address or other resource at the provider."""

    kind: str
    name: str
    id: int


class PreparedDestroy:
    """The resources that would be removed. Nothing has been changed yet.

    Attributes:
        refusals: Why they cannot be removed.
    """

    def __init__(self, environment: Environment, tell: ProgressCallback) -> None:
        self._rental = resources_for(environment, tell)
        self._resources, refusals = self._rental.plan_removal()
        self.resources = tuple(Resource(resource.kind.word, resource.name, resource.id) for resource in self._resources)
        self.refusals = tuple(refusals)

    def check(self) -> None:
        """Raise InputError if the resources cannot be removed."""
        if self.refusals:
            advice = "change that in Hetzner's console, and try again"
            raise InputError(f"{self.refusals[0]}; nothing was changed", advice)

    def apply(self) -> None:
        """Remove the resources, with all their data."""
        self.check()
        self._rental.destroy(self._resources)
