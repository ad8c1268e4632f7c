# SPDX-License-Identifier: GPL-3.0-or-later
"""Create and validate a new inventory directory."""

from __future__ import annotations

import json
import os
import re
import shutil
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.secrets import write_vault
from trivet.machines.ansible.yaml_writer import Literal
from trivet.model import Environment
from trivet.model.addresses import check_ingress, parse_machine
from trivet.node.specs.guard import NOINDEX
from trivet.operations.backup_store import SECRETS_FILE, BackupStore
from trivet.operations.guard.inputs import check_password
from trivet.operations.mail import PASSWORD_FILE, relay_user, store_password
from trivet.paths import shop_directory
from trivet.user_input import is_host, parse_host

NAME_PATTERN = re.compile(r"[a-z0-9](?:[a-z0-9-]{0,40}[a-z0-9])?")
"""A valid prefix for machine names. DNS and Debian do not allow underscores."""
SITE_PASSWORD, SITE_PASSWORD_FILE = "haproxy_site_password", "group_vars/all/site_password.yml"
BRICK_ON_ROOT = "files_brick_on_root_filesystem"


class EnvironmentKind(StrEnum):
    """The three environment types of Magento Cloud."""

    INTEGRATION = "integration"
    STAGING = "staging"
    PRODUCTION = "production"

    @property
    def node_count(self) -> int:
        """The number of service nodes. Staging and production may also start with one."""
        return 1 if self is EnvironmentKind.INTEGRATION else 3


class Shop(StrEnum):
    """The application that a new environment runs."""

    MAGENTO = "magento"
    DEMO = "demo"


MAGENTO: dict[str, Any] = {
    "name": "magento",
    "user": "magento",
    "uid": 880,
    "gid": 880,
    "home": "/srv/magento",
    "document_root": "/srv/magento/pub",
    "socket": "/run/php/magento.sock",
    "front_controller": "index",
    "entry_points": ["index", "get", "static", "health_check"],
    "health_page": "/health_check.php",
    "probe": "magento",
}


@dataclass(frozen=True, slots=True)
class ProviderSettings:
    """The inventory settings of a provider that creates the machines.

    Attributes:
        settings: The provider's variables.
        login: Ansible's connection variables.
        secrets: A description of each file that Git must ignore, by path.
    """

    provider: str
    settings: Mapping[str, Any]
    login: Mapping[str, Any]
    secrets: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class InventoryRequest:
    """The values from which an inventory is created.

    Attributes:
        name: The environment's name. Its nodes are called NAME-1, NAME-2 and NAME-3.
        nodes: Each node's SSH host, followed by ``=`` and its private IPv4 address if that differs.
        gateways: Unused addresses in the nodes' network, one per node. A single node needs none.
        user: The SSH user: root, or one with sudo.
        jump: The bastion host, as for ``ssh -J``.
        variables: Additional variables, such as ``search_repository_local_directory``.
        balancers: The public addresses of a load balancer, instead of gateways.
        balancer_networks: The networks that the load balancer connects from.
        rented: None for existing machines. Otherwise ``nodes`` are the private addresses of the machines to create.
        site_password: What visitors must enter from the first converge on. Not for production.
    """

    kind: EnvironmentKind
    name: str
    nodes: Sequence[str]
    gateways: Sequence[str]
    domains: Sequence[str]
    size: str = "6"
    user: str = "root"
    port: int | None = None
    key: str = ""
    jump: str = ""
    shop: Shop = Shop.MAGENTO
    variables: Mapping[str, Any] = field(default_factory=dict)
    balancers: Sequence[str] = ()
    balancer_networks: Sequence[str] = ()
    rented: ProviderSettings | None = None
    backup: BackupStore = field(default_factory=BackupStore)
    site_password: str = field(default="", repr=False)

    def __post_init__(self) -> None:
        if self.site_password:
            if self.kind is EnvironmentKind.PRODUCTION:
                raise InputError("a new production environment cannot have a site password")
            check_password(self.site_password)

    @property
    def is_direct(self) -> bool:
        """Whether customers connect to the address of the only node."""
        return len(self.nodes) == 1 and not (self.gateways or self.balancers or self.balancer_networks)


