# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet init``: create an inventory directory."""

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
from trivet.api._cli import (
    NETWORK,
    VOLUME_GB,
    allow_local_login,
    blocked_port,
    build_search_package,
    relay_user,
    relay_variables,
    search_build_directory,
)
from trivet.api.types import BackupStore, EnvironmentKind, InventoryRequest, ProvisionRequest, Shop
from trivet.cli.arguments import Json, Yes
from trivet.cli.output import Output
from trivet.cli.provision import ProvisionCommand
from trivet.errors import InputError
from trivet.user_input import read_secret_line, trim_pasted

SEARCH_DIRECTORY, SEARCH_KEY = "search_repository_local_directory", "search_repository_key_file"


class Provider(StrEnum):
    HETZNER = "hetzner"


def init(
    folder: Annotated[Path, typer.Argument(metavar="DIR", help="Directory to create. Its name becomes ENV.")],
    kind: Annotated[EnvironmentKind, typer.Option(help="An integration environment has one node.")] = (
        EnvironmentKind.PRODUCTION
    ),
    node: Annotated[
        list[str] | None,
        typer.Option(
            metavar="HOST[=PRIVATE]",
            help="SSH host, and private IPv4 address if different. Once, or three times.",
        ),
    ] = None,
    gateway: Annotated[
        list[str] | None,
        typer.Option(metavar="ADDRESS", help="Unused address in the nodes' network. One for each of three nodes."),
    ] = None,
    domain: Annotated[list[str] | None, typer.Option(metavar="NAME", help="Shop domain, the main one first.")] = None,
    size: Annotated[str, typer.Option(help="Total CPUs: 6, 12, 24, 48 or 96.")] = "6",
    user: Annotated[str, typer.Option(help="SSH user: root, or one with sudo.")] = "root",
    port: Annotated[int | None, typer.Option(help="SSH port.")] = None,
    key: Annotated[str, typer.Option(metavar="FILE", help="SSH private key.")] = "",
    jump: Annotated[str, typer.Option(metavar="HOST", help="Bastion host, as for `ssh -J`.")] = "",
    shop: Annotated[Shop, typer.Option(help="Application to run.")] = (Shop.MAGENTO),
    search_packages: Annotated[
        Path | None,
        typer.Option(metavar="DIR", help="Local directory with the search engine package."),
    ] = None,
    mail_relay: Annotated[
        str | None,
        typer.Option(metavar="HOST[:PORT]", help="SMTP relay. Without one, no mail is sent."),
    ] = None,
    mail_user: Annotated[
        str, typer.Option(metavar="NAME", help="Relay user. The password is read from a prompt or stdin.")
    ] = "",
    json: Json = False,
    balancer: Annotated[
        list[str] | None,
        typer.Option(metavar="ADDRESS", help="Your load balancer's address, instead of --gateway."),
    ] = None,
    balancer_network: Annotated[
        list[str] | None, typer.Option(metavar="CIDR", help="Source network of that load balancer.")
    ] = None,
    search_key: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="Vendor's signing key, instead of --search-packages."),
    ] = None,
    search_fingerprint: Annotated[str, typer.Option(metavar="HEX", help="Published fingerprint of that key.")] = "",
    provider: Annotated[Provider | None, typer.Option(help="Create the machines there. This costs money.")] = None,
    location: Annotated[str | None, typer.Option(metavar="NAME", help="Provider location, such as fsn1.")] = None,
    dedicated: Annotated[bool, typer.Option("--dedicated", help="With --provider: use dedicated CPUs.")] = False,
    volume_gb: Annotated[
        int | None, typer.Option(help=f"With --provider: shared volume size. Default: {VOLUME_GB}.")
    ] = None,
    network: Annotated[
        str | None, typer.Option(metavar="CIDR", help=f"With --provider: private network. Default: {NETWORK}.")
    ] = None,
    plan: Annotated[bool, typer.Option("--plan", help="With --provider: only show the price.")] = False,
    yes: Yes = False,
    project: Annotated[
        Path | None,
        typer.Option(metavar="DIR", help="Choose Debian, PHP, MariaDB and OpenSearch for this repository."),
    ] = None,
    release: Annotated[
        str | None, typer.Option(metavar="NAME", help="Debian release: trixie (13) or bookworm (12).")
    ] = None,
    backup_store: Annotated[
        str | None,
        typer.Option(
            metavar="STORE",
            help="s3:https://HOST/BUCKET, rest:https://HOST/ or HOST[=PRIVATE]. "
            "S3 keys are read from a prompt, or from $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY.",
        ),
    ] = None,
    site_password: Annotated[
        bool,
        typer.Option(
            "--site-password",
            help="Outside production: require a password of visitors. It is read from a prompt, or stdin's first line.",
        ),
    ] = False,
    one_server: Annotated[
        bool, typer.Option("--one-server", help="With --provider: start with one server, and grow later.")
    ] = False,
    build_search: Annotated[
        bool, typer.Option("--build-search", help="Build the search engine's package from Maven Central. Needs root.")
    ] = False,
) -> None:
    """Create the inventory of a new environment.

    Prompts for missing values. With --provider, also shows the monthly price, creates the machines and a load balancer,
    and converges them; run it again to resume. The API token is read from $HCLOUD_TOKEN, a prompt or stdin.

    One server needs no gateway address, and can grow later. If it is this machine, root gets an SSH login to it.

    Example: trivet init shop --project ~/project --build-search --node 10.0.0.11 --domain shop.example.com

    Example: trivet init shop --project ~/project --user admin --jump bastion.example.com
    --node 10.0.0.11 --node 10.0.0.12 --node 10.0.0.13
    --gateway 10.0.0.21 --gateway 10.0.0.22 --gateway 10.0.0.23 --domain shop.example.com
    """
    output = Output(json)
    interactive = sys.stdin.isatty() and not json
    if kind is EnvironmentKind.PRODUCTION:
        _reject_options({"--site-password": site_password}, "requires --kind staging or --kind integration")
    if build_search:
        _reject_options(
            {"--search-packages": search_packages, "--search-key": search_key}, "cannot be used with --build-search"
        )
        search_packages = search_build_directory()
    # A command that needs no other answer may be part of a script, even on a terminal.
    has_questions = interactive and not (domain and (node or provider) and (search_packages or search_key))
    platform = inventory_settings(project, release=release)
    from_options = InventoryRequest(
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
        variables={**platform, **_search_source_variables(search_packages, search_key, search_fingerprint)},
        balancers=balancer or (),
        balancer_networks=balancer_network or (),
        site_password=_read_site_password() if site_password and not interactive else "",
    )

    def build_search_if_wanted() -> None:
        if build_search and not plan:
            build_search_package(from_options.variables, lambda text: output.event("progress", text=text))

    def complete_request() -> InventoryRequest:
        request = _prompt_shop_settings(
            from_options if provider else _prompt_machines(from_options, interactive),
            interactive,
            mail_relay,
            mail_user,
        )
        request = replace(request, backup=_read_backup_store(backup_store, interactive, request.kind))
        if (has_questions or (interactive and site_password)) and kind is not EnvironmentKind.PRODUCTION and not plan:
            request = _prompt_site_password(request, is_required=site_password)
        if provider and request.backup.machine:
            raise InputError("with --provider, the backup repository must be an S3 bucket or a REST server")
        if provider and (warning := blocked_port(provider, request.variables)):
            output.event("warning", text=f"warning: {warning}")
        if provider and not plan:
            build_search_if_wanted()
            return _require_search_source(request, interactive)
        return request

    if provider:
        own_machine_options = {
            "--node": node,
            "--gateway": gateway,
            "--balancer": balancer,
            "--balancer-network": balancer_network,
            "--user": user != "root",
            "--port": port,
            "--jump": jump,
        }
        _reject_options(own_machine_options, "cannot be used with --provider")
        wish = ProvisionRequest(location, network, volume_gb, dedicated, one_server)
        provisioning = ProvisionCommand(folder, wish, output, interactive, plan, yes)
        provisioning.run(from_options, complete_request, lambda request: _read_mail_password(interactive, request))
        return
    provider_options = {
        "--location": location,
        "--network": network,
        "--volume-gb": volume_gb,
        "--dedicated": dedicated,
        "--one-server": one_server,
        "--plan": plan,
    }
    _reject_options(provider_options, "requires --provider")
    request = complete_request()
    environment = create_inventory(folder, request, mail_password=_read_mail_password(interactive, request))
    has_local_login = request.is_direct and allow_local_login(environment)
    build_search_if_wanted()
    files = sorted(str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file())
    if json:
        output.data({"environment": environment.label, "folder": str(folder.absolute()), "files": files})
        return
    output.print(f"wrote {folder}: {', '.join(files)}")
    if has_local_login:
        output.print("the node is this machine: ~/.ssh now lets root log in to it, from its own address only")
    if project is not None:
        output.print(Text(f"chosen for {project}: {', '.join(f'{name}: {item}' for name, item in platform.items())}"))
    if kind is EnvironmentKind.PRODUCTION and not request.backup.variables:
        output.print("note: production has no backups until you configure a repository: docs/how-to/backups.md")
    if not request.variables.keys() & {SEARCH_DIRECTORY, SEARCH_KEY}:
        output.print("note: the converge needs a source for the search engine: docs/how-to/set-up.md#search-packages")
    output.print(f"next: trivet doctor {environment.label}")


