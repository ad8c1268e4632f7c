# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet init``: an inventory folder of the operator's own."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Mapping
from dataclasses import replace
from enum import StrEnum
from pathlib import Path
from typing import Annotated

import typer
from rich.text import Text

from trivet.api import create_inventory, inventory_settings
from trivet.api._cli import NETWORK, VOLUME_GB, blocked_port, relay_user, relay_variables
from trivet.api.types import BackupStore, EnvironmentKind, InventoryRequest, ProvisionRequest, Shop
from trivet.cli.arguments import Json, Yes
from trivet.cli.output import output_for
from trivet.cli.provision import Order
from trivet.errors import InputError
from trivet.user_input import secret_line, trimmed

SEARCH_FOLDER, SEARCH_KEY = "search_repository_local_directory", "search_repository_key_file"


class Provider(StrEnum):
    """The providers that make a whole environment."""

    HETZNER = "hetzner"


def init(
    folder: Annotated[Path, typer.Argument(metavar="DIR", help="The folder to write; its name becomes ENV.")],
    kind: Annotated[
        EnvironmentKind, typer.Option(help="Which environment of the platform: integration has one node.")
    ] = (EnvironmentKind.PRODUCTION),
    node: Annotated[
        list[str] | None,
        typer.Option(
            metavar="HOST[=PRIVATE]",
            help="Where SSH reaches a machine, and its private IPv4 address where that is another. Once for each.",
        ),
    ] = None,
    gateway: Annotated[
        list[str] | None,
        typer.Option(metavar="ADDRESS", help="A free address of the machines' network. As many as machines."),
    ] = None,
    domain: Annotated[
        list[str] | None, typer.Option(metavar="NAME", help="A host name of the shop, the main one first.")
    ] = None,
    size: Annotated[str, typer.Option(help="CPU total of the nodes: 6, 12, 24, 48 or 96.")] = "6",
    user: Annotated[str, typer.Option(help="The login. One that is not root becomes root by sudo.")] = "root",
    port: Annotated[int | None, typer.Option(help="Port of SSH, when it is not 22.")] = None,
    key: Annotated[str, typer.Option(metavar="FILE", help="Private key, when SSH does not find it by itself.")] = "",
    jump: Annotated[str, typer.Option(metavar="HOST", help="The bastion, as `ssh -J` takes it.")] = "",
    shop: Annotated[Shop, typer.Option(help="What the environment serves: your Magento, or the demo shop.")] = (
        Shop.MAGENTO
    ),
    search_packages: Annotated[
        Path | None,
        typer.Option(metavar="FOLDER", help="Folder of this machine with the search engine's package."),
    ] = None,
    mail_relay: Annotated[
        str | None,
        typer.Option(
            metavar="HOST[:PORT]", help="The mail server that takes the shop's messages. Without it none leaves."
        ),
    ] = None,
    mail_user: Annotated[
        str, typer.Option(metavar="NAME", help="Its login. The password is asked, or read from standard input.")
    ] = "",
    json: Json = False,
    balancer: Annotated[
        list[str] | None,
        typer.Option(metavar="ADDRESS", help="Where customers reach your load balancer; instead of --gateway."),
    ] = None,
    balancer_network: Annotated[
        list[str] | None, typer.Option(metavar="CIDR", help="Where that load balancer connects to the machines from.")
    ] = None,
    search_key: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="Key of the search engine's vendor; instead of --search-packages."),
    ] = None,
    search_fingerprint: Annotated[
        str, typer.Option(metavar="HEX", help="Fingerprint of that key, as the vendor publishes it.")
    ] = "",
    provider: Annotated[
        Provider | None, typer.Option(help="Rent the machines there, and set them up. This costs money.")
    ] = None,
    location: Annotated[
        str | None, typer.Option(metavar="NAME", help="With --provider: where, such as fsn1 or ash.")
    ] = None,
    dedicated: Annotated[
        bool, typer.Option("--dedicated", help="With --provider: cores that no other customer has.")
    ] = False,
    volume_gb: Annotated[
        int | None, typer.Option(help=f"With --provider: room for the shared files; {VOLUME_GB} by default.")
    ] = None,
    network: Annotated[
        str | None, typer.Option(metavar="CIDR", help=f"With --provider: the private network; {NETWORK} by default.")
    ] = None,
    plan: Annotated[bool, typer.Option("--plan", help="With --provider: only say the price.")] = False,
    yes: Yes = False,
    project: Annotated[
        Path | None,
        typer.Option(metavar="DIR", help="Choose Debian, PHP, MariaDB and OpenSearch for this repository."),
    ] = None,
    release: Annotated[
        str | None, typer.Option(metavar="NAME", help="Debian of the machines: trixie (13) or bookworm (12).")
    ] = None,
    backup_store: Annotated[
        str | None,
        typer.Option(
            metavar="STORE",
            help="Where backups go: s3:https://HOST/BUCKET, rest:https://HOST/, or a machine as HOST[=PRIVATE]. "
            "The keys of S3 are asked, or read from $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY.",
        ),
    ] = None,
) -> None:
    """Write an inventory folder of your own: machines, settings, README. Touches no machine, unless you rent them.

    Asks for the machines, gateway addresses, domain and search package that no option names, and for Production's mail
    relay and backup store. Staging sends no mail unless you name a relay.

    With --provider it asks for a token and a location instead of machines, and says the monthly price. Then it makes
    the machines and a load balancer, and converges. Run it again to go on after an error or Ctrl-C. The token may be in
    $HCLOUD_TOKEN, or the first line of standard input.

    Example: trivet init shop --project ~/project --user admin --jump bastion.example.com
    --node 10.0.0.11 --node 10.0.0.12 --node 10.0.0.13
    --gateway 10.0.0.21 --gateway 10.0.0.22 --gateway 10.0.0.23 --domain shop.example.com
    """
    output = output_for(json)
    asks = sys.stdin.isatty() and not json
    platform = inventory_settings(project, release=release)
    given = InventoryRequest(
        kind=kind,
        name=folder.absolute().name,
        nodes=node or (),
        gateways=gateway or (),
        domains=domain or (),
        size=size,
        user=user,
        port=port,
        key=str(Path(key).expanduser().absolute()) if key else "",
        jump=jump,
        shop=shop,
        variables={**platform, **_search_source(search_packages, search_key, search_fingerprint)},
        balancers=balancer or (),
        balancer_networks=balancer_network or (),
    )

    def completed() -> InventoryRequest:
        answers = _with_shop(given if provider else _with_machines(given, asks), asks, mail_relay, mail_user)
        answers = replace(answers, backup=_backup_store(backup_store, asks, answers.kind))
        if provider and answers.backup.machine:
            raise InputError("with --provider, the backup store must be an S3 bucket or a REST server")
        if provider and (warning := blocked_port(provider, answers.variables)):
            output.event("warning", text=f"warning: {warning}")
        return _with_search_source(answers, asks, needed=not plan) if provider else answers

    if provider:
        of_own = {"--node": node, "--gateway": gateway, "--balancer": balancer, "--balancer-network": balancer_network}
        _refuse({**of_own, "--user": user != "root", "--port": port, "--jump": jump}, "is for machines that you have")
        order = Order(folder, ProvisionRequest(location, network, volume_gb, dedicated), output, asks, plan, yes)
        order.carry_out(given, completed, lambda answers: _password(asks, answers))
        return
    of_rented = {"--location": location, "--network": network, "--volume-gb": volume_gb, "--dedicated": dedicated}
    _refuse({**of_rented, "--plan": plan}, "needs --provider")
    answers = completed()
    environment = create_inventory(folder, answers, mail_password=_password(asks, answers))
    files = sorted(str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file())
    if json:
        output.data({"environment": environment.label, "folder": str(folder.absolute()), "files": files})
        return
    output.print(f"wrote {folder}: {', '.join(files)}")
    if project is not None:
        output.print(Text(f"chosen for {project}: {', '.join(f'{name}: {item}' for name, item in platform.items())}"))
    if kind is EnvironmentKind.PRODUCTION and not answers.backup.variables:
        output.print("note: Production has no backups until you name a store: docs/how-to/backups.md")
    output.print(f"next: trivet doctor {environment.label}")


