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
from trivet.machines.providers.hetzner.folder import Folder, checked_token, public_key
from trivet.machines.providers.hetzner.settings import NETWORK, VOLUME_GB, Settings
from trivet.machines.providers.price import Price
from trivet.machines.providers.progress import Tell, silent
from trivet.model import Environment
from trivet.model.size import size_named
from trivet.operations.new_inventory import Answers, Kind, Rented, check_name, create_inventory
from trivet.user_input import host, is_host

if TYPE_CHECKING:
    from trivet.machines.providers.hetzner.provisioning import Rental

__all__ = [
    "NETWORK",
    "VOLUME_GB",
    "Offer",
    "Price",
    "ProviderCatalog",
    "ProvisionRequest",
    "begun",
    "check",
    "checked_token",
    "has_token",
    "keep_access",
    "rental_of",
]


@dataclass(frozen=True, slots=True)
class ProvisionRequest:
    """The options for the machines to create. None selects the default.

    Attributes:
        dedicated: Use only servers with dedicated CPUs.
    """

    location: str | None = None
    network: str | None = None
    volume_gb: int | None = None
    dedicated: bool = False


@dataclass(frozen=True, slots=True)
class Offer:
    """The inventory, price and resources of a proposed environment."""

    answers: Answers
    price: Price
    things: list[str]

    def accept(self, folder: Path, token: str, *, mail_password: str = "") -> Environment:
        """Write the inventory directory. Nothing is billed until ``Environment.create_machines``."""
        environment = create_inventory(folder, self.answers, mail_password=mail_password)
        keep_access(environment, token)
        return environment


def check(answers: Answers, wish: ProvisionRequest) -> None:
    """Validate the options before any prompt or API request."""
    hetzner.need_library()
    check_name(answers.name)
    size_named(answers.size)
    for domain in answers.domains:
        if not is_host(host(domain.strip())):
            raise InputError(f"--domain {domain!r} is not a valid host name, such as shop.example.com")
    if answers.key:
        public_key(Path(answers.key))
    usual.network_of(wish.network or NETWORK, "--network")
    usual.volume_gb_of(VOLUME_GB if wish.volume_gb is None else wish.volume_gb, "--volume-gb")


class ProviderCatalog:
    """The locations and prices that a Hetzner API token can access. Creates nothing.

    Raises:
        InputError: The Hetzner client library is not installed.
    """

    def __init__(self, token: str, tell: Tell = silent) -> None:
        hetzner.need_library()
        from trivet.machines.providers.hetzner.catalogue import Catalogue
        from trivet.machines.providers.hetzner.cloud import Cloud

        self._endpoint = usual.endpoint_of()
        advice = "create a read and write token in Hetzner's console: your project, Security, API tokens"
        self._cloud = Cloud(self._endpoint, token, advice, tell)
        self._catalogue = Catalogue(self._cloud)

    def locations(self) -> dict[str, str]:
        """Return the city of each location, by name."""
        return {str(location.name): str(location.city) for location in self._catalogue.locations}

    def offer(self, answers: Answers, wish: ProvisionRequest) -> Offer:
        """Choose the cheapest servers for the size, and the resources that they need.

        Args:
            answers: The inventory request, without nodes and addresses.

        Raises:
            InputError: A value is invalid, Hetzner has no suitable server, or a name is already used in the project.
        """
        from trivet.machines.providers.hetzner.resources import Resources

        check(answers, wish)
        location = str(self._catalogue.location(wish.location or "").name)
        settings = Settings(
            environment=answers.name,
            id=f"t{secrets.token_hex(8)}",
            location=location,
            server_types=self._catalogue.choose(location, answers.size, dedicated=wish.dedicated),
            network=usual.network_of(wish.network or NETWORK, "--network"),
            volume_gb=wish.volume_gb or VOLUME_GB,
            balancer_type=usual.BALANCER_TYPE,
            endpoint=self._endpoint,
        )
        numbers = range(answers.kind.node_count)
        missing = Resources(self._cloud, settings).missing(f"{answers.name}-{number + 1}" for number in numbers)
        balancer = settings.address(usual.BALANCER_HOST)
        complete = replace(
            answers,
            nodes=[settings.address(usual.FIRST_NODE_HOST + number) for number in numbers],
            # A placeholder until the load balancer has a public address.
            balancers=[balancer],
            balancer_networks=[f"{balancer}/32"],
            rented=_rented(settings, own_key=not answers.key),
        )
        price = self._catalogue.price(settings, answers.size, len(numbers))
        return Offer(complete, price, [f"{kind.word} {name}" for kind, name in missing])