def _reject_options(options: Mapping[str, object], reason: str) -> None:
    """Reject the first of these options that is set, because it would have no effect."""
    for option, value in options.items():
        if value:
            raise InputError(f"{option} {reason}", "trivet init --help")


def _prompt_machines(request: InventoryRequest, interactive: bool) -> InventoryRequest:
    """Prompt for the nodes and gateway addresses that the options omit."""
    request = replace(request, nodes=request.nodes or _prompt_nodes(interactive, request.kind.node_count))
    if request.gateways or request.balancers or request.balancer_networks or len(request.nodes) != 3:
        return request
    question = "Gateway address {} (unused, in the machines' network)"
    return replace(request, gateways=_prompt_values(interactive, "--gateway", 3, question))


def _prompt_nodes(interactive: bool, most: int) -> list[str]:
    if not interactive:
        times = f"once or {most} times" if most > 1 else "once"
        raise InputError(f"--node is required {times} in non-interactive mode", "trivet init --help")
    question = "SSH host of machine {} (HOST or HOST=PRIVATE{})"
    nodes = [typer.prompt(question.format(1, ""))]
    if most > 1 and (second := typer.prompt(question.format(2, "; empty: one server"), "", show_default=False).strip()):
        nodes += [second, typer.prompt(question.format(3, ""))]
    return nodes


