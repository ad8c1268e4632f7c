# SPDX-License-Identifier: GPL-3.0-or-later
"""Writes an inventory folder of the operator's own, checked as every inventory is before it is there."""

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
from trivet.model import Environment
from trivet.operations.backup_store import SECRETS_FILE, BackupStore
from trivet.operations.mail import PASSWORD_FILE, keep_password, relay_user
from trivet.paths import shop_directory
from trivet.user_input import host_of, is_host, is_ipv4

LABEL = re.compile(r"[a-z0-9](?:[a-z0-9-]{0,40}[a-z0-9])?")
"""What names of machines may be made of: DNS and Debian take no underscore."""


class Kind(StrEnum):
    """The three environments of the platform."""

    INTEGRATION = "integration"
    STAGING = "staging"
    PRODUCTION = "production"

    @property
    def node_count(self) -> int:
        """How many service nodes it has."""
        return 1 if self is Kind.INTEGRATION else 3


class Shop(StrEnum):
    """What an environment serves to begin with."""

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
class Rented:
    """What a provider that makes the machines has an inventory say.

    Attributes:
        settings: its variables.
        login: variables of Ansible for the way to its machines.
        secrets: files of the folder that Git is to ignore, each with what it is.
    """

    provider: str
    settings: Mapping[str, Any]
    login: Mapping[str, Any]
    secrets: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Answers:
    """What an operator says of machines that he has.

    Attributes:
        name: of the environment; its nodes are called NAME-1, NAME-2, NAME-3.
        nodes: where SSH reaches each, by address or name; followed by ``=`` and the private IPv4 address where that is
            another one.
        gateways: free addresses of the nodes' network, one for each node.
        user: the login; one that is not root's becomes root by sudo.
        jump: the bastion, as ``ssh -J`` takes it.
        variables: further ones, such as ``search_repository_local_directory``.
        balancers: where customers connect to a load balancer; instead of gateways.
        balancer_networks: where it connects from.
        rented: None for machines that he has. Else ``nodes`` are the private addresses of those that are to be made.
    """

    kind: Kind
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
    rented: Rented | None = None
    backup: BackupStore = field(default_factory=BackupStore)


def new_inventory(folder: Path, answers: Answers) -> Environment:
    """Write the folder, when what it would say is right; else nothing.

    Raises:
        InputError: the folder is there and not empty, or an answer does not fit.
    """
    if is_taken(folder):
        raise InputError(f"{folder} is there already; nothing was written", f"name another folder, or edit {folder}")
    answers = _tidied(answers)
    _check(answers)
    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=f".{folder.name}.", dir=folder.parent) as staged:
        new = Path(staged) / folder.name
        for name, text in files_of(answers).items():
            path = new / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        try:
            answers.backup.write_secrets(load_environment(str(new)))
        except InputError as error:
            raise InputError(error.message.replace(f"{new.resolve()}: ", ""), error.next_command) from error
        if folder.exists():
            folder.rmdir()
        shutil.move(new, folder)
    return load_environment(str(folder.absolute()))


def is_taken(folder: Path) -> bool:
    """Whether something is there that a new inventory would overwrite."""
    return folder.exists() and (not folder.is_dir() or any(folder.iterdir()))


def check_name(name: str) -> None:
    """Refuse a name that no environment can have.

    Raises:
        InputError: it is one.
    """
    if not LABEL.fullmatch(name):
        raise InputError(f"{name!r} cannot begin the names of machines: they take small letters, digits and hyphens")


def files_of(answers: Answers) -> dict[str, str]:
    """The files of an inventory folder, by their paths in it."""
    secrets = dict(answers.rented.secrets) if answers.rented else {}
    if relay_user(answers.variables):
        secrets[str(PASSWORD_FILE)] = "the password of the mail relay, encrypted"
    if answers.backup.repository:
        secrets[str(SECRETS_FILE)] = "the credentials of the backup store, if it needs any, encrypted"
    ignored = "".join(f"/{path}\n" for path in ("group_vars/all/secrets.yml", *secrets))
    rows = "".join(f"| `{path}` | {what}, not in Git: **back it up** |\n" for path, what in secrets.items())
    return {
        "00-trivet.yml": SHARED,
        "hosts.yml": _hosts(answers),
        "group_vars/all/environment.yml": _environment(answers),
        "group_vars/all/application.yml": _application(answers.shop),
        ".gitignore": f"# Nobody's but yours, even where encrypted: back it up elsewhere.\n{ignored}",
        "README.md": README.format(name=answers.name, kind=answers.kind.value, shop=answers.shop.value, secrets=rows),
    }