def _rented(settings: Settings, *, own_key: bool) -> Rented:
    known_hosts = shlex.quote(f'UserKnownHostsFile="{{{{ inventory_dir }}}}/{files.KNOWN_HOSTS}"')
    login = {"ansible_ssh_common_args": f"-o {known_hosts} -o StrictHostKeyChecking=yes -o IdentitiesOnly=yes"}
    secret_files = {str(files.TOKEN): "the token for Hetzner, encrypted"}
    if own_key:
        login["ansible_ssh_private_key_file"] = f"{{{{ inventory_dir }}}}/{files.KEY}"
        secret_files[str(files.KEY)] = "the SSH key of the machines"
    return Rented(hetzner.NAME, settings.variables(), login, secret_files)


def begun(folder: Path, answers: Answers, wish: ProvisionRequest) -> Environment:
    """Load the inventory that an earlier ``init --provider`` wrote.

    Raises:
        InputError: The directory has other content, or a non-default option differs from the earlier run.
    """
    if not (folder / files.SETTINGS).is_file():
        raise InputError(f"{folder} already exists; nothing was written", f"choose another directory, or edit {folder}")
    environment = load_environment(str(folder.absolute()))
    if environment.provider != hetzner.NAME:
        raise InputError(
            f"{folder} already exists, with provider {environment.provider}; nothing was written",
            "choose another directory",
        )
    settings, defaults = Settings.of(environment), Answers(Kind.PRODUCTION, "", (), (), ())
    compared = {
        "--kind": (answers.kind is not defaults.kind and answers.kind.value, environment.branch),
        "--size": (answers.size != defaults.size and answers.size, environment.size),
        "--domain": (" ".join(host(name.strip()) for name in answers.domains), " ".join(environment.domains)),
        "--location": (wish.location, settings.location),
        "--network": (wish.network, str(settings.network)),
        "--volume-gb": (wish.volume_gb, settings.volume_gb),
    }
    for option, (given, written) in compared.items():
        if given and given != written:
            raise InputError(
                f"{option} is {given}, but {folder} was created with {written}; nothing was changed",
                f"omit {option} to resume; or run trivet destroy {folder}, remove the directory, and start again",
            )
    return environment


def has_token(environment: Environment) -> bool:
    """Return whether the inventory has an API token."""
    return Folder(environment.inventory).has_token()


def keep_access(environment: Environment, token: str = "") -> None:
    """Store the encrypted token in the inventory, and generate an SSH key unless a machine already uses one.

    An empty token keeps the existing one.
    """
    folder = Folder(environment.inventory)
    if token:
        folder.keep_token(token)
    key = Path(str(environment.variables.get("ansible_ssh_private_key_file")))
    if key == folder.path / files.KEY and not any(folder.has_node(node.name) for node in environment.nodes):
        folder.make_key()


def rental_of(environment: Environment, tell: Tell = silent) -> Rental:
    """Return the manager of an environment's Hetzner resources. Raise InputError for any other provider."""
    if environment.provider != hetzner.NAME:
        lab = environment.variables.get("trivet_lab")
        raise InputError(
            f"{environment.inventory}: trivet_provider is {environment.provider}: Trivet did not create its machines",
            f"trivet lab down {lab}" if lab else "delete or reinstall them yourself",
        )
    hetzner.need_library()
    from trivet.machines.providers.hetzner.provisioning import Rental

    return Rental(environment, tell)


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

    def __init__(self, environment: Environment, tell: Tell) -> None:
        self._rental = rental_of(environment, tell)
        self._things, refusals = self._rental.survey()
        self.resources = tuple(Resource(resource.kind.word, resource.name, resource.id) for resource in self._things)
        self.refusals = tuple(refusals)

    def check(self) -> None:
        """Raise InputError if the resources cannot be removed."""
        if self.refusals:
            advice = "change that in Hetzner's console, and try again"
            raise InputError(f"{self.refusals[0]}; nothing was changed", advice)

    def apply(self) -> None:
        """Remove the resources, with all their data."""
        self.check()
        self._rental.destroy(self._things)