def _prompt_shop_settings(
    request: InventoryRequest, interactive: bool, relay: str | None, user: str
) -> InventoryRequest:
    """Prompt for the domain, search package directory and mail relay that the options omit."""
    domains = request.domains or _prompt_values(interactive, "--domain", 1, "Shop domain")
    search = request.variables
    if interactive and not search.keys() & {SEARCH_DIRECTORY, SEARCH_KEY}:
        question = "Directory with the search engine package (empty: the vendor's repository, which needs its key)"
        entered = typer.prompt(question, default="", show_default=False)
        search = {**search, **_search_source_variables(Path(entered) if entered else None)}
    if relay is None:
        relay, user = _prompt_relay(interactive and request.kind is EnvironmentKind.PRODUCTION, user)
    return replace(request, domains=domains, variables={**search, **relay_variables(relay, user)})


def _search_source_variables(directory: Path | None, key: Path | None = None, fingerprint: str = "") -> dict[str, str]:
    """Return the inventory variables for the source of the search engine package, if one is given."""
    if bool(key) != bool(fingerprint) or (directory and key):
        raise InputError(
            "use either --search-packages, or --search-key with --search-fingerprint", "trivet init --help"
        )
    if key:
        return {SEARCH_KEY: str(key.expanduser().absolute()), "search_repository_key_fingerprint": fingerprint}
    return {SEARCH_DIRECTORY: str(directory.expanduser().absolute())} if directory else {}