def _tidied(answers: Answers) -> Answers:
    """The answers without blanks around them, and with the host names that browsers ask for."""
    return replace(
        answers,
        nodes=["=".join(part.strip() for part in node.split("=")) for node in answers.nodes],
        gateways=[gateway.strip() for gateway in answers.gateways],
        balancers=[balancer.strip() for balancer in answers.balancers],
        balancer_networks=[network.strip() for network in answers.balancer_networks],
        domains=[host_of(domain) for domain in answers.domains],
    )


def _check(answers: Answers) -> None:
    """Refuse what an inventory may say and no machine takes.

    Raises:
        InputError: names the answer.
    """
    check_name(answers.name)
    for domain in answers.domains:
        if not is_host(domain):
            raise InputError(f"--domain {domain!r} is not a valid host name, such as shop.example.com")
    if answers.gateways and (answers.balancers or answers.balancer_networks):
        raise InputError("customers come to gateway addresses or through a balancer: give --gateway or --balancer")
    if bool(answers.balancers) != bool(answers.balancer_networks):
        raise InputError("--balancer and --balancer-network need each other", "trivet init --help")
    count = answers.kind.node_count
    counted = {"nodes": answers.nodes} | ({} if answers.balancers else {"gateway addresses": answers.gateways})
    for what, given in counted.items():
        if len(given) != count:
            raise InputError(f"{answers.kind.value} has {count} {what}, and {len(given)} are given")
    for node in answers.nodes:
        machine, _, private = node.partition("=")
        for address in (machine, private):
            _refuse_more_than_address("--node", address)
        if not is_ipv4(private or machine):
            raise InputError(
                f"the private IPv4 address of {machine} is not known: say {machine}=ADDRESS",
                f"ssh {answers.user}@{machine} ip -4 -brief address",
            )
    if answers.backup.machine.partition("=")[2] in (node.rpartition("=")[2] for node in answers.nodes):
        raise InputError("the backup machine is one of the nodes: its loss would take the backups with it")
    for gateway in answers.gateways:
        _refuse_more_than_address("--gateway", gateway)
    for balancer in answers.balancers:
        _refuse_more_than_address("--balancer", balancer)


def _refuse_more_than_address(option: str, given: str) -> None:
    """Refuse an address with what another option says.

    Raises:
        InputError: names that option.
    """
    login, _, address = given.rpartition("@")
    if login:
        raise InputError(f"{option} {given!r} has a login: write {option} {address} --user {login}")
    match = re.fullmatch(r"(?P<address>\d+\.\d+\.\d+\.\d+)(?P<sign>[/:])(?P<more>\d+)", given)
    if match is None:
        return
    if match["sign"] == "/":
        raise InputError(f"{option} {given!r} has the mask of its network: write {option} {match['address']}")
    port = f" --port {match['more']}" if option == "--node" else ""
    raise InputError(f"{option} {given!r} has a port: write {option} {match['address']}{port}")


def _hosts(answers: Answers) -> str:
    lines = []
    for number, node in enumerate(answers.nodes, 1):
        machine, _, private = node.partition("=")
        own = {"ansible_host": machine, "trivet_address": private or machine, "trivet_node_id": number}
        if answers.rented:
            del own["ansible_host"]
        lines.append(f"        {answers.name}-{number}: {_flow(own)}")
    text = HOSTS.format(
        where=" The provider writes it into host_vars/." if answers.rented else "", nodes="\n".join(lines)
    )
    if answers.backup.machine:
        machine, _, private = answers.backup.machine.partition("=")
        store = _flow({"ansible_host": machine, "trivet_address": private})
        text += f"    trivet_backup:\n      hosts:\n        {answers.name}-backup: {store}\n"
    return text


def _environment(answers: Answers) -> str:
    login: dict[str, Any] = {"ansible_user": answers.user}
    if answers.port:
        login["ansible_port"] = answers.port
    if answers.key:
        login["ansible_ssh_private_key_file"] = answers.key
    if answers.jump:
        login["ansible_ssh_common_args"] = f"-J {answers.jump}"
    rented = answers.rented
    if answers.balancers:
        way = BALANCER.format(addresses=_flow(list(answers.balancers)), networks=_flow(list(answers.balancer_networks)))
    else:
        way = GATEWAYS.format(addresses=_flow(list(answers.gateways)))
    return ENVIRONMENT.format(
        name=_flow(answers.name),
        branch=answers.kind.value,
        domains=_flow(list(answers.domains)),
        size=_flow(answers.size),
        way=way,
        provider=_lines({"trivet_provider": rented.provider, **rented.settings} if rented else OWN_MACHINES),
        login=_lines({**login, **(rented.login if rented else {})}),
        cache="" if answers.shop is Shop.MAGENTO and "cache_enabled" not in answers.variables else "# ",
        further=_lines({**answers.backup.variables, **answers.variables}) or "{}",
    ).replace("\n{}\n", "\n")