def _refuse(options: Mapping[str, object], why: str) -> None:
    """Refuse options that would have no effect.

    Raises:
        InputError: names the first one that is given.
    """
    for option, value in options.items():
        if value:
            raise InputError(f"{option} {why}", "trivet init --help")


def _with_machines(answers: InventoryRequest, asks: bool) -> InventoryRequest:
    """With the machines, and the way of customers to them, that no option names."""
    count = answers.kind.node_count
    question = "Machine {}: where SSH reaches it (HOST, or HOST=PRIVATE)"
    answers = replace(answers, nodes=answers.nodes or _asked(asks, "--node", count, question))
    if answers.gateways or answers.balancers or answers.balancer_networks:
        return answers
    question = "Gateway address {}: free, in the machines' network"
    return replace(answers, gateways=_asked(asks, "--gateway", count, question))


def _with_shop(answers: InventoryRequest, asks: bool, relay: str | None, user: str) -> InventoryRequest:
    """With the domain, the folder of the search package and the mail relay that no option names."""
    domains = answers.domains or _asked(asks, "--domain", 1, "Host name of the shop")
    search = answers.variables
    if asks and not search.keys() & {SEARCH_FOLDER, SEARCH_KEY}:
        question = "Folder with the search engine's package (empty: you take it from its vendor)"
        said = typer.prompt(question, default="", show_default=False)
        search = {**search, **_search_source(Path(said) if said else None)}
    if relay is None:
        relay, user = _asked_relay(asks and answers.kind is EnvironmentKind.PRODUCTION, user)
    return replace(answers, domains=domains, variables={**search, **relay_variables(relay, user)})