def _require_search_source(request: InventoryRequest, interactive: bool) -> InventoryRequest:
    """Require an existing package source, because the converge needs it after billing has started."""
    variables = dict(request.variables)
    if interactive and not variables.keys() & {SEARCH_DIRECTORY, SEARCH_KEY}:
        key = Path(typer.prompt("File with the search engine vendor's signing key"))
        variables |= _search_source_variables(None, key, typer.prompt("Published fingerprint of that key"))
    source = variables.get(SEARCH_DIRECTORY) or variables.get(SEARCH_KEY)
    if not source or not Path(source).exists():
        problem = (
            f"{source} does not exist" if source else "--build-search, --search-packages or --search-key is required"
        )
        raise InputError(
            f"{problem}: Debian does not package the search engine", "see docs/how-to/set-up.md#search-packages"
        )
    return replace(request, variables=variables)


def _prompt_relay(interactive: bool, user: str) -> tuple[str, str]:
    if not interactive:
        return "", user
    server = _prompt_until_valid("SMTP relay (empty: send no mail)", relay_variables)
    if server and not user:
        user = typer.prompt("Relay user (empty: none)", default="", show_default=False)
    return server, user


def _prompt_until_valid(question: str, parse: Callable[[str], object]) -> str:
    """Prompt until the input is valid, so that a typo does not discard the earlier answers."""
    while True:
        answer: str = typer.prompt(question, "", show_default=False).strip()
        try:
            parse(answer)
        except InputError as error:
            typer.echo(error.message, err=True)
        else:
            return answer


def _read_backup_store(location: str | None, interactive: bool, kind: EnvironmentKind) -> BackupStore:
    """Return the backup repository with its credentials. For production, prompt if none is given."""
    if location is None and interactive and kind is EnvironmentKind.PRODUCTION:
        question = "Backup repository: s3:https://HOST/BUCKET, rest:https://HOST/, or a machine (empty: no backups)"
        location = _prompt_until_valid(question, BackupStore.parse)
    store, credentials = BackupStore.parse(location or ""), {}
    for name in store.needed_credentials:
        # Prefer the prompt: an interactive shell often has the variables of another account.
        value = typer.prompt(name, hide_input=True) if interactive else os.environ.get(name, "")
        if not (value := trim_pasted(value)):
            raise InputError(f"the backup repository requires ${name}", "trivet init --help")
        credentials[name] = value
    return replace(store, credentials=credentials)


def _read_site_password() -> str:
    if not (password := read_secret_line(sys.stdin.buffer)):
        raise InputError("--site-password needs a password: pass it on standard input", "trivet init --help")
    return password


def _prompt_site_password(request: InventoryRequest, *, is_required: bool) -> InventoryRequest:
    question = "Password that visitors must enter" + ("" if is_required else " (empty: none)")
    while True:
        answer = typer.prompt(question, None if is_required else "", hide_input=True, show_default=False)
        try:
            return replace(request, site_password=answer)
        except InputError as error:
            typer.echo(error.message, err=True)


def _read_mail_password(interactive: bool, request: InventoryRequest) -> str:
    """Read the relay user's password. Return an empty string if there is no such user."""
    user = relay_user(request.variables)
    if not user:
        return ""
    entered: str = (
        typer.prompt(f"Password of {user}", hide_input=True) if interactive else read_secret_line(sys.stdin.buffer)
    )
    if not entered:
        raise InputError(f"the mail user {user} needs a password: pass it on standard input", "trivet init --help")
    return entered


def _prompt_values(interactive: bool, option: str, count: int, question: str) -> list[str]:
    if not interactive:
        times = f"{count} times" if count > 1 else "once"
        raise InputError(f"{option} is required {times} in non-interactive mode", "trivet init --help")
    return [typer.prompt(question.format(number)) for number in range(1, count + 1)]