def _application(shop: Shop) -> str:
    if shop is Shop.DEMO:
        return (shop_directory() / "application.yml").read_text(encoding="utf-8")
    return f"---\n# What each key means: docs/reference/application.md\ntrivet_application:\n{_lines(MAGENTO, '  ')}\n"


def _lines(values: Mapping[str, Any], indent: str = "") -> str:
    return "\n".join(f"{indent}{key}: {_flow(value)}" for key, value in values.items())


def _flow(value: Any) -> str:
    """A value in one line of YAML."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{_flow(key)}: {_flow(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_flow, value)) + "]"
    if isinstance(value, str) and PLAIN.fullmatch(value) and value not in YAML_WORDS:
        return value
    return json.dumps(value, ensure_ascii=False)


PLAIN = re.compile(r"[A-Za-z/~][A-Za-z0-9/._@~-]*|\d+\.\d+\.\d+\.\d+")
"""What YAML takes for text without quotes."""
YAML_WORDS = ("y", "n", "yes", "no", "on", "off", "true", "false", "null", "~")

SHARED = """\
---
# What every Trivet environment shares comes with the collection. Every other file here wins over it.
plugin: trivet.commerce.shared
"""
HOSTS = """\
---
# ansible_host: where SSH reaches the machine.{where}
# trivet_address: its own address in the network that the nodes share.
# trivet_node_id: its number. Where there are gateway addresses, that of the same number is at home on it.
all:
  children:
    trivet_nodes:
      hosts:
{nodes}
    # Nodes with nginx and PHP-FPM only: trivet web scale-out writes them.
    trivet_web:
"""
GATEWAYS = """\
# Free addresses of the nodes' network. They move between the nodes, so no machine may have one.
trivet_gateway_addresses: {addresses}"""
BALANCER = """\
# A load balancer is in front: docs/how-to/balancer.md. Where customers connect to it, and where it connects from.
trivet_gateway_mode: balancer
trivet_balancer_addresses: {addresses}
trivet_balancer_networks: {networks}"""
OWN_MACHINES = {"trivet_provider": "command"}
ENVIRONMENT = """\
---
trivet_environment: {name}
# What the platform would call it. Only `production` has customers, and domains as routes.yaml writes them.
trivet_branch: {branch}
# Host names that customers use, the main one first.
trivet_domains: {domains}
# CPU total of the nodes: 6, 12, 24, 48 or 96.
trivet_size: {size}
{way}
# Who makes machines larger: command (your program), aws, hetzner or incus. Only changes of machines need it.
{provider}

# The login of Trivet and Ansible. One that is not root's becomes root by sudo; ansible_become_password may be vaulted.
{login}
# Networks that may use SSH once the firewall is up; everybody by default.
# trivet_admin_networks: [198.51.100.0/24]

# Where the search engine's package comes from: a folder of this machine (search_repository_local_directory), or the
# vendor's repository with its key. See docs/how-to/set-up.md#search-packages.
# search_repository_key_file: /etc/trivet/opensearch.pgp
# search_repository_key_fingerprint: "as the vendor publishes it"
# The mail server that takes the shop's messages. Without one none leaves: docs/how-to/mail.md.
# base_mail_relay_host: mail.example.com
# Backups need a store outside the nodes: docs/how-to/backups.md.
# The shared files want a file system of their own at /srv/glusterfs, unless you allow this:
# files_brick_on_root_filesystem: true
# A page cache that Magento purges: docs/how-to/cache.md.
{cache}cache_enabled: true
# How fast the shop is, and why: docs/how-to/metrics.md.
# metrics_enabled: true
# A certificate from Let's Encrypt, once the domains lead here: docs/how-to/certificates.md.
# acme_enabled: true
# acme_email: you@example.com
# Name servers on the nodes that leave dead addresses out: docs/how-to/dns.md.
# dns_enabled: true
# dns_zone: edge.shop.example
{further}
"""
README = """\
# {name}

A Trivet environment of kind {kind}, whose application is described as {shop}.

| file | what |
|---|---|
| `hosts.yml` | the machines |
| `group_vars/all/environment.yml` | domain, size, gateway addresses, login, settings of services |
| `group_vars/all/application.yml` | what runs on it |
| `group_vars/all/secrets.yml` | made by the first converge, encrypted, not in Git: **back it up** |
{secrets}| `00-trivet.yml` | brings the variables that every environment shares |

Back up `~/.config/trivet/vault-password` too: it opens the secrets. Run these beside this folder:

```
trivet doctor {name}      # what is wrong beforehand
trivet converge {name}
trivet status {name}
```

With plain Ansible: `ansible-playbook -i {name} trivet.commerce.site`.
"""


def create_inventory(folder: str | os.PathLike[str], request: Answers, *, mail_password: str = "") -> Environment:
    """Write a new inventory folder. Contacts no machine."""
    environment = new_inventory(Path(folder), request)
    if mail_password:
        keep_password(environment, mail_password)
    return environment