def _search_source(folder: Path | None, key: Path | None = None, fingerprint: str = "") -> dict[str, str]:
    """Where the search engine's package comes from; nothing where that is set later.

    Raises:
        InputError: the options do not fit together.
    """
    if bool(key) != bool(fingerprint) or (folder and key):
        raise InputError("give --search-packages, or --search-key with --search-fingerprint", "trivet init --help")
    if key:
        return {SEARCH_KEY: str(key.expanduser().absolute()), "search_repository_key_fingerprint": fingerprint}
    return {SEARCH_FOLDER: str(folder.expanduser().absolute())} if folder else {}


def _with_search_source(answers: InventoryRequest, asks: bool, *, needed: bool) -> InventoryRequest:
    """With a source that is there: the converge that follows at once needs it, and the machines are billed by then.

    Raises:
        InputError: there is none.
    """
    if not needed:
        return answers
    variables = dict(answers.variables)
    if asks and not variables.keys() & {SEARCH_FOLDER, SEARCH_KEY}:
        key = Path(typer.prompt("File with the key of the search engine's vendor"))
        variables |= _search_source(None, key, typer.prompt("Its fingerprint, as the vendor publishes it"))
    source = variables.get(SEARCH_FOLDER) or variables.get(SEARCH_KEY)
    if not source or not Path(source).exists():
        wrong = f"{source} does not exist" if source else "--search-packages or --search-key is needed"
        raise InputError(f"{wrong}: Debian has no search engine", "see docs/how-to/set-up.md#search-packages")
    return replace(answers, variables=variables)


def _asked_relay(asks: bool, user: str) -> tuple[str, str]:
    """The mail relay and its user; nothing where nobody is to be asked."""
    if not asks:
        return "", user
    server = _valid_answer("Mail server that takes the shop's messages (empty: none leaves)", relay_variables)
    if server and not user:
        user = typer.prompt("Your login there (empty: none)", default="", show_default=False)
    return server, user


def _valid_answer(question: str, parse: Callable[[str], object]) -> str:
    """Ask until the answer is valid, so that a typo does not lose the earlier answers."""
    while True:
        answer: str = typer.prompt(question, "", show_default=False).strip()
        try:
            parse(answer)
        except InputError as error:
            typer.echo(error.message, err=True)
        else:
            return answer


def _backup_store(given: str | None, asks: bool, kind: EnvironmentKind) -> BackupStore:
    """The store with its credentials; Production is asked for one.

    Raises:
        InputError: It is not valid, or a credential is missing.
    """
    if given is None and asks and kind is EnvironmentKind.PRODUCTION:
        question = "Where backups go: s3:https://HOST/BUCKET, rest:https://HOST/, or a machine (empty: no backups)"
        given = _valid_answer(question, BackupStore.parse)
    store, credentials = BackupStore.parse(given or ""), {}
    for name in store.needed_credentials:
        # The variables of an interactive shell are often those of another account.
        value = typer.prompt(name, hide_input=True) if asks else os.environ.get(name, "")
        if not (value := trimmed(value)):
            raise InputError(f"the backup store needs ${name}", "trivet init --help")
        credentials[name] = value
    return replace(store, credentials=credentials)


def _password(asks: bool, answers: InventoryRequest) -> str:
    """The password of the relay's user; empty where there is no such user.

    Raises:
        InputError: none is given.
    """
    user = relay_user(answers.variables)
    if not user:
        return ""
    said: str = typer.prompt(f"Password of {user}", hide_input=True) if asks else secret_line(sys.stdin.buffer)
    if not said:
        raise InputError(f"the mail user {user} needs a password: give it on standard input", "trivet init --help")
    return said


def _asked(asks: bool, option: str, count: int, question: str) -> list[str]:
    """Answers of the operator.

    Raises:
        InputError: there is nobody to ask.
    """
    if not asks:
        times = f"{count} times" if count > 1 else "once"
        raise InputError(f"{option} is needed {times}, since nobody can be asked here", "trivet init --help")
    return [typer.prompt(question.format(number)) for number in range(1, count + 1)]