def new_inventory(directory: Path, request: InventoryRequest) -> Environment:
    """Write the inventory directory, or nothing if it is not empty or a value is invalid."""
    if is_path_in_use(directory):
        raise InputError(
            f"{directory} already exists; nothing was written", f"choose another directory, or edit {directory}"
        )
    request = _normalize(request)
    _validate(request)
    directory.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=f".{directory.name}.", dir=directory.parent) as staged:
        new = Path(staged) / directory.name
        for name, text in inventory_files(request).items():
            path = new / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        try:
            request.backup.write_secrets(load_environment(str(new)))
        except InputError as error:
            raise InputError(error.message.replace(f"{new.resolve()}: ", ""), error.next_command) from error
        if request.site_password:
            write_vault(new / SITE_PASSWORD_FILE, {SITE_PASSWORD: Literal(request.site_password)})
        if directory.exists():
            directory.rmdir()
        shutil.move(new, directory)
    return load_environment(str(directory.absolute()))


def is_path_in_use(directory: Path) -> bool:
    """Return whether the path is a file or a non-empty directory."""
    return directory.exists() and (not directory.is_dir() or any(directory.iterdir()))


def check_name(name: str) -> None:
    if not NAME_PATTERN.fullmatch(name):
        raise InputError(f"{name!r} is not a valid environment name: use lower-case letters, digits and hyphens")


def inventory_files(request: InventoryRequest) -> dict[str, str]:
    """Return the content of each inventory file, by relative path."""
    secrets = dict(request.rented.secrets) if request.rented else {}
    if relay_user(request.variables):
        secrets[str(PASSWORD_FILE)] = "the password of the mail relay, encrypted"
    if request.backup.repository:
        secrets[str(SECRETS_FILE)] = "the credentials of the backup repository, if any, encrypted"
    if request.site_password:
        secrets[SITE_PASSWORD_FILE] = "the first site password, encrypted"
    ignored = "".join(f"/{path}\n" for path in ("group_vars/all/secrets.yml", *secrets))
    rows = "".join(
        f"| `{path}` | {description}, not in Git: **back it up** |\n" for path, description in secrets.items()
    )
    return {
        "00-trivet.yml": SHARED,
        "hosts.yml": _hosts_file(request),
        "group_vars/all/environment.yml": _environment_file(request),
        "group_vars/all/application.yml": _application_file(request.shop),
        ".gitignore": f"# Keep these secrets out of Git, even if encrypted. Back them up elsewhere.\n{ignored}",
        "README.md": README.format(name=request.name, kind=request.kind.value, shop=request.shop.value, secrets=rows),
    }


def _normalize(request: InventoryRequest) -> InventoryRequest:
    """Strip whitespace from the addresses, and normalize the domains as browsers do."""
    return replace(
        request,
        nodes=["=".join(part.strip() for part in node.split("=")) for node in request.nodes],
        gateways=[gateway.strip() for gateway in request.gateways],
        balancers=[balancer.strip() for balancer in request.balancers],
        balancer_networks=[network.strip() for network in request.balancer_networks],
        domains=[parse_host(domain) for domain in request.domains],
    )


def _validate(request: InventoryRequest) -> None:
    """Reject values that would load as an inventory but cannot work on the machines."""
    check_name(request.name)
    for domain in request.domains:
        if not is_host(domain):
            raise InputError(f"--domain {domain!r} is not a valid host name, such as shop.example.com")
    check_ingress(request.gateways, request.balancers, request.balancer_networks, "init")
    count, kind = len(request.nodes), request.kind
    if count not in (1, kind.node_count):
        allowed = "1 node" if kind.node_count == 1 else f"1 or {kind.node_count} nodes"
        raise InputError(f"{kind.value} requires {allowed}, but {count} were given")
    if len(request.gateways) != count and not (request.balancers or request.is_direct):
        expected = "1 gateway address or none" if count == 1 else f"{count} gateway addresses"
        raise InputError(f"{kind.value} requires {expected}, but {len(request.gateways)} were given")
    for node in request.nodes:
        parse_machine(node, request.user)
    if request.backup.machine.partition("=")[2] in (node.rpartition("=")[2] for node in request.nodes):
        raise InputError("the backup machine is one of the nodes: losing it would also lose the backups")


def _hosts_file(request: InventoryRequest) -> str:
    lines = []
    for number, node in enumerate(request.nodes, 1):
        machine, _, private = node.partition("=")
        host_variables = {"ansible_host": machine, "trivet_address": private or machine, "trivet_node_id": number}
        if request.rented:
            del host_variables["ansible_host"]
        lines.append(f"        {request.name}-{number}: {_yaml_flow(host_variables)}")
    text = HOSTS.format(
        where=" The provider writes it into host_vars/." if request.rented else "", nodes="\n".join(lines)
    )
    if request.backup.machine:
        machine, _, private = request.backup.machine.partition("=")
        store = _yaml_flow({"ansible_host": machine, "trivet_address": private})
        text += f"    trivet_backup:\n      hosts:\n        {request.name}-backup: {store}\n"
    return text


def _environment_file(request: InventoryRequest) -> str:
    login: dict[str, Any] = {"ansible_user": request.user}
    if request.port:
        login["ansible_port"] = request.port
    if request.key:
        login["ansible_ssh_private_key_file"] = request.key
    if request.jump:
        login["ansible_ssh_common_args"] = f"-J {request.jump}"
    rented = request.rented
    if request.is_direct:
        ingress = DIRECT
    elif request.balancers:
        ingress = BALANCER.format(
            addresses=_yaml_flow(list(request.balancers)), networks=_yaml_flow(list(request.balancer_networks))
        )
    else:
        ingress = GATEWAYS.format(addresses=_yaml_flow(list(request.gateways)))
    return ENVIRONMENT.format(
        name=_yaml_flow(request.name),
        branch=request.kind.value,
        domains=_yaml_flow(list(request.domains)),
        size=_yaml_flow(request.size),
        way=ingress,
        provider=_yaml_lines({"trivet_provider": rented.provider, **rented.settings} if rented else OWN_MACHINES),
        login=_yaml_lines({**login, **(rented.login if rented else {})}),
        noindex="# " if request.kind is EnvironmentKind.PRODUCTION or NOINDEX.name in request.variables else "",
        root="" if request.is_direct and not rented and BRICK_ON_ROOT not in request.variables else "# ",
        cache="" if request.shop is Shop.MAGENTO and "cache_enabled" not in request.variables else "# ",
        further=_yaml_lines({**request.backup.variables, **request.variables}) or "{}",
    ).replace("\n{}\n", "\n")


def _application_file(shop: Shop) -> str:
    if shop is Shop.DEMO:
        return (shop_directory() / "application.yml").read_text(encoding="utf-8")
    return (
        "---\n# What each key means: "
        f"docs/reference/application.md\ntrivet_application:\n{_yaml_lines(MAGENTO, '  ')}\n"
    )


def _yaml_lines(values: Mapping[str, Any], indent: str = "") -> str:
    return "\n".join(f"{indent}{key}: {_yaml_flow(value)}" for key, value in values.items())


def _yaml_flow(value: Any) -> str:
    """Format a value as one line of YAML."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{_yaml_flow(key)}: {_yaml_flow(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_yaml_flow, value)) + "]"
    if isinstance(value, str) and YAML_PLAIN.fullmatch(value) and value not in YAML_KEYWORDS:
        return value
    return json.dumps(value, ensure_ascii=False)


YAML_PLAIN = re.compile(r"[A-Za-z/~][A-Za-z0-9/._@~-]*|\d+\.\d+\.\d+\.\d+")
"""Strings that need no quotes in YAML."""
YAML_KEYWORDS = ("y", "n", "yes", "no", "on", "off", "true", "false", "null", "~")

SHARED = """\
---
# Loads the collection's shared variables. Every other file here overrides them.
plugin: trivet.commerce.shared
"""
HOSTS = """\
---
# ansible_host: the machine's SSH host.{where}
# trivet_address: its address in the nodes' private network.
# trivet_node_id: its number. The gateway address at the same position normally runs on this node.
all:
  children:
    trivet_nodes:
      hosts:
{nodes}
    # Nodes with nginx and PHP-FPM only: trivet web scale-out writes them.
    trivet_web:
"""
GATEWAYS = """\
# Unused addresses in the nodes' network. They move between the nodes, so do not assign them to a machine.
trivet_gateway_addresses: {addresses}"""
DIRECT = """\
# direct: customers connect to the only node's own address. `trivet grow` adds two nodes, and sets arp or balancer.
trivet_gateway_mode: direct"""
BALANCER = """\
# The load balancer's public addresses, and the networks that it connects from: docs/how-to/balancer.md.
trivet_gateway_mode: balancer
trivet_balancer_addresses: {addresses}
trivet_balancer_networks: {networks}"""
OWN_MACHINES = {"trivet_provider": "command"}
ENVIRONMENT = """\
---
trivet_environment: {name}
# The Magento Cloud branch name. Only `production` is live, and uses the domains as written in routes.yaml.
trivet_branch: {branch}
# Host names that customers use, the main one first.
trivet_domains: {domains}
# Asks search engines not to index any page. Never set it on a live shop.
{noindex}trivet_noindex: true
# Total CPUs of the nodes: 6, 12, 24, 48 or 96.
trivet_size: {size}
{way}
# The provider: command (your program), aws, hetzner or incus. Needed only to resize, add or replace machines.
{provider}

# The SSH login of Trivet and Ansible. A user other than root needs sudo; ansible_become_password may be vaulted.
{login}
# Networks that may use SSH once the firewall is up; all by default.
# trivet_admin_networks: [198.51.100.0/24]

# The source of the search engine package: a local directory (search_repository_local_directory), or the
# vendor's repository with its key. See docs/how-to/set-up.md#search-packages.
# search_repository_key_file: /etc/trivet/opensearch.pgp
# search_repository_key_fingerprint: "as the vendor publishes it"
# The SMTP relay. Without one, no mail is sent: docs/how-to/mail.md.
# base_mail_relay_host: mail.example.com
# Backups need a repository outside the nodes: docs/how-to/backups.md.
# The shared files need a separate file system at /srv/glusterfs, unless you allow this:
{root}files_brick_on_root_filesystem: true
# A page cache that Magento purges: docs/how-to/cache.md.
{cache}cache_enabled: true
# Performance metrics and profiles: docs/how-to/metrics.md.
# metrics_enabled: true
# A certificate from Let's Encrypt, once the domains point here: docs/how-to/certificates.md.
# acme_enabled: true
# acme_email: you@example.com
# Name servers on the nodes that omit unreachable addresses: docs/how-to/dns.md.
# dns_enabled: true
# dns_zone: edge.shop.example
{further}
"""
README = """\
# {name}

A Trivet environment of kind {kind}, with the application {shop}.

| file | content |
|---|---|
| `hosts.yml` | the machines |
| `group_vars/all/environment.yml` | domain, size, gateway addresses, login, settings of services |
| `group_vars/all/application.yml` | the application |
| `group_vars/all/secrets.yml` | generated by the first converge, encrypted, not in Git: **back it up** |
{secrets}| `00-trivet.yml` | loads the variables that every environment shares |

Back up `~/.config/trivet/vault-password` too: it decrypts the secrets. Run these commands in the parent directory:

```
trivet doctor {name}      # preflight checks
trivet converge {name}
trivet status {name}
```

With plain Ansible: `ansible-playbook -i {name} trivet.commerce.site`.
"""


def create_inventory(
    folder: str | os.PathLike[str], request: InventoryRequest, *, mail_password: str = ""
) -> Environment:
    """Write a new inventory directory. Contacts no machine."""
    environment = new_inventory(Path(folder), request)
    if mail_password:
        store_password(environment, mail_password)
    return environment
